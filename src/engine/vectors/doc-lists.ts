/** Maps documents to nodes and back. Documents with the same vector share a node and form a doubly linked list. */
import { PagedArray } from './paged-array.ts';

export const NO_DOC = -1;

export class DocLists {
  /** The number of documents. */
  size = 0;
  /** The number of nodes that have a document. */
  nodeCount = 0;
  /** All documents are below this number. */
  end = 0;
  readonly #nodes = new PagedArray();
  // These arrays store a document plus 1, so lists of one document need no pages for their links.
  readonly #first = new PagedArray();
  readonly #next = new PagedArray();
  readonly #previous = new PagedArray();

  /** Returns 0 if the document has no vector. */
  nodeOf(doc: number): number {
    return this.#nodes.get(doc);
  }

  first(node: number): number {
    return this.#first.get(node) - 1;
  }

  next(doc: number): number {
    return this.#next.get(doc) - 1;
  }

  isUsed(node: number): boolean {
    return this.first(node) !== NO_DOC;
  }

  /** The document must have no node. */
  add(doc: number, node: number): void {
    const next = this.first(node);
    if (next === NO_DOC) this.nodeCount++;
    this.#join(node, NO_DOC, doc);
    this.#join(node, doc, next);
    this.#nodes.set(doc, node);
    this.end = Math.max(this.end, doc + 1);
    this.size++;
  }

  /** The document must have a node. */
  remove(doc: number): void {
    const node = this.nodeOf(doc);
    this.#join(node, this.#previous.get(doc) - 1, this.next(doc));
    this.#nodes.set(doc, 0);
    if (!this.isUsed(node)) this.nodeCount--;
    this.size--;
  }

  #join(node: number, before: number, after: number): void {
    if (before === NO_DOC) this.#first.set(node, after + 1);
    else this.#next.set(before, after + 1);
    if (after !== NO_DOC) this.#previous.set(after, before + 1);
  }
}
