/**
 * Connects the documents of an index to the entries of one vector index. An entry has the number of its document,
 * unless the field can have several vectors in one document.
 */
import type { Steps } from '#base/steps.ts';
import type { StepBudget } from '#engine/search/limits.ts';
import { DocLists, NO_DOC } from '#engine/vectors/doc-lists.ts';
import type { Share } from '#engine/vectors/graph.ts';
import { PagedStack } from '#engine/vectors/paged-array.ts';
import type { VectorIndex } from '#engine/vectors/vector-index.ts';
import { DocSet } from './doc-set.ts';

const ENTRY_BYTES = 16;

export class FieldVectors {
  readonly index: VectorIndex;

  constructor(index: VectorIndex) {
    this.index = index;
  }

  get memoryBytes(): number {
    return this.index.memoryBytes;
  }

  bytesOf(doc: number, share: Share): number {
    return this.index.graph?.bytesOf(doc, share) ?? 0;
  }

  /** Replaces the vectors of a document. Returns false if memory runs out. */
  set(doc: number, vectors: readonly Float32Array[]): boolean {
    if (vectors.length > 0) return this.index.set(doc, vectors[0]);
    this.index.delete(doc);
    return true;
  }

  /** Returns {@link NO_DOC} for an entry that was removed. */
  docOf(entry: number): number {
    return entry;
  }

  /** Returns a number above all entries of these documents. */
  endOfEntries(endOfDocs: number): number {
    return endOfDocs;
  }

  // oxlint-disable-next-line require-yield -- The subclass needs steps.
  *entriesOf(docs: DocSet, _budget: StepBudget): Steps<DocSet> {
    return docs;
  }
}

export class MultiValueVectors extends FieldVectors {
  /** List `doc + 1` has the entries of a document. */
  readonly #lists = new DocLists();
  readonly #free = new PagedStack();

  override get memoryBytes(): number {
    return super.memoryBytes + this.#lists.size * ENTRY_BYTES;
  }

  override bytesOf(doc: number, share: Share): number {
    let bytes = 0;
    for (const entry of this.#entriesOfDoc(doc)) bytes += ENTRY_BYTES + super.bytesOf(entry, share);
    return bytes;
  }

  override set(doc: number, vectors: readonly Float32Array[]): boolean {
    const lists = this.#lists;
    const entries = this.#entriesOfDoc(doc);
    for (const entry of entries.splice(vectors.length)) {
      this.index.delete(entry);
      lists.remove(entry);
      this.#free.push(entry);
    }
    while (entries.length < vectors.length) {
      entries.unshift(this.#free.length > 0 ? this.#free.pop() : lists.end);
      lists.add(entries[0], doc + 1);
    }
    return vectors.every((vector, i) => this.index.set(entries[i], vector));
  }

  override docOf(entry: number): number {
    return this.#lists.nodeOf(entry) - 1;
  }

  override endOfEntries(): number {
    return this.#lists.end;
  }

  override *entriesOf(docs: DocSet, budget: StepBudget): Steps<DocSet> {
    const all = new DocSet();
    for (let i = 0; i < docs.size; i++) {
      const entries = this.#entriesOfDoc(docs.at(i));
      for (const entry of entries) all.add(entry);
      if (budget.spend(0.2 * (1 + entries.length))) yield;
    }
    return all;
  }

  #entriesOfDoc(doc: number): number[] {
    const entries: number[] = [];
    for (let entry = this.#lists.first(doc + 1); entry !== NO_DOC; entry = this.#lists.next(entry))
      entries.push(entry);
    return entries;
  }
}
