/** Helpers for stream commands that look up a stream or consumer group and write entries to the reply. */
import type { CommandContext } from '#engine/commands/spec.ts';
import type { StreamId } from '#storage/data/stream/id.ts';
import { CAPTURE_ERRORS } from '#protocol/resp/capture-errors.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { replyId } from './id-argument.ts';

/** Looks up the stream named by argument `keyAt`. Writes an error and returns 'refused' if the key has another type. */
export function findStream(context: CommandContext, keyAt: number): 'found' | 'none' | 'refused' {
  const { args, keyspace } = context;
  const type = keyspace.find(args.bytes, args.start(keyAt), args.end(keyAt));
  if (type === 'stream') return 'found';
  if (type === 'none') return 'none';
  context.reply.error(ERRORS.wrongType);
  return 'refused';
}

/**
 * Writes an error and returns true if the stream just found belongs to a change capture, which has trimmed the entry
 * that follows `after`. The lowest ID stands for the oldest remaining entry.
 */
export function isTrimmed(context: CommandContext, keyAt: number, after: StreamId): boolean {
  if (!isCaptureStream(context, keyAt)) return false;
  if (after.isLowest || after.compare(context.keyspace.streams.maxDeletedId) >= 0) return false;
  context.reply.error(CAPTURE_ERRORS.trimmed);
  return true;
}

/** Writes an error and returns true if the current group would skip events of a change capture by moving to `id`. */
export function skipsEvents(context: CommandContext, keyAt: number, id: StreamId): boolean {
  const { keyspace, reply } = context;
  if (keyspace.isReplicating || !isCaptureStream(context, keyAt)) return false;
  if (id.compare(keyspace.streamGroups.lastDeliveredId) <= 0) return false;
  reply.error(CAPTURE_ERRORS.skippedEvents);
  return true;
}

export function isCaptureStream({ given, keyspace }: CommandContext, keyAt: number): boolean {
  const { isInUse, reserved } = keyspace.captures;
  return isInUse && reserved.find(given.bytes, given.start(keyAt), given.end(keyAt)) !== null;
}

/** Finds the group named by argument `groupAt` in the most recently found stream. */
export function findGroup({ args, keyspace }: CommandContext, groupAt: number): boolean {
  return keyspace.streamGroups.find(args.bytes, args.start(groupAt), args.end(groupAt));
}

/**
 * Finds the group in argument 2 of the stream in argument 1. Writes an error and returns false if it does not exist.
 */
export function findGroupOfKey(context: CommandContext): boolean {
  const found = findStream(context, 1);
  if (found === 'refused') return false;
  if (found === 'found' && findGroup(context, 2)) return true;
  const { given, reply } = context;
  reply.error(ERRORS.noKeyOrGroup(given.text(1), given.text(2)));
  return false;
}

/** Writes the current entry: its ID, then its alternating fields and values. */
export function replyEntry({ keyspace, reply }: CommandContext): void {
  const { streams } = keyspace;
  reply.array(2);
  replyId(reply, streams.id);
  reply.array(streams.fieldCount * 2);
  while (streams.nextField()) {
    reply.bulkRange(streams.field);
    reply.bulkRange(streams.value);
  }
}

/** Writes up to `maxEntries` entries from `from` to `to`, both inclusive. */
export function replyEntries(
  context: CommandContext,
  from: StreamId,
  to: StreamId,
  maxEntries: number,
): void {
  if (maxEntries > 0 && context.keyspace.streams.seek(from)) replyFromHere(context, to, maxEntries);
  else context.reply.array(0);
}

/** Writes up to `maxEntries` entries (at least 1) from the current entry to `to`, and returns their number. */
export function replyFromHere(context: CommandContext, to: StreamId, maxEntries: number): number {
  const { keyspace, reply } = context;
  const { streams } = keyspace;
  const at = reply.beginArray();
  let count = 0;
  while (streams.id.compare(to) <= 0) {
    replyEntry(context);
    if (++count >= maxEntries || !streams.next()) break;
  }
  reply.endArray(at, count);
  return count;
}
