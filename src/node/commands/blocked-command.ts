/**
 * Commands that block: one that cannot answer yet hands a {@link BlockedCommand} to its session, which then runs
 * nothing more. The command says what it waits for, and is asked again when that may be there, until it answers.
 * Nothing is polled: without news it is asked at its deadline alone.
 *
 * Whenever it is asked it runs as it did at first: on the same arguments, in a unit, with its user's rights of now.
 */
import { parseLongDouble } from '#node/data/long-double.ts';
import type { KeyType } from '#node/keyspace/keyspace.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { INT64_MAX } from '#node/resp/number.ts';
import { mayHoldKeys } from './memory-limits.ts';
import type { CommandContext } from './spec.ts';

/** That effects are on so many disks. */
export interface Copies {
  /** The batch up to which they are wanted (`SessionPort.lastWrite`). */
  readonly write: number;
  /** 1 if this member must have them on disk, else 0. */
  readonly locals: number;
  /** Other data members that must. */
  readonly replicas: number;
}

/**
 * That one of the keys changes, by whatever. Who has waited longest for a key is asked first, in the unit that changed
 * it: so it sees what that left, and its reply leaves with the same batch or a later one.
 */
export interface KeyChanges {
  /** Arguments `from` up to, not including, `end` name the keys. */
  readonly from: number;
  readonly end: number;
  /** Only a key that holds this after the change is news. */
  readonly type: KeyType;
  /** So is one that was deleted, or holds something else. */
  readonly orLost: boolean;
}

export interface BlockedCommand {
  readonly awaits: Copies | KeyChanges;
  /** Writes the reply (or an error) if it can be given now, and returns true; else writes nothing and returns false. */
  tryAnswer(context: CommandContext): boolean;
  /** The time is over: writes the reply for that. */
  giveUp(context: CommandContext): void;
}

/**
 * Answers now if that can be; else, unless the command runs in EXEC, when it can or `timeoutMs` (0: never) have
 * passed.
 */
export function answerOrBlock(
  context: CommandContext,
  command: BlockedCommand,
  timeoutMs: number,
): void {
  if (command.tryAnswer(context)) return;
  if (!context.session.mayBlock) command.giveUp(context);
  else if (mayHoldKeys(context, context.args.count)) context.session.block(command, timeoutMs);
}

/**
 * The same for a command that waits for keys within the seconds of argument `timeoutAt`; when they are over the reply
 * is a null array, unless `giveUp` writes another.
 */
export function answerWithin(
  context: CommandContext,
  awaits: KeyChanges,
  timeoutAt: number,
  tryAnswer: (context: CommandContext) => boolean,
  giveUp: (context: CommandContext) => void = replyNullArray,
): void {
  const timeoutMs = secondsArgument(context, timeoutAt);
  if (timeoutMs !== undefined) answerOrBlock(context, { awaits, tryAnswer, giveUp }, timeoutMs);
}

function replyNullArray({ reply }: CommandContext): void {
  reply.nullArray();
}

/**
 * Argument `i` as a timeout in whole milliseconds, 0 for none (Redis: getTimeoutFromObjectOrReply). Answers an
 * error and returns undefined when it is none.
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

/** The same for a timeout in seconds, which may have a fraction: of a millisecond begun, all. */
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

/** Redis reads a long double: what is none for a double alone is more than any timeout, or nearly nothing. */
function secondsBeyondDoubles(text: string): number | undefined {
  const value = parseLongDouble(text);
  if (value === undefined) return undefined;
  const size = value.exponent > 0 ? Number.POSITIVE_INFINITY : Number.MIN_VALUE;
  return value.negative ? -size : size;
}
