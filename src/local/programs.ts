/**
 * Locates the programs that local mode starts. Tests start hundreds of them from a checkout, so they set
 * HOLDFAST_PROGRAMS to the output folder of a build, whose programs start in a third of the time.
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
export const ARCHIVER_MAIN = find('backup/archiver/main');
export const REPLICATOR_MAIN = find('replicator/main');
/** Loaded into a child process so that it exits with this process. The child's stdin must be a pipe. */
export const EXIT_WITH_PARENT = find('local/exit-with-parent');
