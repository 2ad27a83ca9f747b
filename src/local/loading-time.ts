/** Estimates how long the members of a local cluster may need to load their data after a start. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Allows for small keys, data tiering and a busy machine, on which all members load at once. */
const MS_PER_MIB = 300;

/** Returns the time for each whole MiB in `folder`. Members may delete files meanwhile. */
export function loadingTimeMs(folder: string): number {
  return Math.floor(bytesIn(folder) / 2 ** 20) * MS_PER_MIB;
}

function bytesIn(path: string): number {
  try {
    const stats = statSync(path);
    if (!stats.isDirectory()) return stats.size;
    return readdirSync(path).reduce((sum, name) => sum + bytesIn(join(path, name)), 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
}
