/** Distributes text over pages. The sizes in this file are not part of the stored format. */
import { concat, NO_BYTES } from '#storage/json/buffers.ts';
import { type Budget, checkDepth, VISIT_COST } from '#storage/json/limits.ts';
import {
  COMMA,
  hashName,
  isOpening,
  OPEN_OBJECT,
  stringEnd,
  valueEnd,
} from '#storage/json/text/scan.ts';
import { encodeEntry } from './directory.ts';
import { NO_PAGES, PAGE_BYTES, type Patch, referenceTo, ROOT_PAGE } from './pages.ts';
import { PatchList } from './patch-list.ts';

/** A value of at least this size gets its own pages. */
const LARGE_BYTES = PAGE_BYTES / 2;

/** A leaf ends as soon as it reaches one of these. More members would make its Bloom filter unselective. */
interface Fill {
  readonly bytes: number;
  readonly members: number;
}

const NEW_LEAF: Fill = { bytes: 1536, members: 48 };
/** An existing leaf may grow further, so that a split is followed by many changes without one. */
const GROWN_LEAF: Fill = { bytes: 2048, members: 64 };

/** Returns the patches that create a document with this compact text. Each creates one page. */
export function createDocument(
  text: Uint8Array,
  budget: Budget,
  maxBytes: number,
): readonly Patch[] {
  const patches = new PatchList(NO_PAGES);
  new Splitter(text, patches, budget).storeRoot();
  return patches.finish(maxBytes);
}

export class Splitter {
  readonly #text: Uint8Array;
  readonly #patches: PatchList;
  readonly #budget: Budget;
  #at = 0;

  /** @param text the new content of the root or of one leaf, of any size. */
  constructor(text: Uint8Array, patches: PatchList, budget: Budget) {
    this.#text = text;
    this.#patches = patches;
    this.#budget = budget;
  }

  storeRoot(): void {
    const text = this.#text;
    this.#patches.rewrite(ROOT_PAGE, text.length > PAGE_BYTES ? this.#storeLarge(0) : text);
  }

  /** Stores the text in this leaf and, if necessary, in new ones. Returns their directory entries. */
  storeLeaf(page: number, isObject: boolean): Uint8Array {
    if (this.#text.length === 0) {
      this.#patches.rewrite(page, NO_BYTES);
      return NO_BYTES;
    }
    const fill = this.#fitsOneLeaf(isObject) ? GROWN_LEAF : NEW_LEAF;
    const entries = [this.#fillLeaf(page, isObject, fill, 0)];
    while (this.#text[this.#at++] === COMMA)
      entries.push(this.#fillLeaf(null, isObject, NEW_LEAF, 0));
    return concat(entries);
  }

  #fitsOneLeaf(isObject: boolean): boolean {
    const text = this.#text;
    if (text.length > GROWN_LEAF.bytes) return false;
    if (!isObject) return true;
    let namesAndValues = 0;
    for (let at = 0; at < text.length; at = valueEnd(text, at, text.length) + 1) namesAndValues++;
    return namesAndValues <= 2 * GROWN_LEAF.members;
  }

  /** Stores the next value in its own pages and returns the reference to it. */
  #storeLarge(depth: number): Uint8Array {
    const text = this.#text;
    const start = this.#at;
    checkDepth(depth);
    if (!isOpening(text[start])) {
      this.#at = stringEnd(text, start, text.length);
      return referenceTo(this.#patches.create(text.subarray(start, this.#at)));
    }
    const parts = [text.subarray(start, ++this.#at)];
    do parts.push(this.#fillLeaf(null, text[start] === OPEN_OBJECT, NEW_LEAF, depth + 1));
    while (text[this.#at++] === COMMA);
    return referenceTo(this.#patches.create(concat(parts)));
  }

  /** Stores the next children in `page`, or in a new leaf if it is null. Returns the leaf's directory entry. */
  #fillLeaf(page: number | null, isObject: boolean, fill: Fill, depth: number): Uint8Array {
    const text = this.#text;
    const parts: Uint8Array[] = [];
    const nameHashes: number[] = [];
    let from = this.#at;
    let partBytes = 0;
    let count = 1;
    for (; ; count++, this.#at++) {
      if (isObject) nameHashes.push(this.#skipName());
      if (!this.#skipSmallValue()) {
        const before = text.subarray(from, this.#at);
        const reference = this.#storeLarge(depth);
        parts.push(before, reference);
        partBytes += before.length + reference.length;
        from = this.#at;
      }
      const isFull = partBytes + this.#at - from >= fill.bytes || nameHashes.length >= fill.members;
      if (isFull || text[this.#at] !== COMMA) break;
    }
    const rest = text.subarray(from, this.#at);
    const bytes = parts.length === 0 ? rest : concat([...parts, rest]);
    this.#budget.charge(VISIT_COST);
    if (page !== null) this.#patches.rewrite(page, bytes);
    return encodeEntry(page ?? this.#patches.create(bytes), count, nameHashes);
  }

  /** Skips a name with its colon, and returns its hash. */
  #skipName(): number {
    const start = this.#at;
    const end = stringEnd(this.#text, start, this.#text.length);
    this.#at = end + 1;
    return hashName(this.#text, start, end);
  }

  /** Returns false, without moving, if the next value is large. */
  #skipSmallValue(): boolean {
    const text = this.#text;
    const start = this.#at;
    const end = valueEnd(text, start, Math.min(text.length, start + LARGE_BYTES));
    this.#budget.charge(end - start);
    if (end - start >= LARGE_BYTES) return false;
    this.#at = end;
    return true;
  }
}
