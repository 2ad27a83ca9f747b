/**
 * Creates arenas for tests. With HIGH_ADDRESSES=1 they start near the end of the address space, so that a small test
 * uses the negative addresses of a full shard.
 */
import { MAX_CHUNKS } from '#storage/data/address.ts';
import { Arena } from '#storage/data/arena.ts';

/** It leaves more chunks than a keyspace keeps in reserve. */
export const HIGH_CHUNK = MAX_CHUNKS - 400;
/** Addresses are negative from this chunk on. */
export const FIRST_NEGATIVE_CHUNK = MAX_CHUNKS / 2;
export const FIRST_TEST_CHUNK = process.env['HIGH_ADDRESSES'] === '1' ? HIGH_CHUNK : 1;

export function testArena(): Arena {
  return new Arena(FIRST_TEST_CHUNK);
}
