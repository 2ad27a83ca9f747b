/** The index of one vector field. It allocates its memory with the first vector. All numbers must be finite. */
import type { Steps } from '#base/steps.ts';
import { Graph } from './graph.ts';
import { IndexMemory } from './index-memory.ts';
import { Linker } from './linker.ts';
import { NeighborHeap, type Neighbors } from './neighbors.ts';
import type { VectorOptions } from './options.ts';
import type { VectorPlatform } from './platform.ts';
import { type Goal, Search, type VectorScope } from './search.ts';

/** The minimum number of candidates for each result, because codes can misorder close neighbors. */
const CANDIDATES_PER_RESULT = 1.25;
/** The number of candidates with which a range search starts. */
const RANGE_EF = 64;
/** An index that becomes empty returns its memory if it has allocated this many nodes. */
const MIN_RELEASED_NODES = 1024;
/** A backfill justifies a snapshot if it has linked this many nodes, and this fraction of all nodes. */
const MIN_UNSAVED_NODES = 1024;
const MIN_UNSAVED_FRACTION = 0.1;
/** Continuous writes always leave some nodes unlinked, so that snapshot does not wait for this fraction. */
const UNLINKED_FRACTION = 0.01;

export class VectorIndex {
  readonly #platform: VectorPlatform;
  readonly #options: VectorOptions;
  readonly #onClose: () => void;
  #graph: Graph | null;
  #linker: Linker | null = null;
  #isLinkingBackfill = false;

  constructor(
    platform: VectorPlatform,
    options: VectorOptions,
    restored: Graph | null,
    onClose: () => void,
  ) {
    this.#platform = platform;
    this.#options = options;
    this.#graph = restored;
    this.#onClose = onClose;
  }

  get graph(): Graph | null {
    return this.#graph;
  }

  /** The number of documents. */
  get size(): number {
    return this.#graph?.docs.size ?? 0;
  }

  /** The number of vectors that are waiting to be linked. */
  get unlinked(): number {
    return this.#graph?.unlinked ?? 0;
  }

  /** Writers should wait until more vectors are linked. */
  get isBacklogged(): boolean {
    return this.#linker?.isBacklogged ?? false;
  }

  get memoryBytes(): number {
    return this.#graph?.memoryBytes ?? 0;
  }

  /** Searches find the vector at once. Returns false, and leaves the document without a vector, if memory runs out. */
  set(doc: number, vector: Float32Array): boolean {
    return this.#allocated()?.set(doc, vector) ?? false;
  }

  delete(doc: number): void {
    this.#graph?.delete(doc);
    this.#releaseIfEmpty();
  }

  /** Reports that all existing documents are set, so that unclaimed nodes from a snapshot can be reclaimed. */
  backfilled(): void {
    if (this.#graph !== null) this.#graph.awaitsBackfill = false;
    this.#isLinkingBackfill = this.#graph !== null;
    this.#releaseIfEmpty();
  }

  /** Returns true once, when the vectors of the backfill are linked and a restart would have to repeat that work. */
  takeSnapshotRequest(): boolean {
    if (!this.#isLinkingBackfill || this.#graph === null) return false;
    const { unlinked, unsavedCount, docs } = this.#graph;
    if (unlinked > docs.nodeCount * UNLINKED_FRACTION) return false;
    this.#isLinkingBackfill = false;
    return unsavedCount >= Math.max(MIN_UNSAVED_NODES, docs.nodeCount * MIN_UNSAVED_FRACTION);
  }

  nearest(query: Float32Array, k: number, ef: number, scope: VectorScope): Steps<Neighbors> {
    const candidates = Math.max(1, ef, Math.ceil(k * CANDIDATES_PER_RESULT));
    return this.#search(
      query,
      { limit: k, radius: Infinity, horizon: Infinity, ef: candidates },
      scope,
    );
  }

  /** `epsilon` is the fraction of the radius by which a traversal must go beyond it. */
  within(
    query: Float32Array,
    radius: number,
    epsilon: number,
    scope: VectorScope,
  ): Steps<Neighbors> {
    const horizon = radius + Math.abs(radius) * epsilon;
    return this.#search(query, { limit: Infinity, radius, horizon, ef: RANGE_EF }, scope);
  }

  /** Returns the distance that a search would report, or infinity if memory runs out. */
  distance(query: Float32Array, vector: Float32Array): number {
    return this.#allocated()?.memory.distance(query, vector) ?? Infinity;
  }

  /** Does one step of background work. Returns false if none is possible now. */
  work(): boolean {
    if (this.#graph === null) return false;
    this.#linker ??= new Linker(this.#graph, this.#platform.threads);
    return this.#linker.work();
  }

  close(): void {
    this.#release();
    this.#onClose();
  }

  #search(query: Float32Array, goal: Goal, scope: VectorScope): Steps<Neighbors> {
    if (this.#graph === null) return new NeighborHeap(0, 0).sorted();
    return new Search(this.#graph, query, goal, scope).run();
  }

  #allocated(): Graph | null {
    if (this.#graph !== null) return this.#graph;
    const memory = IndexMemory.create(this.#platform, this.#options);
    if (memory !== null) this.#graph = new Graph(memory, this.#options, this.#platform.hashSeed);
    return this.#graph;
  }

  #releaseIfEmpty(): void {
    const graph = this.#graph;
    if (graph === null || graph.docs.size > 0 || graph.awaitsBackfill) return;
    if (graph.memory.lastNode >= MIN_RELEASED_NODES) this.#release();
  }

  #release(): void {
    if (this.#graph !== null) this.#platform.threads?.release(this.#graph.memory.shared);
    this.#graph = null;
    this.#linker = null;
  }
}
