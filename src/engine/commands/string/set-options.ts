/** Parses the options of SET, MSETEX and GETEX (Redis: parseExtendedStringArgumentsOrReply). */
import { type TIME_FORMS, TIME_OPTIONS } from '#engine/commands/expiry.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { type ValueCondition, valueConditionAt } from './value-condition.ts';

export interface SetOptions {
  condition: 'NX' | 'XX' | null;
  /** The condition that compares the old value with argument `comparedAt`. It excludes NX and XX. */
  comparison: ValueCondition | null;
  comparedAt: number;
  get: boolean;
  keepExpiry: boolean;
  persist: boolean;
  /** The time option that argument `timeAt` belongs to, or null if no time was given. */
  timeForm: keyof typeof TIME_FORMS | null;
  timeAt: number;
}

/** The most recently parsed options. */
const options: SetOptions = {
  condition: null,
  comparison: null,
  comparedAt: 0,
  get: false,
  keepExpiry: false,
  persist: false,
  timeForm: null,
  timeAt: 0,
};

/**
 * Parses the options starting at argument `from`. Returns null on a syntax error. The result is valid until the next
 * call.
 */
export function readSetOptions(
  args: Arguments,
  from: number,
  command: 'set' | 'set with comparison' | 'msetex' | 'getex',
): SetOptions | null {
  options.condition = null;
  options.comparison = null;
  options.comparedAt = 0;
  options.get = false;
  options.keepExpiry = false;
  options.persist = false;
  options.timeForm = null;
  options.timeAt = 0;
  for (let i = from; i < args.count; i++) {
    const read =
      readTimeOption(args, i) ||
      (command === 'getex' ? readPersist(args, i) : readSetOption(args, i)) ||
      (command === 'set with comparison' && readComparison(args, i));
    if (!read) return null;
    if (options.timeAt === i + 1 || options.comparedAt === i + 1) i++;
  }
  if (options.comparison !== null && options.condition !== null) return null;
  return command === 'msetex' && options.get ? null : options;
}

function readSetOption(args: Arguments, i: number): boolean {
  const { condition } = options;
  if (args.equalsIgnoreCase(i, 'NX') && (condition === null || condition === 'NX')) {
    options.condition = 'NX';
  } else if (args.equalsIgnoreCase(i, 'XX') && (condition === null || condition === 'XX')) {
    options.condition = 'XX';
  } else if (args.equalsIgnoreCase(i, 'GET')) options.get = true;
  else if (args.equalsIgnoreCase(i, 'KEEPTTL') && options.timeForm === null) {
    options.keepExpiry = true;
  } else return false;
  return true;
}

function readComparison(args: Arguments, i: number): boolean {
  if (options.comparison !== null || i + 1 === args.count) return false;
  options.comparison = valueConditionAt(args, i);
  options.comparedAt = i + 1;
  return options.comparison !== null;
}

function readPersist(args: Arguments, i: number): boolean {
  if (!args.equalsIgnoreCase(i, 'PERSIST') || options.timeForm !== null) return false;
  options.persist = true;
  return true;
}

/** The same time option may be repeated, and the last value applies. Different time options are mutually exclusive. */
function readTimeOption(args: Arguments, i: number): boolean {
  if (i + 1 >= args.count || options.keepExpiry || options.persist) return false;
  for (const form of TIME_OPTIONS) {
    if (!args.equalsIgnoreCase(i, form)) continue;
    if (options.timeForm !== null && options.timeForm !== form) return false;
    options.timeForm = form;
    options.timeAt = i + 1;
    return true;
  }
  return false;
}
