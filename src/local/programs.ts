/**
 * The programs that local mode starts. HOLDFAST_PROGRAMS is for whoever starts hundreds of them from a checkout, as the
 * tests do: the folder that a build was written to, whose programs start in a third of the time.
 */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const BUILT = process.env['HOLDFAST_PROGRAMS'];

function find(name: string): string {
  if (BUILT !== undefined) return join(BUILT, `${name}.js`);
  return fileURLToPath(import.meta.resolve(`#${name}.ts`));
}

export const NODE_MAIN = find('node/main');
export const BACKUP_MAIN = find('backup/main');
/** Loaded into a process that is to end when we do; its stdin is a pipe. */
export const EXIT_WITH_PARENT = find('local/exit-with-parent');
