/** Going through the keys of a command that has any number of them. */
import { MOST_KEYS_AHEAD } from '#node/keyspace/prefetch.ts';
import type { CommandContext } from './spec.ts';

/** Does something with the key of argument `i`; true when it counts. */
export type KeyVisit = (context: CommandContext, i: number) => boolean;

/**
 * Visits argument 1 and every `step`th after it, in that order; returns how many count. Their keys are fetched ahead,
 * some at a time, so that the processor waits for them together.
 */
export function countKeys(context: CommandContext, step: number, visit: KeyVisit): number {
  const { args, keyspace } = context;
  // a single one may have been fetched with those of its pipeline
  if (args.count <= 1 + step) return visit(context, 1) ? 1 : 0;
  let counted = 0;
  try {
    for (let first = 1; first < args.count; first += step * MOST_KEYS_AHEAD) {
      const end = Math.min(args.count, first + step * MOST_KEYS_AHEAD);
      keyspace.expectKeysIn(args.bytes);
      for (let i = first; i < end; i += step) keyspace.expectKey(args.start(i), args.end(i));
      keyspace.readExpected();
      for (let i = first; i < end; i += step) if (visit(context, i)) counted++;
    }
  } finally {
    // the next command of a script or an EXEC may have other keys in the same place
    keyspace.forgetExpected();
  }
  return counted;
}
