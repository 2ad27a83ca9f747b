/**
 * Measures the process' resident memory, which a busy member does at every tick. Node would open a file each time, and
 * make the kernel sum the statistics of all threads. This keeps a smaller file open, so it also works while no
 * descriptor is free.
 */
import { existsSync, openSync, readSync } from 'node:fs';

/** Contains numbers of pages: the virtual size, the resident size, and the part of that which maps files. */
const STATM = '/proc/self/statm';
const RESIDENT_FIELD = 1;
const FILES_FIELD = 2;
const SPACE = 0x20;
const ZERO = 0x30;

const file = existsSync(STATM) ? openSync(STATM, 'r') : -1;
const text = new Uint8Array(64);
/** Node has no API for the page size. */
const pageBytes = 2 ** Math.round(Math.log2(process.memoryUsage.rss() / residentPages()));

/** Returns 0 if the system does not report them. */
function residentPages(): number {
  if (file >= 0) readSync(file, text, 0, text.length, 0);
  return pagesIn(RESIDENT_FIELD);
}

/** Parses a field of the text that was read last. */
function pagesIn(field: number): number {
  let at = 0;
  for (let skipped = 0; skipped < field; skipped++) at = text.indexOf(SPACE, at) + 1;
  let pages = 0;
  for (; text[at] >= ZERO; at++) pages = 10 * pages + text[at] - ZERO;
  return pages;
}

export function measureResidentBytes(): number {
  return Number.isFinite(pageBytes) ? residentPages() * pageBytes : process.memoryUsage.rss();
}

/**
 * Returns the resident size as if the mapped files took `fileBytes`. The kernel drops their pages under memory pressure,
 * so their real size would hide the growth of the process' own memory.
 */
export function measureWithFixedFiles(fileBytes: number): number {
  const residentBytes = measureResidentBytes();
  const filePages = pagesIn(FILES_FIELD);
  // Some systems do not report the files separately.
  return filePages === 0 ? residentBytes : residentBytes - filePages * pageBytes + fileBytes;
}
