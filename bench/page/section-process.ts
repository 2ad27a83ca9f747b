/**
 * Measures one section and writes its figures as JSON: `node section-process.ts SECTION DIRECTORY FILE [trial]`. A
 * section has its own process, so that its CPU pinning, its servers and its failure do not affect the next one.
 */
import { writeFileSync } from 'node:fs';
import type { SectionName } from './results.ts';
import { SECTIONS } from './sections.ts';

const [name, directory, file, trial] = process.argv.slice(2);
// The servers stop when this process exits.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
const figures = await SECTIONS[name as SectionName]({ directory, isTrial: trial === 'trial' });
writeFileSync(file, JSON.stringify(figures));
process.exit(0);
