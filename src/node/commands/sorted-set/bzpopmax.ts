/** BZPOPMAX: ZPOPMAX on the first of several sorted sets that has any member; waits until one has. */
import {
  KEYS_THEN_TIMEOUT,
  KEYS_THEN_TIMEOUT_ARGUMENTS,
} from '#node/commands/keys-then-timeout.ts';
import type { CommandContext, CommandSpec } from '#node/commands/spec.ts';
import { popWhenThere } from './blocking-pop.ts';

function run(context: CommandContext): void {
  popWhenThere(context, true);
}

export const bzpopmax: CommandSpec = {
  name: 'bzpopmax',
  arity: -3,
  group: 'sorted-set',
  since: '5.0.0',
  summary:
    'Takes out the member with the highest score of one of these sorted sets, as soon as one has any.',
  complexity: 'O(log(N)), N = members',
  flags: ['write', 'fast', 'blocking'],
  categories: ['sortedset', 'write'],
  keys: KEYS_THEN_TIMEOUT,
  scope: 'keys',
  arguments: KEYS_THEN_TIMEOUT_ARGUMENTS,
  run,
};
