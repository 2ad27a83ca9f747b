/**
 * Computes how many radix tree nodes Redis would use to index a stream's nodes by key, which XINFO reports. The tree
 * has one node for each key, one for each branch point, and one for each run of bytes in between, unless that run is
 * only the single byte that selects a child of the preceding node.
 */
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { type IdChain, KEY_AT } from './id-chain.ts';

const KEY_BYTES = 16;

export function radixNodeCount(arena: Arena, chain: IdChain, anchor: number): number {
  let node = chain.first(anchor);
  if (node === 0) return 1;
  let count = 0;
  // The depths of the branch points on the path to the current key, from the common prefixes of adjacent keys.
  const branchDepths: number[] = [];
  for (let next = chain.next(node); next !== 0; next = chain.next(node)) {
    const shared = sharedBytes(arena, node, next);
    count += 1 + runNodeCount(Math.max(branchDepths.at(-1) ?? -1, shared), KEY_BYTES);
    count += popDeeperThan(branchDepths, shared);
    if (branchDepths.at(-1) !== shared) branchDepths.push(shared);
    node = next;
  }
  count += 1 + runNodeCount(branchDepths.at(-1) ?? -1, KEY_BYTES);
  return count + popDeeperThan(branchDepths, -1);
}

/** Pops the branch points deeper than `shared`. Returns the number of tree nodes for them and the runs before them. */
function popDeeperThan(branchDepths: number[], shared: number): number {
  let count = 0;
  for (
    let depth = branchDepths.at(-1);
    depth !== undefined && depth > shared;
    depth = branchDepths.at(-1)
  ) {
    branchDepths.pop();
    count += 1 + runNodeCount(Math.max(branchDepths.at(-1) ?? -1, shared), depth);
  }
  return count;
}

/** Returns 1 if the run between two depths needs its own node. Depth -1 is before the first byte. */
function runNodeCount(from: number, to: number): number {
  return to - from > 1 ? 1 : 0;
}

/** Returns the length of the common prefix of two nodes' keys. */
function sharedBytes(arena: Arena, left: number, right: number): number {
  const a = arena.bytes[left >>> CHUNK_SHIFT];
  const b = arena.bytes[right >>> CHUNK_SHIFT];
  const aAt = ((left & UNIT_MASK) << BYTE_SHIFT) + KEY_AT;
  const bAt = ((right & UNIT_MASK) << BYTE_SHIFT) + KEY_AT;
  let i = 0;
  while (i < KEY_BYTES && a[aAt + i] === b[bAt + i]) i++;
  return i;
}
