/**
 * Measures the process' resident memory, which a busy member does at every tick. Node would open a file each time, and
 * make the kernel sum the statistics of all threads. This keeps a smaller file open, so it also works while no
 * descriptor is free.
 */
import { existsSync, openSync, readSync } from 'node:fs';

/** Contains numbers of pages. The second one is the resident size. */
const STATM = '/proc/self/statm';
const SPACE = 0x20;
const ZERO = 0x30;

const file = existsSync(STATM) ? openSync(STATM, 'r') : -1;
const text = new Uint8Array(64);
/** Node has no API for the page size. */
const pageBytes = 2 ** Math.round(Math.log2(process.memoryUsage.rss() / residentPages()));

/** Returns 0 if the system does not report them. */
function residentPages(): number {
  if (file >= 0) readSync(file, text, 0, text.length, 0);
  let pages = 0;
  for (let at = text.indexOf(SPACE) + 1; text[at] >= ZERO; at++)
    pages = 10 * pages + text[at] - ZERO;
  return pages;
}

export function measureResidentBytes(): number {
  return Number.isFinite(pageBytes) ? residentPages() * pageBytes : process.memoryUsage.rss();
}
