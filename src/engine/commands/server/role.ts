/**
 * Implements ROLE, which reports whether this member is a primary or a replica. Replication offsets are indexes in the
 * transaction log.
 */
import { serverCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ node, reply, session }: CommandContext): void {
  const { role, offset, primary, replicas } = node.replication(session.listener);
  if (role === 'replica') {
    reply.array(5);
    reply.bulkText('slave');
    reply.bulkText(primary?.host ?? '');
    reply.integer(primary?.port ?? 0);
    reply.bulkText(primary?.up === true ? 'connected' : 'connect');
    reply.integer(offset);
    return;
  }
  reply.array(3);
  reply.bulkText('master');
  reply.integer(offset);
  reply.array(replicas.length);
  for (const replica of replicas) {
    reply.array(3);
    reply.bulkText(replica.host);
    reply.bulkText(String(replica.port));
    reply.bulkText(String(replica.offset));
  }
}

export const role = serverCommand({
  name: 'role',
  arity: 1,
  since: '2.8.12',
  summary: "Returns this member's role and replication offset, with its replicas or its primary.",
  complexity: 'O(1)',
  flags: ['noscript', 'loading', 'stale', 'fast'],
  categories: ['admin', 'dangerous'],
  run,
});
