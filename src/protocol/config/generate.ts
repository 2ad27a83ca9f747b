/** Writes docs/reference/options.md from the option table: `node src/protocol/config/generate.ts`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { renderOptions } from './arguments.ts';

const path = join(import.meta.dirname, '../../../docs/reference/options.md');
writeFileSync(path, renderOptions());
