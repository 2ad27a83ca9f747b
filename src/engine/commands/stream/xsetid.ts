/** Implements XSETID, which sets a stream's last ID, its count of added entries and its highest deleted ID. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { HIGHEST, StreamId } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { readId } from './id-argument.ts';
import { findStream } from './replies.ts';

const lastId = new StreamId();
const maxDeletedId = new StreamId();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const entriesAdded = readOptions(context);
  if (entriesAdded === undefined) return;
  const found = findStream(context, 1);
  if (found === 'none') reply.error(ERRORS.noSuchKey);
  if (found !== 'found') return;
  const { streams } = keyspace;
  const error = findConflict(context, entriesAdded);
  if (error !== '') {
    reply.error(error);
    return;
  }
  if (maxDeletedId.isLowest) maxDeletedId.copyFrom(streams.maxDeletedId);
  const added = entriesAdded < 0 ? streams.entriesAdded : entriesAdded;
  streams.setIds(args.bytes, args.start(1), args.end(1), lastId, added, maxDeletedId);
  reply.ok();
  raise(context, 'xsetid');
}

/** Parses the IDs and options. Returns ENTRIESADDED, -1 if it is absent, or undefined after writing an error. */
function readOptions(context: CommandContext): number | undefined {
  const { args, reply } = context;
  maxDeletedId.setLowest();
  let entriesAdded = -1;
  if (!readId(context, 2, lastId)) return undefined;
  for (let i = 3; i < args.count; i += 2) {
    const hasMore = i + 1 < args.count;
    if (hasMore && args.equalsIgnoreCase(i, 'ENTRIESADDED')) {
      const count = args.clampedInteger(i + 1);
      if (count === undefined || count < 0) {
        reply.error(count === undefined ? ERRORS.notInteger : ERRORS.entriesAddedNegative);
        return undefined;
      }
      entriesAdded = count;
    } else if (hasMore && args.equalsIgnoreCase(i, 'MAXDELETEDID')) {
      if (!readId(context, i + 1, maxDeletedId)) return undefined;
      if (lastId.compare(maxDeletedId) < 0) {
        reply.error(ERRORS.lastIdBelowGivenDeleted);
        return undefined;
      }
    } else {
      reply.error(ERRORS.syntax);
      return undefined;
    }
  }
  return entriesAdded;
}

/** Returns the error if the new values contradict the current stream, or '' if they do not. */
function findConflict({ keyspace }: CommandContext, entriesAdded: number): string {
  const { streams } = keyspace;
  if (lastId.compare(streams.maxDeletedId) < 0) return ERRORS.lastIdBelowDeleted;
  if (streams.length === 0) return '';
  if (streams.seekBack(HIGHEST) && lastId.compare(streams.id) < 0) return ERRORS.lastIdBelowEntries;
  return entriesAdded >= 0 && entriesAdded < streams.length ? ERRORS.entriesAddedBelowLength : '';
}

export const xsetid = streamCommand({
  name: 'xsetid',
  arity: -3,
  since: '5.0.0',
  summary: 'Sets the last ID and counters of a stream, for tools that copy streams.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    { name: 'last-id', type: 'string' },
    {
      name: 'entries-added',
      since: '7.0.0',
      type: 'integer',
      token: 'ENTRIESADDED',
      flags: ['optional'],
    },
    {
      name: 'max-deleted-id',
      since: '7.0.0',
      type: 'string',
      token: 'MAXDELETEDID',
      flags: ['optional'],
    },
  ],
  run,
});
