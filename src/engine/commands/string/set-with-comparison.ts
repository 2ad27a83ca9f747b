/** Defines the variant of SET that accepts IFEQ, from Valkey 8.1, and IFNE, IFDEQ and IFDNE, from Redis 8.4. */
import { defineCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { runSet, set } from './set.ts';
import { VALUE_CONDITION_ARGUMENTS } from './value-condition.ts';

function run(context: CommandContext): void {
  runSet(context, 'set with comparison');
}

const COMPARISONS = VALUE_CONDITION_ARGUMENTS.map((argument) => ({
  ...argument,
  since: argument.token === 'IFEQ' ? '8.1.0' : '8.4.0',
}));

export const setWithComparison = defineCommand({
  ...set,
  arguments: (set.arguments ?? []).map((argument) =>
    argument.name === 'condition'
      ? { ...argument, arguments: [...(argument.arguments ?? []), ...COMPARISONS] }
      : argument,
  ),
  run,
});
