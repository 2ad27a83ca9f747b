/** Entries of streams as replies show them, and the errors about keys and groups that are not there. */
import type { StreamId } from '#node/data/stream/id.ts';
import type { CommandContext } from '#node/commands/spec.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { replyId } from './id-argument.ts';

/** Goes to the stream that argument `keyAt` names. 'refused': it is of another type, and the error has been written. */
export function findStream(context: CommandContext, keyAt: number): 'found' | 'none' | 'refused' {
  const { args, keyspace } = context;
  const type = keyspace.find(args.bytes, args.start(keyAt), args.end(keyAt));
  if (type === 'stream') return 'found';
  if (type === 'none') return 'none';
  context.reply.error(ERRORS.wrongType);
  return 'refused';
}

/** Goes to the group that argument `groupAt` names, in the stream found last. */
export function findGroup({ args, keyspace }: CommandContext, groupAt: number): boolean {
  return keyspace.streamGroups.find(args.bytes, args.start(groupAt), args.end(groupAt));
}

/** Goes to the group of argument 2 in the stream of argument 1; false, with the error written, when there is none. */
export function findGroupOfKey(context: CommandContext): boolean {
  const found = findStream(context, 1);
  if (found === 'refused') return false;
  if (found === 'found' && findGroup(context, 2)) return true;
  const { given, reply } = context;
  reply.error(ERRORS.noKeyOrGroup(given.text(1), given.text(2)));
  return false;
}

/** The entry gone to: its id, and its fields and values in turn. */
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

/** Up to `most` entries from `from` to `to`, both inclusive. */
export function replyEntries(
  context: CommandContext,
  from: StreamId,
  to: StreamId,
  most: number,
): void {
  if (most > 0 && context.keyspace.streams.seek(from)) replyFromHere(context, to, most);
  else context.reply.array(0);
}

/** The same from the entry gone to on, and `most` is at least 1; returns how many there are. */
export function replyFromHere(context: CommandContext, to: StreamId, most: number): number {
  const { keyspace, reply } = context;
  const { streams } = keyspace;
  const at = reply.beginArray();
  let count = 0;
  while (streams.id.compare(to) <= 0) {
    replyEntry(context);
    if (++count >= most || !streams.next()) break;
  }
  reply.endArray(at, count);
  return count;
}
