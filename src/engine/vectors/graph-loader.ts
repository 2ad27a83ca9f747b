/**
 * Loads the graphs that graph-writer.ts has encoded. The input is untrusted: every link is checked, and nodes are
 * allocated only as they arrive. A graph that is invalid, incomplete or too large is skipped, and is then rebuilt.
 */
import { ByteReader, TruncatedError } from '#base/bytes.ts';
import { codeOf, listOf, PART_CENTER, PART_HEADER, PART_NODES } from './graph-writer.ts';
import { Graph } from './graph.ts';
import { IndexMemory } from './index-memory.ts';
import { MAX_DIMENSIONS, MAX_M, METRICS, type VectorOptions } from './options.ts';
import type { VectorPlatform } from './platform.ts';

interface PartialGraph {
  readonly id: string;
  readonly graph: Graph;
  readonly lastNode: number;
  /** The number of dimensions of the center that have been read. */
  centerLength: number;
}

export class GraphLoader {
  readonly #platform: VectorPlatform;
  readonly #onLoaded: (id: string, graph: Graph) => void;
  #partial: PartialGraph | null = null;

  constructor(platform: VectorPlatform, onLoaded: (id: string, graph: Graph) => void) {
    this.#platform = platform;
    this.#onLoaded = onLoaded;
  }

  push(block: Uint8Array): void {
    try {
      if (!this.#read(new ByteReader(block))) this.#skipGraph();
    } catch (error) {
      if (!(error instanceof TruncatedError)) throw error;
      this.#skipGraph();
    }
  }

  /** Returns false if the graph cannot be loaded, as do the other reading functions. */
  #read(input: ByteReader): boolean {
    const part = input.uint8();
    if (part === PART_HEADER) return this.#readHeader(input);
    const partial = this.#partial;
    if (partial === null) return false;
    if (part === PART_CENTER) return readCenter(input, partial);
    if (part !== PART_NODES || partial.centerLength !== partial.graph.options.dimensions)
      return false;
    while (input.left > 0) if (!readNode(input, partial)) return false;
    if (partial.graph.memory.lastNode === partial.lastNode) {
      this.#partial = null;
      this.#onLoaded(partial.id, partial.graph);
    }
    return true;
  }

  #readHeader(input: ByteReader): boolean {
    this.#skipGraph();
    const id = input.string();
    const options = readOptions(input);
    const hashSeed = input.uint32();
    const lastNode = input.uint32();
    const entry = input.uint32();
    if (options === null || entry === 0 || entry > lastNode) return false;
    const memory = IndexMemory.create(this.#platform, options);
    if (memory === null) return false;
    memory.kernel.setEntry(entry);
    this.#partial = { id, graph: new Graph(memory, options, hashSeed), lastNode, centerLength: 0 };
    return true;
  }

  #skipGraph(): void {
    if (this.#partial !== null) this.#platform.threads?.release(this.#partial.graph.memory.shared);
    this.#partial = null;
  }
}

function readOptions(input: ByteReader): VectorOptions | null {
  const dimensions = input.uint16();
  const metric = METRICS.at(input.uint8());
  const m = input.uint16();
  const efConstruction = input.uint16();
  const storesVectors = input.uint8() === 1;
  if (metric === undefined || dimensions < 1 || dimensions > MAX_DIMENSIONS || m < 2 || m > MAX_M)
    return null;
  return { algorithm: 'HNSW', dimensions, metric, m, efConstruction, storesVectors };
}

function readCenter(input: ByteReader, partial: PartialGraph): boolean {
  const { center } = partial.graph.memory;
  while (input.left > 0) {
    const value = Math.fround(input.float64());
    if (partial.centerLength === center.length || !Number.isFinite(value)) return false;
    center[partial.centerLength++] = value;
  }
  return true;
}

function readNode(input: ByteReader, { graph, lastNode }: PartialGraph): boolean {
  const { kernel } = graph.memory;
  const node = graph.restore(input.bigInt64());
  if (node === 0 || node > lastNode) return false;
  const code = codeOf(graph, node);
  const start = input.skip(code.length);
  code.set(input.bytes.subarray(start, start + code.length));
  for (let level = 0; level <= kernel.levelOf(node); level++) {
    const list = listOf(graph, node, level);
    for (let neighbor = input.uint32(); neighbor !== 0; neighbor = input.uint32()) {
      if (neighbor > lastNode || ++list[0] === list.length) return false;
      if (level > 0 && kernel.levelOf(neighbor) < level) return false;
      list[list[0]] = neighbor;
    }
  }
  return true;
}
