/** Helpers for hash commands that look up a hash and read or set its fields. */
import { mayWrite } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { sizeOfFound } from '#engine/commands/value-size.ts';
import { FIELD_PREFIX_BYTES } from '#storage/keyspace/record.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** Looks up the hash named by argument 1. Writes an error and returns 'refused' if the key has another type. */
export function findHash(context: CommandContext): 'found' | 'none' | 'refused' {
  const { args, keyspace } = context;
  const type = keyspace.find(args.bytes, args.start(1), args.end(1));
  if (type === 'hash') return 'found';
  if (type === 'none') return 'none';
  context.reply.error(ERRORS.wrongType);
  return 'refused';
}

/** Finds the field named by argument `i` in the most recently found hash. */
export function findField({ args, keyspace }: CommandContext, i: number): boolean {
  return keyspace.hashes.find(args.bytes, args.start(i), args.end(i));
}

/** Writes the name of the current field as a bulk string. */
export function replyField({ keyspace, reply }: CommandContext): void {
  reply.bulkRange(keyspace.hashes.field);
}

/** Writes the value of the current field as a bulk string. */
export function replyFieldValue({ keyspace, reply }: CommandContext): void {
  reply.bulkRange(keyspace.hashes.value);
}

/**
 * Sets the field in argument `fieldAt` to argument `valueAt`, in the key in argument 1. Returns true if the field is
 * new.
 */
export function setField(
  { args, keyspace }: CommandContext,
  fieldAt: number,
  valueAt: number,
): boolean {
  const { bytes } = args;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  const fieldStart = args.start(fieldAt);
  const fieldEnd = args.end(fieldAt);
  const valueStart = args.start(valueAt);
  const valueEnd = args.end(valueAt);
  return keyspace.hashes.set(
    bytes,
    keyStart,
    keyEnd,
    bytes,
    fieldStart,
    fieldEnd,
    bytes,
    valueStart,
    valueEnd,
  );
}

/**
 * Sets the field in argument `fieldAt` to value[start, end), in the key in argument 1. An `expiresAtMs` of 0 means no
 * expiry.
 */
export function setFieldTo(
  { args, keyspace }: CommandContext,
  fieldAt: number,
  value: Uint8Array,
  start: number,
  end: number,
  expiresAtMs: number,
): void {
  const { bytes } = args;
  const key = args.start(1);
  const keyEnd = args.end(1);
  const field = args.start(fieldAt);
  const fieldEnd = args.end(fieldAt);
  const { hashes } = keyspace;
  if (expiresAtMs === 0) {
    hashes.set(bytes, key, keyEnd, bytes, field, fieldEnd, value, start, end);
  } else {
    hashes.setUntil(bytes, key, keyEnd, bytes, field, fieldEnd, expiresAtMs, value, start, end);
  }
}

/**
 * Checks that there is enough memory to give a field of the hash in argument 1 an expiry, because the first expiry
 * copies the whole hash. Writes an error and returns false otherwise.
 */
export function mayExpireFields(context: CommandContext): boolean {
  const { args, keyspace } = context;
  const type = keyspace.peek(args.bytes, args.start(1), args.end(1));
  if (type !== 'hash' || keyspace.hashes.fieldsExpire) return true;
  return mayWrite(context, keyspace.hashes.size * FIELD_PREFIX_BYTES + sizeOfFound(keyspace));
}
