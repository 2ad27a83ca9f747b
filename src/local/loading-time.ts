/** Estimates how long the members of a local cluster may need to load their data after a start. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Several times the usual time, because all members load on one machine. */
const MS_PER_GIB = 30_000;

/** Returns the time for each whole GiB in `folder`. Members may delete files meanwhile. */
export function loadingTimeMs(folder: string): number {
  return Math.floor(bytesIn(folder) / 2 ** 30) * MS_PER_GIB;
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
