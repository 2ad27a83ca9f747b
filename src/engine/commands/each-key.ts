/** Iterates over the keys of a multi-key command and prefetches their records. */
import { MAX_PREFETCH_KEYS } from '#storage/keyspace/prefetch.ts';
import type { CommandContext } from './spec.ts';

/** Processes the key in argument `i`. Returns true if the key should be counted. */
export type KeyVisitor = (context: CommandContext, i: number) => boolean;

/**
 * Visits argument 1 and every `step`th argument after it, in order, and returns the number of counted keys. Keys are
 * prefetched in groups, so that their CPU cache misses overlap.
 */
export function countKeys(context: CommandContext, step: number, visit: KeyVisitor): number {
  const { args, keyspace } = context;
  // A single key may already have been prefetched with the rest of its pipeline.
  if (args.count <= 1 + step) return visit(context, 1) ? 1 : 0;
  let counted = 0;
  try {
    for (let first = 1; first < args.count; first += step * MAX_PREFETCH_KEYS) {
      const end = Math.min(args.count, first + step * MAX_PREFETCH_KEYS);
      keyspace.beginPrefetch(args.bytes);
      for (let i = first; i < end; i += step) keyspace.addPrefetchKey(args.start(i), args.end(i));
      keyspace.runPrefetch();
      for (let i = first; i < end; i += step) if (visit(context, i)) counted++;
    }
  } finally {
    // The next command of a script or EXEC may have different keys at the same buffer offsets.
    keyspace.endPrefetch();
  }
  return counted;
}
