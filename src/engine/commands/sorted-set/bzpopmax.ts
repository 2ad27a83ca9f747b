/**
 * Implements BZPOPMAX, which pops the highest-scoring member of the first non-empty sorted set and blocks while all are
 * empty.
 */
import {
  KEYS_THEN_TIMEOUT,
  KEYS_THEN_TIMEOUT_ARGUMENTS,
} from '#engine/commands/keys-then-timeout.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { blockingPop } from './blocking-pop.ts';

function run(context: CommandContext): void {
  blockingPop(context, true);
}

export const bzpopmax: CommandSpec = {
  name: 'bzpopmax',
  arity: -3,
  group: 'sorted-set',
  since: '5.0.0',
  summary:
    'Pops the highest-scoring member of the first non-empty sorted set, blocking while all are empty.',
  complexity: 'O(log(N)), N = members',
  flags: ['write', 'fast', 'blocking'],
  categories: ['sortedset', 'write'],
  keys: KEYS_THEN_TIMEOUT,
  scope: 'keys',
  arguments: KEYS_THEN_TIMEOUT_ARGUMENTS,
  run,
};
