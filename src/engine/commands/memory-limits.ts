/**
 * The limits that keep one command within the member's memory budget (`#protocol/config/budget.ts`).
 *
 * The general check before a command runs (`#node/session/admission`) detects only that `maxmemory` is already
 * reached. That is enough for most commands, because the size of their request bounds what they add. A command that can
 * create much more data than its request contains must call the checks in this file before it changes anything.
 */
import { MAX_SERIES_COUNT } from '#storage/keyspace/effects/effects.ts';
import { maxHeldBytes } from '#storage/keyspace/memory/memory-use.ts';
import { ERRORS, MEMORY_ERRORS } from '#protocol/resp/errors.ts';
import type { CommandContext } from './spec.ts';
import type { KeyspacePort } from './keyspace-port.ts';

/** The maximum sizes, all in bytes. */
export interface CommandLimits {
  /** One argument or string. */
  readonly bulkBytes: number;
  /** The name of a key that is created or grows. */
  readonly keyBytes: number;
  /** One request, the queue of one transaction, or the keys that one connection watches. */
  readonly queryBufferBytes: number;
  /** One reply, or the intermediate result of one command. */
  readonly replyBytes: number;
  /** The effects of the open batch, which include all effects of the running execution unit. */
  readonly writeBytes: number;
  /** The amount by which one execution unit may exceed `maxmemory`. */
  readonly overshootBytes: number;
}

/** JavaScript heap used for each key that a connection watches or waits for, and for similar per-argument objects. */
export const HEAP_BYTES_PER_KEY = 384;
/** Arena memory of one collection element besides its content; a sorted set needs the most. */
const ELEMENT_BYTES = 48;
/** Size of one element's effect besides the key and the content. */
const EFFECT_BYTES = 12;
/** Admission's check of `maxmemory` is enough for a command that adds less than this. */
const SMALL_BYTES = 64 * 1024;

/** The copies of a log record or an intermediate result that exist while buffers grow and entries are sent. */
const COPIES = 3;
export const MAX_BUFFER_BYTES = 1 << 30;

/**
 * Raises the limit on a log record or an intermediate result by a share of the `maxmemory` that keys are not using.
 * @param growthBytes the memory that the command's keys will take.
 */
export function withUnusedMemory(
  limitBytes: number,
  { unusedBytes }: Pick<KeyspacePort, 'unusedBytes'>,
  growthBytes = 0,
): number {
  const shareBytes = Math.floor(Math.max(0, unusedBytes - growthBytes) / COPIES);
  return Math.min(MAX_BUFFER_BYTES, limitBytes + shareBytes);
}

type Context = Pick<CommandContext, 'keyspace' | 'node' | 'reply' | 'session'>;

/**
 * The error for a write that adds `growthBytes` to the keyspace and `effectBytes` to the log; null if it fits.
 * @param addedBytes the part of `growthBytes` that is already in the arena.
 */
export function writeRefusal(
  context: Context,
  growthBytes: number,
  effectBytes: number,
  addedBytes = 0,
): string | null {
  const error = sizeError(context, growthBytes, effectBytes, addedBytes);
  if (error !== null) context.reply.exceededLimit = 'budget';
  return error;
}

function sizeError(
  { keyspace, node, session }: Context,
  growthBytes: number,
  effectBytes: number,
  addedBytes: number,
): string | null {
  const { writeBytes, overshootBytes } = session.limits;
  const recordBytes = keyspace.effects.length + effectBytes;
  if (recordBytes > writeBytes) {
    const limitBytes = withUnusedMemory(writeBytes, keyspace, growthBytes - addedBytes);
    if (recordBytes > limitBytes) return MEMORY_ERRORS.write(limitBytes);
  }
  const { maxmemoryBytes, residentLimitBytes } = node.settings;
  if (growthBytes < SMALL_BYTES || maxmemoryBytes === 0) return null;
  const excessBytes = growthBytes - addedBytes - overshootBytes;
  if (keyspace.memoryBytes + excessBytes > maxmemoryBytes)
    return MEMORY_ERRORS.growth(growthBytes, maxmemoryBytes);
  const fits =
    keyspace.hotBytes + excessBytes <= residentLimitBytes &&
    !holdsTooMuch(keyspace, residentLimitBytes, excessBytes);
  return fits ? null : MEMORY_ERRORS.growth(growthBytes, residentLimitBytes);
}

/**
 * Returns the error for a write in a transaction or script whose earlier writes have used up the budget, or null if the
 * write may run. A transaction that only stores its own arguments never reaches this limit, because its queue has a
 * lower one.
 */
export function unitRefusal(context: Context, takesMemory: boolean): string | null {
  const { keyspace, node, session } = context;
  const { residentLimitBytes } = node.settings;
  const isFull =
    takesMemory &&
    residentLimitBytes > 0 &&
    holdsTooMuch(keyspace, residentLimitBytes, -session.limits.overshootBytes);
  return isFull ? ERRORS.outOfMemory : writeRefusal(context, 0, 0);
}

/** Deleted and replaced values count here, because they are not freed until their execution unit is committed. */
function holdsTooMuch(keyspace: KeyspacePort, limitBytes: number, moreBytes: number): boolean {
  return keyspace.heldBytes + moreBytes > maxHeldBytes(limitBytes);
}

/** Like {@link writeRefusal}, but writes the error and returns false. */
export function mayWrite(context: CommandContext, growthBytes: number, effectBytes = 0): boolean {
  const error = writeRefusal(context, growthBytes, effectBytes);
  if (error !== null) context.reply.error(error);
  return error === null;
}

/**
 * The check for commands that Redis allows above `maxmemory` although they use memory, such as RENAME and XREADGROUP.
 * They may run until the overshoot is used up. After that, writes an error and returns false.
 */
export function mayGrow(context: CommandContext): boolean {
  if (remainingGrowthBytes(context) > 0) return true;
  context.reply.limitError(ERRORS.outOfMemory);
  return false;
}

/** Returns the number of bytes that such a command may still add. */
export function remainingGrowthBytes({ keyspace, node, session }: Context): number {
  const { maxmemoryBytes, residentLimitBytes } = node.settings;
  if (maxmemoryBytes === 0) return Number.POSITIVE_INFINITY;
  const freeBytes = Math.min(
    maxmemoryBytes - keyspace.memoryBytes,
    residentLimitBytes - keyspace.hotBytes,
  );
  return freeBytes + session.limits.overshootBytes;
}

/**
 * Returns true if the reply is too large to send, in which case the command must not remove or deliver the elements in
 * it. Nobody reads the reply of a replicated command.
 */
export function replyIsLost({ keyspace, reply }: CommandContext): boolean {
  return reply.overflowed && !keyspace.isReplicating;
}

/** Size of the effects on `count` elements with `bytes` of content, in the key in argument `keyAt`. */
export function effectBytesOf(
  { args, keyspace }: Pick<CommandContext, 'args' | 'keyspace'>,
  keyAt: number,
  count: number,
  bytes: number,
): number {
  const keys = keyspace.hasCompactEffects ? 1 + Math.ceil((count - 1) / MAX_SERIES_COUNT) : count;
  return bytes + count * EFFECT_BYTES + keys * args.length(keyAt);
}

/**
 * Checks that a collection of `count` elements with `bytes` of content may be stored in the key in argument `keyAt`.
 */
export function mayStore(
  context: CommandContext,
  keyAt: number,
  count: number,
  bytes: number,
): boolean {
  const effectBytes = effectBytesOf(context, keyAt, count, bytes);
  return mayWrite(context, bytes + count * ELEMENT_BYTES, effectBytes);
}

/**
 * Checks that the command may create an object for each of `count` arguments. Writes an error and returns false
 * otherwise.
 * @param heldBytes the memory that the connection already uses for such objects.
 */
export function mayHoldKeys(
  { args, reply, session }: CommandContext,
  count: number,
  heldBytes = 0,
): boolean {
  const { queryBufferBytes } = session.limits;
  if (heldBytes + count * HEAP_BYTES_PER_KEY + args.totalBytes <= queryBufferBytes) return true;
  reply.limitError(MEMORY_ERRORS.keys(queryBufferBytes));
  return false;
}
