/** Implements XDEL, which deletes stream entries by ID. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { checkIds, parseId } from './id-argument.ts';
import { findStream } from './replies.ts';

const id = new StreamId();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findStream(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  if (!checkIds(context, 2, id)) return;
  const { bytes } = args;
  let deleted = 0;
  for (let i = 2; i < args.count; i++) {
    parseId(args, i, id);
    if (keyspace.streams.delete(bytes, args.start(1), args.end(1), id)) deleted++;
  }
  if (deleted > 0) raise(context, 'xdel');
  reply.integer(deleted);
}

export const xdel = streamCommand({
  name: 'xdel',
  arity: -3,
  since: '5.0.0',
  summary: 'Deletes the stream entries with the given IDs.',
  complexity: 'O(log(N)) per ID, N = blocks of the stream',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'id', type: 'string', flags: ['multiple'] }],
  run,
});
