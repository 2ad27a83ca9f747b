/** Implements XACKDEL, which acknowledges the pending entries of a consumer group and deletes them from the stream. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { DELETED, DELETION_ARGUMENTS, Deletion, NO_ENTRY } from './deletion.ts';
import { findGroup, findStream } from './replies.ts';

const deletion = new Deletion();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  keyspace.countsLookUps = true;
  const found = findStream(context, 1);
  if (found === 'refused' || !deletion.read(context, 3)) return;
  if (found === 'none' || !findGroup(context, 2)) {
    deletion.replyNoEntries(context);
    return;
  }
  if (!deletion.check(context, args.length(2))) return;
  let hasDeleted = false;
  reply.array(deletion.idCount);
  for (let i = 0; i < deletion.idCount; i++) {
    deletion.select(context, i);
    findGroup(context, 2);
    if (!keyspace.streamGroups.acknowledge(args.bytes, args.start(1), args.end(1), deletion.id)) {
      reply.integer(NO_ENTRY);
      continue;
    }
    const result = deletion.delete(context);
    hasDeleted ||= result === DELETED;
    // As in Redis, an entry that was pending counts as deleted even if it had been deleted before.
    reply.integer(result === NO_ENTRY ? DELETED : result);
  }
  if (hasDeleted) raise(context, 'xdel');
}

export const xackdel = streamCommand({
  name: 'xackdel',
  arity: -6,
  since: '8.2.0',
  summary: 'Acknowledges pending entries of a consumer group and deletes them from the stream.',
  complexity: 'O(log(N) * G) per ID, N = entries, G = consumer groups',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update', 'delete'])],
  arguments: [KEY, { name: 'group', type: 'string' }, ...DELETION_ARGUMENTS],
  run,
});
