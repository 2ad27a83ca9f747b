/** Measures the process' resident memory. */

let lastBytes = 0;

/** Node opens a file for this. If no descriptor is free, the previous result is returned. */
export function measureResidentBytes(): number {
  try {
    lastBytes = process.memoryUsage.rss();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EMFILE' && code !== 'ENFILE') throw error;
  }
  return lastBytes;
}
