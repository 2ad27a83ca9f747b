/** Collects the patches of one change to a document, allocates page numbers, and keeps the header current. */
import { concat } from '#storage/json/buffers.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import { checkAmount, checkSize, MAX_PATCHES } from '#storage/json/limits.ts';
import {
  encodeHeader,
  type Header,
  HEADER_PAGE,
  LAST_PAGE,
  type PageSource,
  type Patch,
  readHeader,
  type Splice,
} from './pages.ts';

/** Each patch may copy its page, so more splices than this are combined into one. */
const MAX_PATCHES_PER_PAGE = 8;

/** Returns the fragments of `old` with the splices applied. The splices must be ascending and must not overlap. */
export function fragmentsOf(old: Uint8Array, splices: readonly Splice[]): Uint8Array[] {
  const fragments: Uint8Array[] = [];
  let at = 0;
  for (const { start, end, bytes } of splices) {
    fragments.push(old.subarray(at, start), bytes);
    at = end;
  }
  fragments.push(old.subarray(at));
  return fragments;
}

export class PatchList {
  readonly #patches: Patch[] = [];
  readonly #pages: PageSource;
  readonly #before: Header;
  /** The length of each changed page after the patches so far. */
  readonly #lengths = new Map<number, number>();
  #lastPage: number;
  #growthBytes = 0;

  constructor(pages: PageSource) {
    this.#pages = pages;
    this.#before = readHeader(pages);
    this.#lastPage = this.#before.lastPage;
  }

  add(page: number, { start, end, bytes }: Splice): void {
    const length = this.#lengths.get(page) ?? this.#pages.page(page).length;
    // A damaged reference can give a page two roles, whose patches conflict. Replicas would reject them.
    if (start > end || end > length || length + bytes.length === 0)
      throw new JsonError(JSON_ERRORS.damaged);
    this.#lengths.set(page, length - (end - start) + bytes.length);
    this.#patches.push({ page, start, end, bytes });
    checkAmount('the number of changes to pages', this.#patches.length, MAX_PATCHES);
    this.#growthBytes += bytes.length - (end - start);
  }

  /** Creates a page and returns its number. */
  create(bytes: Uint8Array): number {
    do this.#lastPage = Math.max(HEADER_PAGE + 1, (this.#lastPage + 1) & LAST_PAGE);
    while (this.#pages.page(this.#lastPage).length > 0);
    this.add(this.#lastPage, { start: 0, end: 0, bytes });
    return this.#lastPage;
  }

  /** Replaces the content of a page. */
  rewrite(page: number, bytes: Uint8Array): void {
    const old = this.#pages.page(page);
    this.add(page, narrow(old, { start: 0, end: old.length, bytes }));
  }

  /** Changes several ranges of a page, which must be ascending and must not overlap. */
  splice(page: number, splices: readonly Splice[]): void {
    const old = this.#pages.page(page);
    if (splices.length > MAX_PATCHES_PER_PAGE)
      this.rewrite(page, concat(fragmentsOf(old, splices)));
    else for (const splice of splices.toReversed()) this.add(page, narrow(old, splice));
  }

  /** Returns the patches in the order in which they must be applied. */
  finish(maxBytes: number): readonly Patch[] {
    const lastPage = this.#lastPage;
    const storedBytes = this.#before.storedBytes + this.#growthBytes;
    if (this.#growthBytes > 0) checkSize(storedBytes, maxBytes);
    const hasChanged = this.#growthBytes !== 0 || lastPage !== this.#before.lastPage;
    if (lastPage !== HEADER_PAGE && hasChanged) {
      this.rewrite(HEADER_PAGE, encodeHeader({ lastPage, storedBytes }));
    }
    return this.#patches;
  }
}

/** Excludes the bytes at both ends that the splice does not change. */
function narrow(old: Uint8Array, { start, end, bytes }: Splice): Splice {
  const most = Math.min(end - start, bytes.length);
  let head = 0;
  let tail = 0;
  while (head < most && old[start + head] === bytes[head]) head++;
  while (head + tail < most && old[end - 1 - tail] === bytes[bytes.length - 1 - tail]) tail++;
  return { start: start + head, end: end - tail, bytes: bytes.subarray(head, bytes.length - tail) };
}
