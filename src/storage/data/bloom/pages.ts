/**
 * Divides a Bloom filter into numbered pages, which are its elements in digests and snapshots. Page 0 is the header.
 * The bit array of each layer follows on pages of its own, of which only the last may be short.
 *
 * Invariant: a page without a set bit is not stored. A reservation therefore takes constant time, and equal filters
 * have equal elements.
 */
import { decodeHeader, type Header } from './header.ts';

export const HEADER_PAGE = 0;
/** With its name and lengths, a page fits an arena block of 1 KiB. */
export const PAGE_BYTES = 1008;

export function pagesFor(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES);
}

export function isZero(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
  for (let at = start; at < end; at++) if (bytes[at] !== 0) return false;
  return true;
}

/** True if some filter could store the bytes as this page. */
export function isPage(page: number, content: Uint8Array): boolean {
  if (page === HEADER_PAGE) return decodeHeader(content) !== null;
  return page > 0 && content.length <= PAGE_BYTES && !isZero(content);
}

/** The place of a layer's bit array among the pages, and among the bytes of all bit arrays. */
export interface Extent {
  readonly firstPage: number;
  readonly start: number;
  readonly end: number;
}

export function extentsOf({ layers }: Header): Extent[] {
  let firstPage = HEADER_PAGE + 1;
  let start = 0;
  return layers.map(({ bytes }) => {
    const extent = { firstPage, start, end: start + bytes };
    firstPage += pagesFor(bytes);
    start += bytes;
    return extent;
  });
}

/** The part of a byte range that lies in one page. */
export interface PagePart {
  readonly page: number;
  readonly pageBytes: number;
  /** The part is [from, to) in the page, and starts at `at` in the range. */
  readonly from: number;
  readonly to: number;
  readonly at: number;
}

/** Splits the `length` bytes from `offset`, which must lie within the extent. */
export function* partsOf(extent: Extent, offset: number, length: number): Generator<PagePart> {
  for (let at = 0; at < length;) {
    const inLayer = offset + at - extent.start;
    const from = inLayer % PAGE_BYTES;
    const to = Math.min(PAGE_BYTES, from + length - at);
    const page = extent.firstPage + (inLayer - from) / PAGE_BYTES;
    const pageBytes = Math.min(PAGE_BYTES, extent.end - extent.start - (inLayer - from));
    yield { page, pageBytes, from, to, at };
    at += to - from;
  }
}
