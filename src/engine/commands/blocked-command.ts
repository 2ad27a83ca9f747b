/**
 * The interface between blocking commands and the session. A command that cannot reply yet passes a
 * {@link BlockedCommand} to its session, which then runs no further commands. The command declares what it waits for: a
 * change of its keys (as BLPOP does) or the replication of writes (as WAIT does). It is retried when that condition may
 * hold, until it replies or times out. There is no polling.
 *
 * A retry has the same arguments as the first attempt. A command that waits for keys is retried in an execution unit,
 * and the user's current permissions are checked again.
 */
import { parseLongDouble } from '#storage/data/long-double.ts';
import type { KeyType } from '#storage/keyspace/keyspace.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { INT64_MAX } from '#protocol/resp/number.ts';
import { mayHoldKeys } from './memory-limits.ts';
import type { CommandContext } from './spec.ts';

/** Waits until effects are stored on a given number of disks. */
export interface DurabilityTarget {
  /** The last batch that must be stored (`SessionPort.lastWrite`). */
  readonly write: number;
  /** 1 if this member must have the effects on disk, otherwise 0. */
  readonly locals: number;
  /** The number of other data members that must have them on disk. */
  readonly replicas: number;
}

/**
 * Waits until one of the keys changes, for any reason. The client that has waited longest for a key is retried first,
 * in the execution unit that changed the key. It therefore sees that unit's result, and its reply is released with the
 * same batch or a later one.
 */
export interface KeyChanges {
  /** The keys are the arguments from `from` (inclusive) to `end` (exclusive). */
  readonly from: number;
  readonly end: number;
  /** A change triggers a retry only if the key has this type afterward. */
  readonly type: KeyType;
  /** If true, deleting the key or changing its type also triggers a retry. */
  readonly wakeOnDelete: boolean;
}

/** Waits for work that the member does between commands, such as a search. The work has its own timeout. */
export interface BackgroundJob {
  /** Called between execution units when the command can reply. */
  onDone: (() => void) | null;
  cancel(): void;
}

export interface BlockedCommand {
  readonly awaits: DurabilityTarget | KeyChanges | BackgroundJob;
  /**
   * Writes the reply or an error and returns true if the command can complete now. Otherwise writes nothing and returns
   * false.
   */
  tryAnswer(context: CommandContext): boolean;
  /** Writes the reply for a timeout. */
  onTimeout(context: CommandContext): void;
}

/**
 * Replies now if possible. Otherwise blocks until the command can reply or `timeoutMs` has elapsed (0 means no
 * timeout). If the session cannot block, as in EXEC, the command times out immediately.
 */
export function answerOrBlock(
  context: CommandContext,
  command: BlockedCommand,
  timeoutMs: number,
): void {
  if (command.tryAnswer(context)) return;
  if (!context.session.mayBlock) command.onTimeout(context);
  else if (mayHoldKeys(context, context.args.count)) context.session.block(command, timeoutMs);
}

/**
 * Like {@link answerOrBlock}, for a command that waits for keys. Argument `timeoutAt` is the timeout in seconds. On
 * timeout the reply is a null array, unless `onTimeout` writes a different one.
 */
export function answerWithin(
  context: CommandContext,
  awaits: KeyChanges,
  timeoutAt: number,
  tryAnswer: (context: CommandContext) => boolean,
  onTimeout: (context: CommandContext) => void = replyNullArray,
): void {
  const timeoutMs = secondsArgument(context, timeoutAt);
  if (timeoutMs !== undefined) answerOrBlock(context, { awaits, tryAnswer, onTimeout }, timeoutMs);
}

function replyNullArray({ reply }: CommandContext): void {
  reply.nullArray();
}

/**
 * Parses argument `i` as a timeout in whole milliseconds, where 0 means no timeout (Redis:
 * getTimeoutFromObjectOrReply). Writes an error and returns undefined if it is invalid.
 */
export function timeoutArgument(
  { reply, node }: CommandContext,
  args: Arguments,
  i: number,
): number | undefined {
  const value = args.integer(i);
  if (value === undefined) {
    reply.error(ERRORS.timeoutNotInteger);
  } else if (value < 0) {
    reply.error(ERRORS.timeoutNegative);
  } else if (
    typeof value === 'bigint' &&
    value > INT64_MAX - BigInt(Math.floor(node.shardTimeMs))
  ) {
    reply.error(ERRORS.timeoutOutOfRange);
  } else {
    return Number(value);
  }
  return undefined;
}

/** Like {@link timeoutArgument}, for a timeout in fractional seconds. Rounds up to whole milliseconds. */
function secondsArgument({ args, reply, node }: CommandContext, i: number): number | undefined {
  const seconds = args.float(i) ?? secondsBeyondDoubles(args.latin1(i));
  if (seconds === undefined) {
    reply.error(ERRORS.timeoutNotFloat);
    return undefined;
  }
  const timeoutMs = Math.ceil(seconds * 1000);
  if (timeoutMs < 0) {
    reply.error(ERRORS.timeoutNegative);
  } else if (timeoutMs > Number(INT64_MAX) - node.shardTimeMs) {
    reply.error(ERRORS.timeoutOutOfRange);
  } else {
    return timeoutMs;
  }
  return undefined;
}

/**
 * Redis parses a long double. A value outside the range of a double is either larger than any timeout or almost zero.
 */
function secondsBeyondDoubles(text: string): number | undefined {
  const value = parseLongDouble(text);
  if (value === undefined) return undefined;
  const size = value.exponent > 0 ? Number.POSITIVE_INFINITY : Number.MIN_VALUE;
  return value.negative ? -size : size;
}
