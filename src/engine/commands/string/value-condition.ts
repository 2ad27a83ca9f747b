/** The conditions of SET and DELEX that compare a string with a given value or digest. */
import { xxh3 } from '#base/xxh3.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { equalsValue } from './find-string.ts';

const VALUE_CONDITIONS = ['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE'] as const;
const DIGEST_DIGITS = 16;

export type ValueCondition = (typeof VALUE_CONDITIONS)[number];

/** Returns the condition that argument `i` names, or null. */
export function valueConditionAt(args: Arguments, i: number): ValueCondition | null {
  for (const name of VALUE_CONDITIONS) if (args.equalsIgnoreCase(i, name)) return name;
  return null;
}

/** Returns true if the condition holds for a different value. It then also holds for a missing key. */
export function wantsDifference(condition: ValueCondition): boolean {
  return condition === 'IFNE' || condition === 'IFDNE';
}

/** Returns the digest of the most recently found string, in lowercase hexadecimal digits. */
export function digestOfValue({ keyspace }: CommandContext): string {
  const { bytes, start, end } = keyspace.value;
  return xxh3(bytes, start, end).toString(16).padStart(DIGEST_DIGITS, '0');
}

/**
 * Compares the most recently found string with argument `at`. Writes an error and returns undefined if that argument is
 * a digest of the wrong length.
 */
export function meetsCondition(
  context: CommandContext,
  condition: ValueCondition,
  at: number,
): boolean | undefined {
  const { args, reply } = context;
  if (condition === 'IFEQ' || condition === 'IFNE') {
    return equalsValue(context, at) !== wantsDifference(condition);
  }
  if (args.length(at) !== DIGEST_DIGITS) {
    reply.error(ERRORS.digestLength);
    return undefined;
  }
  return (args.latin1(at).toLowerCase() === digestOfValue(context)) !== wantsDifference(condition);
}

/** The conditions, for COMMAND DOCS. */
export const VALUE_CONDITION_ARGUMENTS: readonly ArgumentDoc[] = [
  { name: 'comparison-value', type: 'string', token: 'IFEQ' },
  { name: 'ifne-value', type: 'string', token: 'IFNE' },
  { name: 'ifdeq-digest', type: 'string', token: 'IFDEQ' },
  { name: 'ifdne-digest', type: 'string', token: 'IFDNE' },
];
