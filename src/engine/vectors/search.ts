/**
 * Runs one search in steps, by a traversal of the graph or by an exact scan. A traversal is repeated with more
 * candidates if its result is doubtful, and the scan takes over once it is the cheaper method. Both compute an exact
 * distance only if the lower bound from the codes cannot exclude the document.
 */
import type { Steps } from '#base/steps.ts';
import { NO_DOC } from './doc-lists.ts';
import type { Graph } from './graph.ts';
import { NeighborHeap, type Neighbors } from './neighbors.ts';
import { MAX_EF } from './options.ts';
import { BATCH_LENGTH, type Workspace } from './workspace.ts';

export interface VectorScope {
  /** The documents that may be results, as bit `doc & 31` of word `doc >>> 5`; null for all. */
  readonly filter: Uint32Array | Int32Array | null;
  /** The approximate number of documents in the filter. */
  readonly filterCount: number;
  /** Returns a document's float32 bytes, or null to skip it. Not called if the index has the exact vectors. */
  read(doc: number): Uint8Array | null;
}

export interface Goal {
  /** The maximum number of results. */
  readonly limit: number;
  /** The maximum distance of a result. */
  readonly radius: number;
  /** A traversal with fewer than `limit` results is complete once half its candidates are beyond this distance. */
  readonly horizon: number;
  /** The number of candidates of the first traversal. */
  readonly ef: number;
}

/** The work in one step, and the fixed work for each distance, both in dimensions. */
const STEP_WORK = 1 << 18;
const DISTANCE_WORK = 128;
/** An exact distance costs about this many approximate ones. */
const EXACT_COST = 4;
const STEP_FILTER_CHECKS = 16_384;
const EF_GROWTH = 4;
/** A search scans all documents if more nodes than this are unlinked. */
const MAX_UNLINKED = 32_768;
/** A search scans all documents if it would have to rank more than this, which takes many duplicates. */
const MAX_RANKED = 4 * MAX_EF;
/** A node with more documents than this is assumed to pass the filter until it is ranked. */
const MAX_FILTER_CHECKS = 32;

/** The documents of a scan's current batch. A batch never outlives a step, so all scans share the array. */
let batchDocs: Uint32Array | null = null;

export class Search {
  readonly #graph: Graph;
  readonly #query: Float32Array;
  readonly #goal: Goal;
  readonly #scope: VectorScope;
  readonly #heap: NeighborHeap;
  /** The documents that traversals have added to the heap. */
  readonly #added = new Set<number>();
  /** The number of exact distances in one step. */
  readonly #stepLength: number;
  #ranked = 0;
  /** The number of distances that traversals may compute before a scan would have been cheaper. */
  #budget: number;

  constructor(graph: Graph, query: Float32Array, goal: Goal, scope: VectorScope) {
    this.#graph = graph;
    this.#query = query;
    this.#goal = goal;
    this.#scope = scope;
    this.#heap = new NeighborHeap(goal.limit, goal.radius);
    this.#stepLength = Math.ceil(STEP_WORK / (query.length + DISTANCE_WORK));
    this.#budget = this.#matches;
  }

  *run(): Steps<Neighbors> {
    const { memory } = this.#graph;
    const workspace = this.#prefersTraversal(this.#goal.ef) ? memory.acquire() : null;
    try {
      if (workspace === null || !(yield* this.#searchGraph(workspace))) yield* this.#scan();
    } finally {
      if (workspace !== null) memory.release(workspace);
    }
    return yield* this.#heap.sorted();
  }

  /** Whether a node may have a document in the filter. The kernel calls this during a traversal. */
  passes(node: number): boolean {
    const { docs } = this.#graph;
    for (let doc = docs.first(node), checks = 0; doc !== NO_DOC; doc = docs.next(doc)) {
      if (this.#includes(doc) || ++checks > MAX_FILTER_CHECKS) return true;
    }
    return false;
  }

  get #matches(): number {
    const { size } = this.#graph.docs;
    return this.#scope.filter === null ? size : Math.min(size, this.#scope.filterCount);
  }

  #includes(doc: number): boolean {
    const { filter } = this.#scope;
    return filter === null || (doc >>> 5 < filter.length && (filter[doc >>> 5] & (1 << doc)) !== 0);
  }

  /** A traversal computes about M distances for each candidate, divided by the fraction that passes the filter. */
  #prefersTraversal(ef: number): boolean {
    const { memory, options, docs, unlinked } = this.#graph;
    if (memory.kernel.entry() === 0 || ef > MAX_EF || unlinked > MAX_UNLINKED) return false;
    return (ef * options.m * docs.size) / this.#matches + unlinked < this.#budget;
  }

  /** Returns false if a scan is needed. */
  *#searchGraph(workspace: Workspace): Steps<boolean> {
    const { memory, unlinked } = this.#graph;
    memory.setQuery(workspace, this.#query);
    // The unlinked nodes come first: in the other order, a node that is linked in between would be missed.
    if (unlinked > 0) yield* this.#rankUnlinked(workspace);
    for (let { ef } = this.#goal; this.#prefersTraversal(ef); ef *= EF_GROWTH) {
      if (!(yield* this.#traverse(workspace, ef))) return false;
      const isPrecise = memory.kernel.isPrecise(workspace.address) === 1;
      const count = memory.kernel.endSearch(workspace.address);
      yield* this.#rankBatch(workspace, count);
      // Too few candidates mean that the entry node reaches few matching nodes.
      if (count < ef || this.#budget <= 0) return false;
      if (isPrecise && (this.#heap.isFull || workspace.bounds[count >>> 1] > this.#goal.horizon))
        return true;
      yield;
    }
    return false;
  }

  /** Returns false if the budget has run out. */
  *#traverse({ address }: Workspace, ef: number): Steps<boolean> {
    const { memory } = this.#graph;
    const isFiltered = Number(this.#scope.filter !== null);
    const distances = this.#stepLength * EXACT_COST;
    memory.kernel.beginSearch(address);
    for (; this.#budget > 0; this.#budget -= distances) {
      memory.filter = this;
      const isComplete = memory.kernel.continueSearch(address, ef, isFiltered, distances) === 1;
      memory.filter = null;
      if (isComplete) return true;
      yield;
    }
    return false;
  }

  *#rankUnlinked(workspace: Workspace): Steps<void> {
    const nodes = this.#graph.pendingNodes();
    for (let at = 0; at < nodes.length; at += this.#stepLength) {
      if (at > 0) yield;
      const batch = nodes.subarray(at, at + this.#stepLength);
      workspace.batch.set(batch);
      this.#graph.memory.kernel.boundBatch(workspace.address, batch.length);
      yield* this.#rankBatch(workspace, batch.length);
    }
  }

  *#rankBatch(workspace: Workspace, count: number): Steps<void> {
    let pauseAt = this.#ranked + this.#stepLength;
    for (let i = 0; i < count; i++) {
      if (this.#heap.accepts(workspace.bounds[i])) this.#rankNode(workspace, workspace.batch[i]);
      if (this.#ranked < pauseAt) continue;
      pauseAt = this.#ranked + this.#stepLength;
      yield;
    }
  }

  /** Does not pause, because a write could move a document to the list of another node. */
  #rankNode(workspace: Workspace, node: number): void {
    const { docs } = this.#graph;
    let distances = 0;
    for (let doc = docs.first(node); doc !== NO_DOC && this.#budget > 0; doc = docs.next(doc)) {
      if (++this.#ranked > MAX_RANKED || distances > this.#stepLength) this.#budget = 0;
      if (!this.#includes(doc) || this.#added.has(doc)) continue;
      distances++;
      const distance = this.#distanceTo(workspace, doc);
      if (Number.isNaN(distance)) continue;
      if (!this.#heap.offer(doc, distance)) return;
      this.#added.add(doc);
    }
  }

  /** Iterates over documents instead of nodes, so each counts once even if its vector changes between steps. */
  *#scan(): Steps<void> {
    const { end } = this.#graph.docs;
    this.#heap.size = 0;
    for (let doc = this.#scanStep(0, end); doc < end; doc = this.#scanStep(doc, end)) yield;
  }

  /** Returns the first document of the next step. */
  #scanStep(start: number, end: number): number {
    const { memory, docs } = this.#graph;
    const { scratch } = memory;
    const stop = Math.min(end, start + STEP_FILTER_CHECKS);
    batchDocs ??= new Uint32Array(BATCH_LENGTH);
    let doc = start;
    let count = 0;
    for (; doc < stop && count < this.#stepLength; doc++) {
      const node = this.#includes(doc) ? docs.nodeOf(doc) : 0;
      if (node === 0) continue;
      batchDocs[count] = doc;
      scratch.batch[count++] = node;
    }
    memory.setQuery(scratch, this.#query);
    memory.kernel.boundBatch(scratch.address, count);
    for (let i = 0; i < count; i++) {
      if (!this.#heap.accepts(scratch.bounds[i])) continue;
      this.#heap.offer(batchDocs[i], this.#distanceTo(scratch, batchDocs[i]));
    }
    return doc;
  }

  /** Returns NaN, which the heap never accepts, if the document's vector is gone. */
  #distanceTo({ address }: Workspace, doc: number): number {
    const { memory, options, docs } = this.#graph;
    if (options.storesVectors || !memory.isQuantized)
      return memory.kernel.distanceToNode(address, docs.nodeOf(doc));
    const bytes = this.#scope.read(doc);
    if (bytes === null || bytes.length !== this.#query.byteLength) return Number.NaN;
    memory.setInputBytes(bytes);
    return memory.kernel.distanceToInput(address);
  }
}
