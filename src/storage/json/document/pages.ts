/**
 * Defines the numbered pages that store a document (docs/internals/json.md). The log and snapshots contain pages, so
 * their layout is a stored format.
 *
 *     root        page 0: the document's compact text, or a reference
 *     header      page 1, once there are more pages: the last page number used, and the bytes of all other pages
 *     directory   the leaves of a large array or object (directory.ts)
 *     leaf        consecutive elements or members, separated by commas. Each value is compact text or a reference
 *     string      the compact text of a large string
 *
 * A reference names a directory or a string page. It occurs only as a whole value of the root or of a leaf. No page is
 * empty.
 */
import { allocate, concat, NO_BYTES, readInt32, writeInt32 } from '#storage/json/buffers.ts';

export const ROOT_PAGE = 0;
export const HEADER_PAGE = 1;
export const LAST_PAGE = 2 ** 28 - 1;
/** A root or leaf that grows beyond this size is split. */
export const PAGE_BYTES = 4096;

/** The first byte of a reference. Compact text contains no control characters. */
export const REFERENCE = 0x01;
export const REFERENCE_BYTES = 5;

export interface PageSource {
  /** Returns no bytes if the page does not exist. */
  page(id: number): Uint8Array;
}

/** Replaces the range [start, end) of some bytes. */
export interface Splice {
  readonly start: number;
  readonly end: number;
  readonly bytes: Uint8Array;
}

/** A change to a page. It creates a page that does not exist, and deletes one that becomes empty. */
export interface Patch extends Splice {
  readonly page: number;
}

export interface Header {
  readonly lastPage: number;
  readonly storedBytes: number;
}

export const NO_PAGES: PageSource = { page: () => NO_BYTES };

/** The page number has seven bits in each byte, so that no byte resembles punctuation. */
export function referenceTo(page: number): Uint8Array {
  const bytes = allocate(REFERENCE_BYTES);
  bytes[0] = REFERENCE;
  for (let i = 1; i < REFERENCE_BYTES; i++) bytes[i] = 0x80 | (page >>> (7 * (i - 1)));
  return bytes;
}

export function referencedPage(bytes: Uint8Array, at: number): number {
  let page = 0;
  for (let i = 1; i < REFERENCE_BYTES; i++) page |= (bytes[at + i] & 0x7f) << (7 * (i - 1));
  return page;
}

export function readHeader(pages: PageSource): Header {
  const bytes = pages.page(HEADER_PAGE);
  return bytes.length === 0
    ? { lastPage: HEADER_PAGE, storedBytes: pages.page(ROOT_PAGE).length }
    : { lastPage: readInt32(bytes, 0) & LAST_PAGE, storedBytes: readInt32(bytes, 4) };
}

export function encodeHeader({ lastPage, storedBytes }: Header): Uint8Array {
  const bytes = allocate(8);
  writeInt32(bytes, 0, lastPage);
  writeInt32(bytes, 4, storedBytes);
  return bytes;
}

/** Pages outside the keyspace. They start as the pages of `base`, which stay unchanged. */
export class PageOverlay implements PageSource {
  readonly #base: PageSource;
  readonly #changed = new Map<number, Uint8Array>();

  constructor(base = NO_PAGES) {
    this.#base = base;
  }

  page(id: number): Uint8Array {
    return this.#changed.get(id) ?? this.#base.page(id);
  }

  apply({ page, start, end, bytes }: Patch): void {
    const old = this.page(page);
    this.#changed.set(page, concat([old.subarray(0, start), bytes, old.subarray(end)]));
  }
}
