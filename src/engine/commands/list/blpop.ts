/** Implements BLPOP, which pops the head of the first non-empty list and blocks while all are empty. */
import { listCommand } from '#engine/commands/define.ts';
import {
  KEYS_THEN_TIMEOUT,
  KEYS_THEN_TIMEOUT_ARGUMENTS,
} from '#engine/commands/keys-then-timeout.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { blockingPop } from './blocking-pop.ts';

function run(context: CommandContext): void {
  blockingPop(context, true);
}

export const blpop = listCommand({
  name: 'blpop',
  arity: -3,
  since: '2.0.0',
  summary: 'Pops the head of the first non-empty list, blocking while all the lists are empty.',
  complexity: 'O(N), N = keys',
  flags: ['write', 'blocking'],
  keys: KEYS_THEN_TIMEOUT,
  arguments: KEYS_THEN_TIMEOUT_ARGUMENTS,
  run,
});
