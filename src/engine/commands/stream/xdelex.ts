/** Implements XDELEX, which deletes stream entries with a policy for those that consumer groups refer to. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { DELETED, DELETION_ARGUMENTS, Deletion } from './deletion.ts';
import { findStream } from './replies.ts';

const deletion = new Deletion();

function run(context: CommandContext): void {
  const { reply } = context;
  const found = findStream(context, 1);
  if (found === 'refused' || !deletion.read(context, 2)) return;
  if (found === 'none') {
    deletion.replyNoEntries(context);
    return;
  }
  if (!deletion.check(context, 0)) return;
  let hasDeleted = false;
  reply.array(deletion.idCount);
  for (let i = 0; i < deletion.idCount; i++) {
    deletion.select(context, i);
    const result = deletion.delete(context);
    hasDeleted ||= result === DELETED;
    reply.integer(result);
  }
  if (hasDeleted) raise(context, 'xdel');
}

export const xdelex = streamCommand({
  name: 'xdelex',
  arity: -5,
  since: '8.2.0',
  summary:
    'Deletes stream entries, and keeps, removes or respects the references of consumer groups to them.',
  complexity: 'O(log(N) * G) per ID, N = entries, G = consumer groups',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, ...DELETION_ARGUMENTS],
  run,
});
