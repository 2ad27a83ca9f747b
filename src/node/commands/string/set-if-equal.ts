/** Defines the variant of SET that accepts the `IFEQ value` condition, which Valkey 8.1 added. */
import type { ArgumentDoc, CommandContext, CommandSpec } from '#node/commands/spec.ts';
import { runSet, set } from './set.ts';

function run(context: CommandContext): void {
  runSet(context, 'set with IFEQ');
}

const IFEQ: ArgumentDoc = {
  name: 'comparison-value',
  since: '8.1.0',
  type: 'string',
  token: 'IFEQ',
};

export const setIfEqual: CommandSpec = {
  ...set,
  arguments: (set.arguments ?? []).map((argument) =>
    argument.name === 'condition'
      ? { ...argument, arguments: [...(argument.arguments ?? []), IFEQ] }
      : argument,
  ),
  run,
};
