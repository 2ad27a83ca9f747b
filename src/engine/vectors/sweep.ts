/**
 * Reclaims the deleted nodes of a graph in three passes over all nodes: retire them, repair the lists that link to
 * them, and free them. Nodes have no reverse links, so a sweep waits until enough nodes are deleted to justify a pass.
 */
import type { Graph } from './graph.ts';
import { DELETED, LINKED, RETIRED } from './kernel.ts';

const MIN_DELETED = 16;
/** A sweep starts when this fraction of the allocated nodes is deleted. */
const DELETED_FRACTION = 0.1;
const STEP_NODES = 1024;

export class Sweep {
  /** The number of running repair jobs. */
  runningJobs = 0;
  readonly #graph: Graph;
  #phase: 'idle' | 'retire' | 'repair' | 'free' = 'idle';
  /** The highest node that the current pass has not processed; 0 at its end. */
  #cursor = 0;

  constructor(graph: Graph) {
    this.#graph = graph;
  }

  get needsRepairs(): boolean {
    return this.#phase === 'repair' && this.#cursor > 0;
  }

  /** Does one step on the command thread. Returns false if there was nothing to do. */
  step(): boolean {
    if (this.#cursor === 0) return this.#beginNextPhase();
    if (this.#phase === 'repair') return false;
    const graph = this.#graph;
    for (let left = STEP_NODES; left > 0 && this.#cursor > 0; left--) {
      const node = this.#cursor--;
      const state = graph.memory.kernel.stateOf(node);
      if (this.#phase === 'retire' && state === DELETED) graph.retire(node);
      if (this.#phase === 'free' && state === RETIRED) graph.free(node);
    }
    return true;
  }

  /** Stores up to `limit` nodes that may need a repair in `batch`, in descending order. Returns their number. */
  takeRepairs(batch: Uint32Array, limit: number): number {
    let count = 0;
    for (let left = limit; left > 0 && this.#cursor > 0; left--) {
      const node = this.#cursor--;
      const state = this.#graph.memory.kernel.stateOf(node);
      if (state === LINKED || state === DELETED) batch[count++] = node;
    }
    return count;
  }

  /** Repeats the repairs from this node on, because their job has failed. */
  rewind(node: number): void {
    this.#cursor = Math.max(this.#cursor, node);
  }

  #beginNextPhase(): boolean {
    if (this.runningJobs > 0) return false;
    if (this.#phase === 'retire') this.#phase = 'repair';
    else if (this.#phase === 'repair') this.#phase = 'free';
    else this.#phase = this.#isDue ? 'retire' : 'idle';
    if (this.#phase === 'idle') return false;
    this.#cursor = this.#graph.memory.lastNode;
    return true;
  }

  get #isDue(): boolean {
    const { awaitsBackfill, deletedCount, memory } = this.#graph;
    return (
      !awaitsBackfill && deletedCount >= Math.max(MIN_DELETED, memory.lastNode * DELETED_FRACTION)
    );
  }
}
