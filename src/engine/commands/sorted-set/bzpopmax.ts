/**
 * Implements BZPOPMAX, which pops the highest-scoring member of the first non-empty sorted set and blocks while all are
 * empty.
 */
import { sortedSetCommand } from '#engine/commands/define.ts';
import {
  KEYS_THEN_TIMEOUT,
  KEYS_THEN_TIMEOUT_ARGUMENTS,
} from '#engine/commands/keys-then-timeout.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { blockingPop } from './blocking-pop.ts';

function run(context: CommandContext): void {
  blockingPop(context, true);
}

export const bzpopmax = sortedSetCommand({
  name: 'bzpopmax',
  arity: -3,
  since: '5.0.0',
  summary:
    'Pops the highest-scoring member of the first non-empty sorted set, blocking while all are empty.',
  complexity: 'O(log(N)), N = members',
  flags: ['write', 'fast', 'blocking'],
  keys: KEYS_THEN_TIMEOUT,
  arguments: KEYS_THEN_TIMEOUT_ARGUMENTS,
  run,
});
