/** Parses the options of SET and GETEX (Redis: parseExtendedStringArgumentsOrReply). */
import { type TIME_FORMS, TIME_OPTIONS } from '#node/commands/expiry.ts';
import type { Arguments } from '#node/resp/arguments.ts';

export interface SetOptions {
  condition: 'NX' | 'XX' | 'IFEQ' | null;
  /** With IFEQ, the index of the argument that the old value must equal. */
  equalAt: number;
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
  equalAt: 0,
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
  command: 'set' | 'set with IFEQ' | 'getex',
): SetOptions | null {
  options.condition = null;
  options.equalAt = 0;
  options.get = false;
  options.keepExpiry = false;
  options.persist = false;
  options.timeForm = null;
  options.timeAt = 0;
  for (let i = from; i < args.count; i++) {
    const read =
      readTimeOption(args, i) ||
      (command === 'getex' ? readPersist(args, i) : readSetOption(args, i)) ||
      (command === 'set with IFEQ' && readEqual(args, i));
    if (!read) return null;
    if (options.timeAt === i + 1 || options.equalAt === i + 1) i++;
  }
  return options;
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

function readEqual(args: Arguments, i: number): boolean {
  if (!args.equalsIgnoreCase(i, 'IFEQ') || i + 1 === args.count) return false;
  if (options.condition !== null) return false;
  options.condition = 'IFEQ';
  options.equalAt = i + 1;
  return true;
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
