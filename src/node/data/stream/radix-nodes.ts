/**
 * How many nodes the radix tree has in which Redis keeps the nodes of a stream, by their keys; XINFO tells it. A tree
 * has a node for each key, one for each place where keys part, and one for each stretch of bytes in between, unless
 * that is the single byte by which the node before it tells its children apart.
 */
import { type Arena, CHUNK_SHIFT, UNIT_MASK } from '#node/data/arena.ts';
import { type IdChain, KEY_AT } from './id-chain.ts';

const KEY_BYTES = 16;

export function radixNodeCount(arena: Arena, chain: IdChain, anchor: number): number {
  let node = chain.first(anchor);
  if (node === 0) return 1;
  let count = 0;
  // how far the keys before the last one agree with their neighbours: places on its path where keys part
  const places: number[] = [];
  for (let next = chain.next(node); next !== 0; next = chain.next(node)) {
    const shared = sharedBytes(arena, node, next);
    count += 1 + stretch(Math.max(places.at(-1) ?? -1, shared), KEY_BYTES);
    count += leaveUntil(places, shared);
    if (places.at(-1) !== shared) places.push(shared);
    node = next;
  }
  count += 1 + stretch(places.at(-1) ?? -1, KEY_BYTES);
  return count + leaveUntil(places, -1);
}

/**
 * Takes places that are further on than `shared` off the path; how many nodes they and the stretches before them are.
 */
function leaveUntil(places: number[], shared: number): number {
  let count = 0;
  for (let place = places.at(-1); place !== undefined && place > shared; place = places.at(-1)) {
    places.pop();
    count += 1 + stretch(Math.max(places.at(-1) ?? -1, shared), place);
  }
  return count;
}

/** 1 if there are bytes of their own between two places; -1 is before the first byte. */
function stretch(from: number, to: number): number {
  return to - from > 1 ? 1 : 0;
}

/** How many bytes the keys of two nodes begin with alike. */
function sharedBytes(arena: Arena, left: number, right: number): number {
  const a = arena.bytes[left >>> CHUNK_SHIFT];
  const b = arena.bytes[right >>> CHUNK_SHIFT];
  const aAt = ((left & UNIT_MASK) << 3) + KEY_AT;
  const bAt = ((right & UNIT_MASK) << 3) + KEY_AT;
  let i = 0;
  while (i < KEY_BYTES && a[aAt + i] === b[bAt + i]) i++;
  return i;
}
