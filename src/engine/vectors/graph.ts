/**
 * Manages the nodes of one index and their states (kernel.ts). There is one node for each distinct vector. Only the
 * command thread changes states. A FLAT index is a graph without links, whose nodes are either linked or free.
 */
import { centerOf, SAMPLE_SIZE } from './center.ts';
import { DocLists } from './doc-lists.ts';
import type { IndexMemory } from './index-memory.ts';
import { DELETED, FREE, type Kernel, LINKED, PENDING, RETIRED } from './kernel.ts';
import { NodeTable } from './node-table.ts';
import type { VectorOptions } from './options.ts';
import { PagedStack } from './paged-array.ts';

/** The bytes for each node in the table, the document lists, the stacks and the upper levels. */
const EXTRA_NODE_BYTES = 32;
const DOC_BYTES = 12;

/** Returns the fraction of an item's memory that counts for one of the documents that share it. */
export type Share = (id: number, documents: number) => number;

export class Graph {
  readonly memory: IndexMemory;
  readonly options: VectorOptions;
  readonly hashSeed: number;
  readonly docs = new DocLists();
  readonly table = new NodeTable();
  /** The pending nodes that no job has taken. */
  readonly waiting = new PagedStack();
  /** The batches of pending nodes that jobs are linking. */
  readonly linking = new Set<Uint32Array>();
  deletedCount = 0;
  /** The number of nodes that were linked since a snapshot saved the graph. */
  unsavedCount = 0;
  /** The nodes come from a snapshot, and documents may still claim them. */
  awaitsBackfill = false;
  readonly #kernel: Kernel;
  readonly #free = new PagedStack();
  /** The vectors of the first nodes; null once the center is chosen. No node is linked before that. */
  #sample: Float32Array[] | null = [];

  constructor(memory: IndexMemory, options: VectorOptions, hashSeed: number) {
    this.memory = memory;
    this.options = options;
    this.hashSeed = hashSeed;
    this.#kernel = memory.kernel;
  }

  /** The number of nodes that are ready to be linked or are being linked. */
  get unlinked(): number {
    if (this.#sample !== null) return 0;
    let count = this.waiting.length;
    if (this.linking.size > 0) for (const batch of this.linking) count += batch.length;
    return count;
  }

  /** Excludes nodes without documents, which are reused, so that evicting a key lowers the figure at once. */
  get memoryBytes(): number {
    const { memory, docs } = this;
    return memory.overheadBytes + docs.nodeCount * this.#nodeBytes + docs.size * DOC_BYTES;
  }

  /** The part of {@link memoryBytes} that one document takes. Documents with equal vectors share a node. */
  bytesOf(doc: number, share: Share): number {
    const { memory, docs } = this;
    const node = docs.nodeOf(doc);
    if (node === 0) return 0;
    const nodeBytes = this.#nodeBytes * share(node, docs.size / docs.nodeCount);
    return DOC_BYTES + nodeBytes + memory.overheadBytes * share(0, docs.size);
  }

  /** The memory of the nodes without documents. */
  get unusedBytes(): number {
    return (this.memory.lastNode - this.docs.nodeCount) * this.#nodeBytes;
  }

  get #nodeBytes(): number {
    return this.memory.nodeBytes + EXTRA_NODE_BYTES;
  }

  pendingNodes(): Uint32Array {
    const nodes = new Uint32Array(this.unlinked);
    let count = 0;
    for (const batch of this.linking) for (const node of batch) nodes[count++] = node;
    for (let i = 0; count < nodes.length; i++) nodes[count++] = this.waiting.get(i);
    return nodes;
  }

  /** Returns false, and leaves the document without a vector, if memory runs out. */
  set(doc: number, vector: Float32Array): boolean {
    this.memory.input.set(vector);
    const hash = this.#kernel.hashInput(this.hashSeed);
    let node = this.table.find(hash);
    if (node !== 0 && node === this.docs.nodeOf(doc)) return true;
    this.delete(doc);
    if (node === 0) node = this.#create(hash);
    else if (this.#kernel.stateOf(node) === DELETED) this.#claim(node);
    if (node !== 0) this.docs.add(doc, node);
    return node !== 0;
  }

  delete(doc: number): void {
    const node = this.docs.nodeOf(doc);
    if (node === 0) return;
    this.docs.remove(doc);
    if (this.docs.isUsed(node)) return;
    if (this.options.algorithm === 'FLAT') this.free(node);
    else if (this.#kernel.stateOf(node) === LINKED) this.#markDeleted(node);
  }

  /** Records that a pending node is now part of the graph. */
  linked(node: number): void {
    this.unsavedCount++;
    if (this.docs.isUsed(node)) this.#kernel.setState(node, LINKED);
    else this.#markDeleted(node);
  }

  /** Prevents new links to a deleted node, unless it is the entry node. */
  retire(node: number): void {
    if (node === this.#kernel.entry()) return;
    this.table.remove(node);
    this.#kernel.setState(node, RETIRED);
    this.deletedCount--;
  }

  /** Makes a node available for another vector, unless it has become the entry node. */
  free(node: number): void {
    if (node === this.#kernel.entry()) {
      this.#markDeleted(node);
      return;
    }
    this.table.remove(node);
    this.#kernel.setState(node, FREE);
    this.#free.push(node);
  }

  /** Adds a node from a snapshot. No document can claim it if `hash` is 0. Returns 0 if memory runs out. */
  restore(hash: bigint): number {
    this.#sample = null;
    this.awaitsBackfill = true;
    const node = this.memory.allocateNode();
    if (node === 0) return 0;
    if (hash !== 0n && this.table.find(hash) === 0) this.table.add(node, hash);
    this.#markDeleted(node);
    return node;
  }

  #markDeleted(node: number): void {
    this.#kernel.setState(node, DELETED);
    this.deletedCount++;
  }

  /** Stores the input vector again, because snapshots omit exact vectors. */
  #claim(node: number): void {
    this.#kernel.storeInput(node);
    this.#kernel.setState(node, LINKED);
    this.deletedCount--;
  }

  /** Returns a new node for the input vector, or 0 if memory runs out. */
  #create(hash: bigint): number {
    const node = this.#free.pop() || this.memory.allocateNode();
    if (node === 0) return 0;
    const needsLinks = this.options.algorithm === 'HNSW';
    this.#kernel.storeInput(node);
    this.#kernel.clearLists(node);
    this.#kernel.setState(node, needsLinks ? PENDING : LINKED);
    this.table.add(node, hash);
    if (needsLinks) this.waiting.push(node);
    if (this.#sample !== null) this.#addToSample(this.#sample, node);
    return node;
  }

  #addToSample(sample: Float32Array[], node: number): void {
    const { input, center } = this.memory;
    sample[node - 1] = input.slice();
    if (sample.length < SAMPLE_SIZE) return;
    this.#sample = null;
    center.set(centerOf(sample, this.options));
    for (const [position, vector] of sample.entries()) {
      input.set(vector);
      this.#kernel.storeInput(position + 1);
    }
  }
}
