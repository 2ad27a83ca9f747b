/**
 * Helpers for consumer group commands: find or create a consumer, and limit how many pending entries one command
 * changes.
 */
import { isAtLeast } from '#base/engine-version.ts';
import {
  MAX_DELIVERY_COUNT,
  RELEASED_OWNER,
  RELEASED_OWNER_BYTES,
} from '#storage/data/stream/delivery.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { equalBytes } from '#base/bytes.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/**
 * Selects the consumer named by argument `nameAt` in the current group of the key in argument `keyAt`, creating it if
 * needed.
 */
export function useConsumer(context: CommandContext, keyAt: number, nameAt: number): void {
  const { args, keyspace } = context;
  const groups = keyspace.streamGroups;
  const { bytes } = args;
  const start = args.start(nameAt);
  const end = args.end(nameAt);
  const [keyStart, keyEnd] = [args.start(keyAt), args.end(keyAt)];
  const { nowMs } = keyspace;
  if (groups.createConsumer(bytes, keyStart, keyEnd, bytes, start, end, nowMs)) {
    raise(context, 'xgroup-createconsumer', keyAt);
  } else {
    groups.sawConsumer(nowMs);
  }
}

/** Writes an error and returns false if argument `nameAt` names the owner of released entries. */
export function mayNameConsumer(
  { args, keyspace, reply }: CommandContext,
  nameAt: number,
): boolean {
  const isReserved = equalBytes(
    RELEASED_OWNER_BYTES,
    0,
    RELEASED_OWNER.length,
    args.bytes,
    args.start(nameAt),
    args.end(nameAt),
  );
  if (!isReserved || keyspace.isReplicating) return true;
  reply.error(ERRORS.reservedConsumer(RELEASED_OWNER));
  return false;
}

/** True if entries that were trimmed before a group read them count as read, and not as lag. */
export function countsTrimmed({ node }: CommandContext): boolean {
  return isAtLeast(node.engine.version, '8.0');
}

/** Returns the delivery count after one more delivery. */
export function incremented(deliveryCount: number): number {
  return Math.min(deliveryCount + 1, MAX_DELIVERY_COUNT);
}

/** Returns true if the current pending entry has been idle for `minIdleMs`. A released entry always has. */
export function isIdleFor({ keyspace }: CommandContext, minIdleMs: number): boolean {
  const groups = keyspace.streamGroups;
  return minIdleMs <= 0 || keyspace.nowMs - groups.deliveredAtMs >= minIdleMs || groups.isReleased;
}

/** Writes the name of the current pending entry's consumer, which is empty for a released entry. */
export function replyOwner({ keyspace, reply }: CommandContext): void {
  const groups = keyspace.streamGroups;
  if (groups.isReleased) reply.bulkLatin1('');
  else reply.bulkRange(groups.ownerName);
}

/** The size of the effect that changes one pending entry, excluding the key, group and consumer names. */
const EFFECT_BYTES = 48;

/**
 * Returns the number of pending entries that one command may claim, redeliver or acknowledge within the limit on its
 * effects.
 * @param groupAt the argument that names the group. The consumer's name follows it.
 */
export function maxPendingChanges(
  { args, keyspace, session }: CommandContext,
  groupAt: number,
): number {
  const nameBytes = args.length(groupAt) + args.length(groupAt + 1);
  return Math.max(
    1,
    Math.floor((session.limits.writeBytes - keyspace.effects.length) / (nameBytes + EFFECT_BYTES)),
  );
}
