/** Implements XACK, which removes processed entries from a consumer group's pending list. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { maxPendingChanges } from './consumers.ts';
import { checkIds, parseId } from './id-argument.ts';
import { findGroup, findStream } from './replies.ts';

const id = new StreamId();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  keyspace.countsLookUps = true;
  const found = findStream(context, 1);
  if (found === 'refused') return;
  if (found === 'none' || !findGroup(context, 2)) {
    reply.integer(0);
    return;
  }
  if (!checkIds(context, 3, id)) return;
  // The effects exceed the request only by the repeated name of the group.
  const isSmall = args.length(2) * args.count <= context.session.limits.writeBytes;
  if (!isSmall && args.count - 3 > maxPendingChanges(context, 2)) {
    reply.limitError(ERRORS.tooManyForGroup);
    return;
  }
  const { bytes } = args;
  let acknowledged = 0;
  for (let i = 3; i < args.count; i++) {
    parseId(args, i, id);
    const groups = keyspace.streamGroups;
    if (groups.acknowledge(bytes, args.start(1), args.end(1), id)) acknowledged++;
  }
  reply.integer(acknowledged);
}

export const xack = streamCommand({
  name: 'xack',
  arity: -4,
  since: '5.0.0',
  summary: "Acknowledges entries, which removes them from a consumer group's pending list.",
  complexity: 'O(log(N)) per ID, N = pending entries',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    { name: 'group', type: 'string' },
    { name: 'id', type: 'string', flags: ['multiple'] },
  ],
  run,
});
