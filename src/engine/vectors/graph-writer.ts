/**
 * Encodes a graph as snapshot blocks (§7 of src/storage/snapshot/FORMAT.md) while it keeps changing. The result need
 * not match the snapshot's keys, because documents claim restored nodes by the hashes of their vectors.
 */
import { ByteWriter } from '#base/bytes.ts';
import type { Graph } from './graph.ts';
import { PENDING } from './kernel.ts';
import { METRICS } from './options.ts';

/** The first byte of a block. */
export const PART_HEADER = 1;
export const PART_CENTER = 2;
export const PART_NODES = 3;

/** The maximum payload of a snapshot block. The largest possible node fits. */
const BLOCK_BYTES = 64 * 1024;
const CENTER_PART_LENGTH = 4096;

/** Yields nothing for a graph without links. Each block is valid until the next. */
export function* graphBlocks(id: string, graph: Graph): Generator<Uint8Array, void, void> {
  const { kernel, center, lastNode } = graph.memory;
  if (kernel.entry() === 0) return;
  graph.unsavedCount = 0;
  const out = new ByteWriter();
  writeHeader(out, id, graph);
  yield out.written;
  for (let at = 0; at < center.length; at += CENTER_PART_LENGTH) {
    out.clear();
    out.uint8(PART_CENTER);
    for (const value of center.subarray(at, at + CENTER_PART_LENGTH)) out.float64(value);
    yield out.written;
  }
  for (let node = 1; node <= lastNode;) {
    out.clear();
    out.uint8(PART_NODES);
    while (node <= lastNode && out.length + maxNodeBytes(graph, node) <= BLOCK_BYTES) {
      writeNode(out, graph, node++, lastNode);
    }
    yield out.written;
  }
}

/** Returns a view of a node's list: the count, then the capacity for neighbors. */
export function listOf({ memory, options }: Graph, node: number, level: number): Uint32Array {
  return memory.wordsAt(memory.kernel.listOf(node, level), 1 + (level === 0 ? 2 : 1) * options.m);
}

export function codeOf({ memory }: Graph, node: number): Uint8Array {
  return memory.bytesAt(memory.kernel.codeOf(node), memory.kernel.codeBytes());
}

function writeHeader(out: ByteWriter, id: string, { options, memory, hashSeed }: Graph): void {
  out.uint8(PART_HEADER);
  out.string(id);
  out.uint16(options.dimensions);
  out.uint8(METRICS.indexOf(options.metric));
  out.uint16(options.m);
  out.uint16(options.efConstruction);
  out.uint8(Number(options.storesVectors));
  out.uint32(hashSeed);
  out.uint32(memory.lastNode);
  out.uint32(memory.kernel.entry());
}

function maxNodeBytes({ memory: { kernel }, options }: Graph, node: number): number {
  return 8 + kernel.codeBytes() + (kernel.levelOf(node) + 2) * (options.m + 1) * 4;
}

function writeNode(out: ByteWriter, graph: Graph, node: number, lastNode: number): void {
  const { kernel } = graph.memory;
  out.bigInt64(kernel.stateOf(node) === PENDING ? 0n : graph.table.hashOf(node));
  out.raw(codeOf(graph, node));
  for (let level = 0; level <= kernel.levelOf(node); level++) {
    const list = listOf(graph, node, level);
    for (let i = 1, count = Atomics.load(list, 0); i <= count; i++) {
      const neighbor = list[i];
      if (neighbor <= lastNode) out.uint32(neighbor);
    }
    out.uint32(0);
  }
}
