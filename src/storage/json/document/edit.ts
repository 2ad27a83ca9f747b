/**
 * Turns changes to the nodes of a document into patches, without changing the document. All changes refer to its
 * original state. A change inside a value that another change removes or replaces has no effect.
 *
 * The bytes that are passed in must not be views of the document's pages.
 */
import { bytesOf, concat, NO_BYTES } from '#storage/json/buffers.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import {
  checkDepth,
  checkAmount,
  checkMembers,
  checkSize,
  MAX_MATCHES,
} from '#storage/json/limits.ts';
import type { JsonValue } from '#storage/json/text/compact.ts';
import { joinFragments } from '#storage/json/text/join.ts';
import { isOpening } from '#storage/json/text/scan.ts';
import { Directory } from './directory.ts';
import {
  type JsonDocument,
  type JsonNode,
  ownPageOf,
  type Span,
  type TextPage,
} from './document.ts';
import { PAGE_BYTES, type Patch, REFERENCE, referencedPage, type Splice } from './pages.ts';
import { fragmentsOf, PatchList } from './patch-list.ts';
import { Splitter } from './splitter.ts';

/** The work of planning and applying one change. */
const CHANGE_COST = 600;

interface PageEdit {
  readonly page: TextPage;
  readonly splices: Splice[];
  /** True if children are added or removed, which affects commas and the directory. */
  isStructural: boolean;
}

export class Edit {
  readonly document: JsonDocument;
  readonly #maxBytes: number;
  readonly #patches: PatchList;
  readonly #edits = new Map<number, PageEdit>();
  /** The changes to directories and large strings, by page. */
  readonly #rawSplices = new Map<number, Splice[]>();
  readonly #freed = new Set<number>();
  #changes = 0;
  #addedBytes = 0;

  constructor(document: JsonDocument, maxBytes: number) {
    this.document = document;
    this.#maxBytes = maxBytes;
    this.#patches = new PatchList(document.pages);
  }

  replace(node: JsonNode, { text, depth }: JsonValue): void {
    checkDepth(node.depth + depth);
    this.#splice(node, text, false);
  }

  /** Removes a member or an element. */
  remove({ page, nameStart, end }: JsonNode): void {
    this.#splice({ page, start: nameStart, end }, NO_BYTES, true);
  }

  /** Removes the elements with the indexes [from, to), which must exist. */
  removeRange(array: JsonNode, from: number, to: number): void {
    if (from >= to) return;
    const first = this.#element(array, from);
    const last = this.#element(array, to - 1);
    const { directory } = first.page;
    for (let leaf = first.page.leaf; leaf <= last.page.leaf; leaf++) {
      const { page } = directory === null ? first : this.document.leafSpan(directory, leaf);
      const start = leaf === first.page.leaf ? first.start : 0;
      const end = leaf === last.page.leaf ? last.end : page.bytes.length;
      this.#splice({ page, start, end }, NO_BYTES, true);
    }
  }

  /** Inserts comma-separated elements before an existing element. */
  insert(array: JsonNode, index: number, { text, depth }: JsonValue): void {
    checkDepth(array.depth + 1 + depth);
    const { page, start } = this.#element(array, index);
    this.#splice({ page, start, end: start }, text, true);
  }

  /** Appends `count` members with new names. */
  addMembers(object: JsonNode, members: JsonValue, count: number): void {
    if (ownPageOf(object) !== null || count > 1) checkMembers(this.document.size(object) + count);
    this.append(object, members);
  }

  /** Appends comma-separated children. Call it at most once for each container. */
  append(container: JsonNode, { text, depth }: JsonValue): void {
    checkDepth(container.depth + 1 + depth);
    const directory = this.document.directoryOf(container);
    if (directory === null) {
      const end = container.end - 1;
      this.#splice({ page: container.page, start: end, end }, text, true);
    } else if (directory.leaves === 0) {
      const [opening, closing] = directory.isObject ? '{}' : '[]';
      this.#splice(container, concat([bytesOf(opening), text, bytesOf(closing)]), false);
    } else {
      const { page, end } = this.document.leafSpan(directory, directory.leaves - 1);
      this.#splice({ page, start: end, end }, text, true);
    }
  }

  /** Appends the content of a quoted string. */
  appendString(string: JsonNode, quoted: Uint8Array): void {
    const old = this.document.text(string);
    const bytes = quoted.subarray(1);
    const own = ownPageOf(string);
    if (own === null) {
      this.#splice(string, concat([old.subarray(0, -1), bytes]), false);
    } else {
      this.#count(bytes);
      this.#spliceRaw(own, { start: old.length - 1, end: old.length, bytes });
    }
  }

  /** Returns the patches. There are none if no change was requested. */
  finish(): readonly Patch[] {
    for (const [id, edit] of this.#edits) if (!this.#freed.has(id)) this.#store(edit);
    for (const [id, splices] of this.#rawSplices) {
      if (!this.#freed.has(id)) this.#patches.splice(id, outermost(splices));
    }
    return this.#patches.finish(this.#maxBytes);
  }

  #element(array: JsonNode, index: number): JsonNode {
    const element = this.document.element(array, index);
    if (element === null) throw new JsonError(JSON_ERRORS.damaged);
    return element;
  }

  #count(added: Uint8Array): void {
    this.document.budget.charge(CHANGE_COST);
    this.#addedBytes += added.length;
    checkSize(this.#addedBytes, this.#maxBytes);
    checkAmount('the number of changes', ++this.#changes, MAX_MATCHES);
  }

  #splice({ page, start, end }: Span, bytes: Uint8Array, isStructural: boolean): void {
    this.#count(bytes);
    this.#freeReferenced(page.bytes.subarray(start, end), 0);
    const edit = this.#edits.get(page.id) ?? { page, splices: [], isStructural };
    this.#edits.set(page.id, edit);
    edit.splices.push({ start, end, bytes });
    edit.isStructural ||= isStructural;
  }

  #spliceRaw(page: number, splice: Splice): void {
    const splices = this.#rawSplices.get(page) ?? [];
    this.#rawSplices.set(page, splices);
    splices.push(splice);
  }

  #freeReferenced(stored: Uint8Array, depth: number): void {
    checkDepth(depth);
    for (let at = stored.indexOf(REFERENCE); at !== -1; at = stored.indexOf(REFERENCE, at + 1)) {
      const id = referencedPage(stored, at);
      const bytes = this.#free(id);
      if (!isOpening(bytes[0])) continue;
      const directory = new Directory(id, bytes);
      for (let leaf = 0; leaf < directory.leaves; leaf++) {
        this.#freeReferenced(this.#free(directory.pageOf(leaf)), depth + 1);
      }
    }
  }

  /** Deletes a page. Returns its content, or no bytes if it is already deleted. */
  #free(id: number): Uint8Array {
    if (this.#freed.has(id)) return NO_BYTES;
    this.#freed.add(id);
    const bytes = this.document.read(id);
    this.#patches.add(id, { start: 0, end: bytes.length, bytes: NO_BYTES });
    return bytes;
  }

  #store({ page, splices, isStructural }: PageEdit): void {
    const { id, bytes, directory, leaf } = page;
    const kept = outermost(splices);
    const growth = kept.reduce((sum, one) => sum + one.bytes.length - (one.end - one.start), 0);
    if (!isStructural && bytes.length + growth <= PAGE_BYTES) {
      this.#patches.splice(id, kept);
      return;
    }
    const text = joinFragments(fragmentsOf(bytes, kept));
    const splitter = new Splitter(text, this.#patches, this.document.budget);
    if (directory === null) {
      splitter.storeRoot();
      return;
    }
    this.#spliceRaw(directory.page, {
      start: directory.offsetOf(leaf),
      end: directory.offsetOf(leaf + 1),
      bytes: splitter.storeLeaf(id, directory.isObject),
    });
  }
}

/** Sorts splices, and drops those that are inside the range of another. */
function outermost(splices: readonly Splice[]): readonly Splice[] {
  if (splices.length === 1) return splices;
  // At the same position, an insertion comes first, and then the longest range.
  const rank = ({ start, end }: Splice): number => (start === end ? Number.MAX_SAFE_INTEGER : end);
  const kept: Splice[] = [];
  for (const splice of splices.toSorted((a, b) => a.start - b.start || rank(b) - rank(a))) {
    if (splice.start >= (kept.at(-1)?.end ?? 0)) kept.push(splice);
  }
  return kept;
}
