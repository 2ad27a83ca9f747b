/** Prefetches the keys of pipelined commands that have arrived but have not run yet. */
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { MAX_PREFETCH_KEYS } from '#storage/keyspace/prefetch.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import type { RequestDecoder } from '#protocol/resp/decoder.ts';

/** The number of commands between two prefetches. A power of two. */
export const PREFETCH_EVERY = MAX_PREFETCH_KEYS;

const keys = new Arguments();
const NO_BYTES = new Uint8Array(0);

/**
 * Call this before every {@link PREFETCH_EVERY} commands. The caller must clear the keyspace's expected keys before
 * the decoder's input changes. An argument that is prefetched is not necessarily a key.
 */
export function prefetchKeys(decoder: RequestDecoder, keyspace: Keyspace): void {
  decoder.firstKeysAhead(keys, PREFETCH_EVERY);
  const { bytes, count } = keys;
  // Prefetching for a single command gains nothing.
  if (count > 1) {
    keyspace.beginPrefetch(bytes);
    for (let i = 0; i < count; i++) keyspace.addPrefetchKey(keys.start(i), keys.end(i));
    keyspace.runPrefetch();
  }
  // Drop the reference so that the input can be garbage collected.
  keys.reset(NO_BYTES);
}
