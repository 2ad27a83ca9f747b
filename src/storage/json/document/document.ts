/**
 * Navigates the pages of a document (pages.ts). Nodes point into the pages, so they are valid only until the keyspace
 * changes. Damaged pages cause a JsonError or a wrong result, but no unbounded work.
 */
import { equalBytes } from '#base/bytes.ts';
import { NO_BYTES } from '#storage/json/buffers.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import { type Budget, checkDepth, VISIT_COST } from '#storage/json/limits.ts';
import { TextOutput } from '#storage/json/text/output.ts';
import {
  closingOf,
  COMMA,
  hashName,
  isOpening,
  type Kind,
  kindOf,
  stringEnd,
  valueEnd,
} from '#storage/json/text/scan.ts';
import { Directory } from './directory.ts';
import { type PageSource, REFERENCE, REFERENCE_BYTES, referencedPage, ROOT_PAGE } from './pages.ts';

const SKIP_COST = 8;
const PAGE_COST = 4 * VISIT_COST;

/** The root page or a leaf. */
export interface TextPage {
  readonly id: number;
  readonly bytes: Uint8Array;
  /** The directory of a leaf, and the leaf's position in it. Null for the root. */
  readonly directory: Directory | null;
  readonly leaf: number;
}

/** A range of a page. */
export interface Span {
  readonly page: TextPage;
  readonly start: number;
  readonly end: number;
}

/** A value. Its span contains its text or a reference. */
export interface JsonNode extends Span {
  readonly document: JsonDocument;
  readonly parent: JsonNode | null;
  readonly kind: Kind;
  /** The number of containers around the value. */
  readonly depth: number;
  /** The start of a member's name. For other values it equals `start`. */
  readonly nameStart: number;
}

/** Returns true to continue. */
export type NodeVisitor = (node: JsonNode) => boolean;

export function isContainer({ kind }: JsonNode): boolean {
  return kind === 'array' || kind === 'object';
}

/** Returns the quoted name of an object's member. */
export function nameOf({ page, nameStart, start }: JsonNode): Uint8Array {
  return page.bytes.subarray(nameStart, start - 1);
}

/** Returns the page that stores a large value, or null if the node's span contains the text. */
export function ownPageOf({ page, start }: JsonNode): number | null {
  return page.bytes[start] === REFERENCE ? referencedPage(page.bytes, start) : null;
}

/** Returns the root node of compact text that is not stored. */
export function nodeOfText(text: Uint8Array, budget: Budget): JsonNode {
  return new JsonDocument({ page: (id) => (id === ROOT_PAGE ? text : NO_BYTES) }, budget).root;
}

export class JsonDocument {
  readonly pages: PageSource;
  readonly budget: Budget;
  readonly root: JsonNode;

  constructor(pages: PageSource, budget: Budget) {
    this.pages = pages;
    this.budget = budget;
    const page = { id: ROOT_PAGE, bytes: this.read(ROOT_PAGE), directory: null, leaf: 0 };
    this.root = this.#node(null, page, 0, 0, page.bytes.length);
  }

  /** Returns a page that must exist. */
  read(id: number): Uint8Array {
    this.budget.charge(PAGE_COST);
    const bytes = this.pages.page(id);
    if (bytes.length === 0) throw new JsonError(JSON_ERRORS.damaged);
    return bytes;
  }

  /** Returns the number of children of a container. */
  size(container: JsonNode): number {
    const directory = this.directoryOf(container);
    let size = 0;
    if (directory !== null) {
      for (let leaf = 0; leaf < directory.leaves; leaf++) size += directory.countOf(leaf);
      return size;
    }
    const { page, start, end } = innerSpan(container);
    this.budget.charge(end - start);
    for (let at = start; at < end; at = valueEnd(page.bytes, at, end) + 1) size++;
    // The loop counts the names of an object too.
    return container.kind === 'object' ? size >> 1 : size;
  }

  /** Visits the children of a container in order, from index `from`. Returns false if the visitor stopped. */
  everyChild(container: JsonNode, visit: NodeVisitor, from = 0): boolean {
    const directory = this.directoryOf(container);
    if (directory === null) return this.#everyIn(container, innerSpan(container), visit, from);
    let skipped = from;
    for (let leaf = 0; leaf < directory.leaves; leaf++) {
      const count = directory.countOf(leaf);
      if (
        skipped < count &&
        !this.#everyIn(container, this.leafSpan(directory, leaf), visit, skipped)
      )
        return false;
      skipped -= count;
    }
    return true;
  }

  forEachChild(container: JsonNode, visit: (child: JsonNode) => void): void {
    this.everyChild(container, (child) => {
      visit(child);
      return true;
    });
  }

  element(array: JsonNode, index: number): JsonNode | null {
    let found: JsonNode | null = null;
    const take: NodeVisitor = (child) => {
      found = child;
      return false;
    };
    if (index >= 0) this.everyChild(array, take, index);
    return found;
  }

  /** @param name a quoted name in compact text. */
  member(object: JsonNode, name: Uint8Array): JsonNode | null {
    const directory = this.directoryOf(object);
    if (directory === null) return this.#memberIn(object, innerSpan(object), name);
    this.budget.charge(name.length);
    const hash = hashName(name, 0, name.length);
    let leaf = directory.findCandidate(hash, 0);
    for (; leaf !== -1; leaf = directory.findCandidate(hash, leaf + 1)) {
      const found = this.#memberIn(object, this.leafSpan(directory, leaf), name);
      if (found !== null) return found;
    }
    return null;
  }

  /** Returns the compact text of a value, as a view of a page if possible. */
  text(node: JsonNode): Uint8Array {
    const own = ownPageOf(node);
    if (own !== null && isContainer(node)) {
      const out = new TextOutput();
      this.write(node, out);
      return out.text;
    }
    const text = own === null ? node.page.bytes.subarray(node.start, node.end) : this.read(own);
    this.budget.charge(VISIT_COST + text.length);
    return text;
  }

  /** Appends the compact text of a value. */
  write({ page, start, end, depth }: JsonNode, out: TextOutput): void {
    this.#expand(page.bytes.subarray(start, end), depth, out);
  }

  /** Returns null for a container that is stored as text. */
  directoryOf(container: JsonNode): Directory | null {
    const own = ownPageOf(container);
    if (own === null) return null;
    const directory = new Directory(own, this.read(own));
    this.budget.charge(2 * directory.leaves);
    return directory;
  }

  leafSpan(directory: Directory, leaf: number): Span {
    const id = directory.pageOf(leaf);
    const bytes = this.read(id);
    return { page: { id, bytes, directory, leaf }, start: 0, end: bytes.length };
  }

  #expand(stored: Uint8Array, depth: number, out: TextOutput): void {
    checkDepth(depth);
    this.budget.charge(3 * VISIT_COST + stored.length);
    let from = 0;
    for (let at = stored.indexOf(REFERENCE); at !== -1; at = stored.indexOf(REFERENCE, from)) {
      out.write(stored, from, at);
      this.#writePage(referencedPage(stored, at), depth, out);
      from = at + REFERENCE_BYTES;
    }
    out.write(stored, from);
  }

  #writePage(id: number, depth: number, out: TextOutput): void {
    const bytes = this.read(id);
    if (!isOpening(bytes[0])) {
      this.budget.charge(bytes.length);
      out.write(bytes);
      return;
    }
    const directory = new Directory(id, bytes);
    out.byte(bytes[0]);
    for (let leaf = 0; leaf < directory.leaves; leaf++) {
      if (leaf > 0) out.byte(COMMA);
      this.#expand(this.read(directory.pageOf(leaf)), depth + 1, out);
    }
    out.byte(closingOf(bytes[0]));
  }

  #everyIn(parent: JsonNode, span: Span, visit: NodeVisitor, skipped: number): boolean {
    const { page } = span;
    const isObject = parent.kind === 'object';
    for (let at = span.start, index = 0; at < span.end; index++) {
      const start = isObject ? stringEnd(page.bytes, at, span.end) + 1 : at;
      const end = valueEnd(page.bytes, start, span.end);
      this.budget.charge(end - at + SKIP_COST);
      if (index >= skipped && !visit(this.#node(parent, page, at, start, end))) return false;
      at = end + 1;
    }
    return true;
  }

  #memberIn(parent: JsonNode, span: Span, name: Uint8Array): JsonNode | null {
    const { bytes } = span.page;
    // Names in one object often share a prefix, so their last bytes are compared first.
    const last = name[name.length - 2];
    for (let at = span.start; at < span.end;) {
      const colon = stringEnd(bytes, at, span.end);
      const end = valueEnd(bytes, colon + 1, span.end);
      this.budget.charge(end - at);
      if (bytes[colon - 2] === last && equalBytes(bytes, at, colon, name, 0, name.length)) {
        return this.#node(parent, span.page, at, colon + 1, end);
      }
      at = end + 1;
    }
    return null;
  }

  #node(
    parent: JsonNode | null,
    page: TextPage,
    nameStart: number,
    start: number,
    end: number,
  ): JsonNode {
    const { bytes } = page;
    const depth = parent === null ? 0 : parent.depth + 1;
    checkDepth(depth);
    if (end > bytes.length) throw new JsonError(JSON_ERRORS.damaged);
    this.budget.charge(VISIT_COST);
    const isLarge = bytes[start] === REFERENCE;
    const kind = kindOf(isLarge ? this.read(referencedPage(bytes, start))[0] : bytes[start]);
    return { document: this, parent, kind, depth, page, nameStart, start, end };
  }
}

/** Returns the text between the brackets of a small container. */
function innerSpan({ page, start, end }: JsonNode): Span {
  return { page, start: start + 1, end: end - 1 };
}
