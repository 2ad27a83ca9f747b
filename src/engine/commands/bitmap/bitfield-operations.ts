/** Shared implementation of BITFIELD and BITFIELD_RO, which read, set and increment integer fields inside a string. */
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString } from '#engine/commands/string/find-string.ts';
import { sizeAllowed } from '#engine/commands/string/size-limit.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { INT64_MAX, type Int64, parseInt64 } from '#protocol/resp/number.ts';
import { readBitOffset } from './bit-offset.ts';
import { IntegerField, type Overflow } from './integer-field.ts';

const OVERFLOWS: readonly Overflow[] = ['WRAP', 'SAT', 'FAIL'];
const LOWER_I = 0x69;
const LOWER_U = 0x75;

type Action = 'GET' | 'SET' | 'INCRBY';

/** Iterates over the operations in the arguments. The fields hold the current operation. */
class Operations {
  action: Action = 'GET';
  /** Argument of SET and INCRBY. */
  number: Int64 = 0;
  overflow: Overflow = 'WRAP';
  readonly field = new IntegerField();
  /** The string length, in bytes, needed to contain the field. */
  requiredBytes = 0;
  #at = 0;

  begin(): void {
    this.#at = 2;
    this.overflow = 'WRAP';
  }

  /** Parses the next operation. Returns false at the end, or 'refused' after writing an error. */
  next(context: CommandContext): boolean | 'refused' {
    const { args, reply } = context;
    while (this.#at + 1 < args.count && args.equalsIgnoreCase(this.#at, 'OVERFLOW')) {
      const overflow = OVERFLOWS.find((one) => args.equalsIgnoreCase(this.#at + 1, one));
      if (overflow === undefined) {
        reply.error(ERRORS.bitfieldOverflow);
        return 'refused';
      }
      this.overflow = overflow;
      this.#at += 2;
    }
    if (this.#at === args.count) return false;
    const action = actionAt(args, this.#at);
    if (action === undefined) {
      reply.error(ERRORS.syntax);
      return 'refused';
    }
    this.action = action;
    if (!this.#readField(context, this.#at + 1)) return 'refused';
    if (action === 'GET') {
      this.#at += 3;
      return true;
    }
    const number = args.integer(this.#at + 3);
    if (number === undefined) {
      reply.error(ERRORS.notInteger);
      return 'refused';
    }
    this.number = number;
    this.#at += 4;
    return true;
  }

  #readField(context: CommandContext, i: number): boolean {
    const { args } = context;
    const start = args.start(i);
    const type = args.length(i) < 2 ? 0 : args.bytes[start];
    const bits = parseInt64(args.bytes, start + 1, args.end(i)) ?? 0;
    const isSigned = type === LOWER_I;
    const isType = isSigned || type === LOWER_U;
    if (!isType || typeof bits === 'bigint' || bits < 1 || bits > (isSigned ? 64 : 63)) {
      context.reply.error(ERRORS.bitfieldType);
      return false;
    }
    const offset = readBitOffset(context, i + 1, bits);
    if (offset < 0) return false;
    this.field.set(isSigned, bits, offset);
    this.requiredBytes = this.field.firstByte + this.field.length;
    return true;
  }
}

/** Returns the action named by argument `i`, or undefined if it is unknown or lacks arguments. */
function actionAt(args: Arguments, i: number): Action | undefined {
  const left = args.count - i - 1;
  if (left >= 2 && args.equalsIgnoreCase(i, 'GET')) return 'GET';
  if (left < 3) return undefined;
  if (args.equalsIgnoreCase(i, 'SET')) return 'SET';
  return args.equalsIgnoreCase(i, 'INCRBY') ? 'INCRBY' : undefined;
}

const operations = new Operations();
const ZERO = new Uint8Array(1);

export function runBitfield(context: CommandContext, readOnly: boolean): void {
  const { args, keyspace, reply } = context;
  let count = 0;
  /** The string length, in bytes, needed for all write operations. */
  let requiredBytes = 0;
  operations.begin();
  for (;;) {
    const more = operations.next(context);
    if (more === 'refused') return;
    if (!more) break;
    count++;
    if (operations.action !== 'GET')
      requiredBytes = Math.max(requiredBytes, operations.requiredBytes);
  }
  if (requiredBytes > 0 && readOnly) {
    reply.error(ERRORS.bitfieldReadOnly);
    return;
  }
  keyspace.countsLookUps = requiredBytes === 0;
  const found = findString(context, 1);
  const length = found === 'found' ? keyspace.value.length : 0;
  if (found === 'refused' || !sizeAllowed(context, requiredBytes, length)) return;
  const grew = requiredBytes > length;
  if (grew) {
    keyspace.overwrite(args.bytes, args.start(1), args.end(1), requiredBytes - 1, ZERO, 0, 1);
  }
  reply.array(count);
  operations.begin();
  let changed = false;
  while (operations.next(context) === true) changed = perform(context, grew) || changed;
  if (changed) raise(context, 'setbit');
}

/**
 * Runs the current operation. Returns true if it changed the string; a successful write counts as a change if the
 * string `grew`.
 */
function perform({ args, keyspace, reply }: CommandContext, grew: boolean): boolean {
  const { bytes } = args;
  const { field, action, number, overflow } = operations;
  const type = keyspace.peek(bytes, args.start(1), args.end(1));
  field.load(type === 'string' ? keyspace.value : null);
  const old = field.value;
  if (action === 'GET') {
    reply.integer(old);
    return false;
  }
  const wanted = action === 'SET' ? toSet(number, field) : sumOf(old, number);
  const kept = field.fit(wanted, overflow);
  if (kept === null) {
    reply.null();
    return false;
  }
  reply.integer(action === 'SET' ? old : kept);
  if (kept === old) return grew;
  field.value = kept;
  const { firstByte, length } = field;
  keyspace.overwrite(bytes, args.start(1), args.end(1), firstByte, field.bytes, 0, length);
  return true;
}

/**
 * Converts the value of SET as Redis does. For an unsigned field, a negative number is read as unsigned, so it
 * overflows upward. The same happens for a signed field if the number is 2^63 or more below the field's maximum.
 */
function toSet(number: Int64, { isSigned, bits }: IntegerField): Int64 {
  if (number >= 0 || (isSigned && (bits === 64 || typeof number === 'number'))) return number;
  const wide = BigInt(number);
  if (isSigned && (1n << BigInt(bits - 1)) - 1n - wide <= INT64_MAX) return number;
  return BigInt.asUintN(64, wide);
}

/** Returns the exact sum, which may exceed 64 bits. */
function sumOf(a: Int64, b: Int64): Int64 {
  if (typeof a === 'number' && typeof b === 'number') {
    const sum = a + b;
    if (Number.isSafeInteger(sum)) return sum;
  }
  return BigInt(a) + BigInt(b);
}

/** Returns true if these BITFIELD arguments contain no write operation. */
export function onlyReads(args: Arguments): boolean {
  for (let i = 2; i < args.count;) {
    if (actionAt(args, i) === 'GET') i += 3;
    else if (i + 1 < args.count && args.equalsIgnoreCase(i, 'OVERFLOW')) i += 2;
    else return false;
  }
  return true;
}
