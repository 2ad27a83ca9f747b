/** Holds the vector indexes of one member, and the graphs from a snapshot that no index has taken over yet. */
import { GraphLoader } from './graph-loader.ts';
import { graphBlocks } from './graph-writer.ts';
import type { Graph } from './graph.ts';
import { areEqual, type VectorOptions } from './options.ts';
import type { VectorPlatform } from './platform.ts';
import { VectorIndex } from './vector-index.ts';

export class VectorStore {
  readonly #platform: VectorPlatform;
  readonly #restored = new Map<string, Graph>();
  #open: readonly { readonly id: string; readonly index: VectorIndex }[] = [];
  /** The position of the index that last had the chance to work. */
  #position = 0;

  constructor(platform: VectorPlatform) {
    this.#platform = platform;
  }

  /** False if vectors.wasm was not built, in which case no vector can be indexed. */
  get isAvailable(): boolean {
    return this.#platform.program !== null;
  }

  /** The memory of the open indexes. */
  get memoryBytes(): number {
    let bytes = 0;
    for (const { index } of this.#open) bytes += index.memoryBytes;
    return bytes;
  }

  /** Returns an empty index. It takes over a restored graph with the same ID and options. */
  open(id: string, options: VectorOptions): VectorIndex {
    const restored = this.#restored.get(id);
    const graph = restored !== undefined && areEqual(restored.options, options) ? restored : null;
    if (graph !== null) this.#restored.delete(id);
    const index = new VectorIndex(this.#platform, options, graph, () => {
      this.#open = this.#open.filter((other) => other.index !== index);
    });
    this.#open = [...this.#open, { id, index }];
    return index;
  }

  /** Does one step of background work, for the indexes in rotation. Returns true if more may be possible now. */
  work(): boolean {
    for (let left = this.#open.length; left > 0; left--) {
      this.#position = (this.#position + 1) % this.#open.length;
      if (this.#open[this.#position].index.work()) return true;
    }
    return false;
  }

  /** See {@link VectorIndex.takeSnapshotRequest}. */
  takeSnapshotRequest(): boolean {
    return this.#open.some(({ index }) => index.takeSnapshotRequest());
  }

  /** Yields the snapshot blocks of all graphs, which may change meanwhile. Each block is valid until the next. */
  *save(): Generator<Uint8Array, void, void> {
    const graphs = new Map(this.#restored);
    for (const { id, index } of this.#open) if (index.graph !== null) graphs.set(id, index.graph);
    for (const [id, graph] of graphs) yield* graphBlocks(id, graph);
  }

  /** Starts loading a snapshot. Returns the function that receives its graph blocks. */
  load(): (block: Uint8Array) => void {
    this.discardRestored();
    const loader = new GraphLoader(this.#platform, (id, graph) => this.#restored.set(id, graph));
    return (block) => loader.push(block);
  }

  /** Frees the restored graphs that no index has taken over. */
  discardRestored(): void {
    if (this.#restored.size === 0) return;
    for (const { memory } of this.#restored.values())
      this.#platform.threads?.release(memory.shared);
    this.#restored.clear();
  }
}
