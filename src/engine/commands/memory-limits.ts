/**
 * Estimates the memory that a command needs, and writes the error if the memory gate refuses it.
 *
 * The general check before a command runs (`#node/session/admission`) detects only that `maxmemory` is already
 * reached. That is enough for most commands, because the size of their request bounds what they add. A command that can
 * create much more data than its request contains must call the checks in this file before it changes anything.
 */
import { MAX_SERIES_COUNT } from '#storage/keyspace/effects/effects.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import type { CommandContext } from './spec.ts';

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

type Context = Pick<CommandContext, 'node' | 'reply'>;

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
  const error = context.node.memory.writeError(growthBytes, effectBytes, addedBytes);
  if (error !== null) context.reply.exceededLimit = 'budget';
  return error;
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
  if (context.node.memory.remainingGrowthBytes > 0) return true;
  context.reply.limitError(context.node.memory.shortageError);
  return false;
}

/**
 * Returns true if the reply is too large to send, in which case the command must not remove or deliver the elements in
 * it. Nobody reads the reply of a replicated command.
 */
export function replyIsLost({ keyspace, reply }: CommandContext): boolean {
  return reply.overflowed && !keyspace.isReplicating;
}

/** Checks that the command may store and return elements of this size. Writes an error and returns false otherwise. */
export function mayMove({ keyspace, node, reply }: CommandContext, bytes: number): boolean {
  const limitBytes = node.memory.affordableMoveBytes;
  if (bytes <= limitBytes || keyspace.isReplicating) return true;
  reply.limitError(MEMORY_ERRORS.reply(limitBytes));
  return false;
}

/** Size of the effects on `count` elements with `bytes` of content, in the key in argument `keyAt`. */
export function effectBytesOf(
  { args }: Pick<CommandContext, 'args'>,
  keyAt: number,
  count: number,
  bytes: number,
): number {
  const keys = 1 + Math.ceil((count - 1) / MAX_SERIES_COUNT);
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
