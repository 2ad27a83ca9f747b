/**
 * Implements `npm run bench:page`, which measures every section of the performance page and then renders it. The
 * results are saved after each section, and replace the published ones only when they are complete.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { progress } from '#bench/groups/group.ts';
import { RESULTS_FILE, writePage } from '../../tools/docs/performance/generate.ts';
import { currentConditions, currentSetup, ROOT } from './machine.ts';
import { checkComplete, checkSetup, missingIn, type Results, type SectionName } from './results.ts';
import { createScratchFolder } from '#bench/servers/scratch-folder.ts';

const SECTION_PROCESS = join(import.meta.dirname, 'section-process.ts');
/** Ends a section that hangs. The longest one takes about six minutes. */
const SECTION_TIMEOUT_MS = 600_000;

const HELP = `npm run bench:page [-- OPTIONS]
  --resume         keep the sections that the last run completed, and measure the others
  --trial          use little data and short rounds, and render the page into .cache/bench-trial
  --allow-busy     measure although other programs use the CPUs
  --directory DIR  folder for the servers' files (default: the system's temporary folder)
`;

const { values } = parseArgs({
  options: {
    help: { type: 'boolean', default: false },
    resume: { type: 'boolean', default: false },
    trial: { type: 'boolean', default: false },
    'allow-busy': { type: 'boolean', default: false },
    directory: { type: 'string', default: tmpdir() },
  },
});

/** Returns null if the section fails. Its process has then printed the reason. */
async function figuresOf(name: SectionName, directory: string): Promise<unknown> {
  const own = join(directory, name);
  const file = join(directory, `${name}.json`);
  const args = [SECTION_PROCESS, name, own, file, ...(values.trial ? ['trial'] : [])];
  const child = spawn(process.execPath, args, { stdio: 'inherit', timeout: SECTION_TIMEOUT_MS });
  const stop = (): boolean => child.kill();
  process.prependOnceListener('exit', stop);
  const [code] = (await once(child, 'exit')) as [number | null];
  process.off('exit', stop);
  rmSync(own, { recursive: true, force: true, maxRetries: 5 });
  return code === 0 ? JSON.parse(readFileSync(file, 'utf8')) : null;
}

function save(file: string, results: Partial<Results>): void {
  // Six digits are more than any measurement resolves.
  const rounded = (_key: string, value: unknown): unknown =>
    typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(6)) : value;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify(results, rounded, 1)}\n`);
}

async function main(): Promise<void> {
  const cache = join(ROOT, '.cache', values.trial ? 'bench-trial' : 'bench-page');
  const savedFile = join(cache, 'results.json');
  const resumes = values.resume && existsSync(savedFile);
  let results = (resumes ? JSON.parse(readFileSync(savedFile, 'utf8')) : {}) as Partial<Results>;
  const setup = currentSetup(values.trial);
  checkSetup(results, setup);
  const directory = createScratchFolder(values.directory);
  for (const name of missingIn(results)) {
    const conditions = await currentConditions(directory, values['allow-busy'] || values.trial);
    const startMs = performance.now();
    const figures = await figuresOf(name, directory);
    const seconds = Math.round((performance.now() - startMs) / 1000);
    progress(`section ${name}: ${figures === null ? 'failed after' : 'done in'} ${seconds} s`);
    if (figures !== null) results = { ...results, [name]: { setup, conditions, seconds, figures } };
    save(savedFile, results);
  }
  checkComplete(results);
  const target = values.trial ? cache : ROOT;
  save(join(target, RESULTS_FILE), results);
  for (const path of writePage(target)) progress(`wrote ${path}`);
}

if (values.help) {
  process.stdout.write(HELP);
} else {
  await main().catch((error: Error) => {
    progress(error.message);
    process.exitCode = 1;
  });
}
