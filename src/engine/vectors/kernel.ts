/**
 * Declares the functions of vectors.wasm, whose sources are in `kernel/`. Booleans are 0 or 1. Addresses are returned
 * as signed integers. `work` is the address of a workspace.
 */

/** The node is unused. */
export const FREE = 0;
/** The node is not linked yet, so searches scan it. */
export const PENDING = 1;
export const LINKED = 2;
/** The node is linked but has no document. A document with the same vector can claim it. */
export const DELETED = 3;
/** The links to the node are being replaced. */
export const RETIRED = 4;

export interface Kernel {
  /** Must be called first, once for each memory. `m` is 0 if there are no links. Returns 0 if memory runs out. */
  configure(
    dimensions: number,
    metric: number,
    m: number,
    efConstruction: number,
    isQuantized: number,
    storesVectors: number,
  ): number;
  /** Nodes are allocated in order, from 1. Returns 0 if memory runs out, as do the next two functions. */
  allocateNode(node: number): number;
  allocateWorkspace(): number;
  /** Prepares a workspace for traversing the nodes up to `lastNode`. */
  reserveVisited(work: number, lastNode: number): number;
  nodeBytes(): number;
  codeBytes(): number;
  workspaceBytes(): number;

  /** The address of the center (center.ts). */
  center(): number;
  /** The address of the input vector, through which the command thread passes vectors. */
  input(): number;
  hashInput(seed: number): bigint;
  storeInput(node: number): void;

  entry(): number;
  setEntry(node: number): void;
  stateOf(node: number): number;
  setState(node: number, state: number): void;
  levelOf(node: number): number;
  codeOf(node: number): number;
  /** The address of a 32-bit count, which the numbers of the neighbors follow. */
  listOf(node: number, level: number): number;
  clearLists(node: number): void;

  /** Makes the input vector the query for exact distances. */
  setQuery(work: number): void;
  /** Also prepares the query for approximate distances. */
  encodeQuery(work: number): void;
  distanceToInput(work: number): number;
  /** Requires that nodes store their exact vectors. */
  distanceToNode(work: number, node: number): number;
  /** Computes a lower bound of the distance of each node in the batch. */
  boundBatch(work: number, count: number): void;

  /** Requires an entry node. */
  beginSearch(work: number): void;
  /** Computes about `budget` distances. Returns 1 once the search is complete. */
  continueSearch(work: number, ef: number, isFiltered: number, budget: number): number;
  /** Whether the quantization error is small compared with the distance of the farthest result. */
  isPrecise(work: number): number;
  /** Stores the results in the batch, with probable lower bounds of their distances. Returns their number. */
  endSearch(work: number): number;

  /** Links the pending nodes of the batch, and replaces the other nodes' links to retired nodes. */
  linkBatch(work: number, count: number): void;
  /** Each thread needs its own stack in the shared memory. */
  readonly __stack_pointer: { value: number };
}

export function instantiate(
  program: WebAssembly.Module,
  memory: WebAssembly.Memory,
  passesFilter: (node: number) => number,
): Kernel {
  return new WebAssembly.Instance(program, { env: { memory, passesFilter } }).exports as Kernel;
}
