/**
 * Implements CLUSTER SLOTS, SHARDS, NODES and REPLICAS, which report the members that serve each slot. The addresses
 * depend on the listener that the client connected to.
 */
import { clusterCommand } from '#engine/commands/define.ts';
import type { ClusterMember } from '#engine/commands/node-port.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { describeMember, findMember } from './shards.ts';

/** Writes one node of CLUSTER SLOTS. The host name is the preferred endpoint; the IP address is in the metadata map. */
function writeSlotsMember(reply: ReplyWriter, member: ClusterMember): void {
  reply.array(4);
  reply.bulkText(member.host);
  reply.integer(member.port);
  reply.bulkText(member.nodeId);
  if (member.ip === '' || member.ip === member.host) {
    reply.map(0);
    return;
  }
  reply.map(1);
  reply.bulkText('ip');
  reply.bulkText(member.ip);
}

export const clusterSlots = clusterCommand({
  name: 'slots',
  arity: 2,
  since: '3.0.0',
  deprecated: { since: '7.0.0', replacedBy: '`CLUSTER SHARDS`' },
  summary: 'Lists the slot ranges and the members that serve each range.',
  complexity: 'O(N), N = members',
  flags: ['loading', 'stale'],
  tips: ['nondeterministic_output'],
  run: ({ reply, session, node }) => {
    const from = reply.beginArray();
    let count = 0;
    for (const { slots, members } of node.clusterShards(session.listener)) {
      const online = members.filter((member) => member.online || member.role === 'master');
      if (online.length === 0 || online[0].role !== 'master') continue; // The shard has no known primary.
      for (const [first, last] of slots) {
        reply.array(2 + online.length);
        reply.integer(first);
        reply.integer(last);
        for (const member of online) writeSlotsMember(reply, member);
        count++;
      }
    }
    reply.endArray(from, count);
  },
});

function writeShardsMember(reply: ReplyWriter, member: ClusterMember): void {
  const named = member.host !== member.ip;
  reply.map(named ? 8 : 7);
  reply.bulkText('id');
  reply.bulkText(member.nodeId);
  reply.bulkText(member.tls ? 'tls-port' : 'port');
  reply.integer(member.port);
  reply.bulkText('ip');
  reply.bulkText(member.ip);
  reply.bulkText('endpoint');
  reply.bulkText(member.host);
  if (named) {
    reply.bulkText('hostname');
    reply.bulkText(member.host);
  }
  reply.bulkText('role');
  reply.bulkText(member.role);
  reply.bulkText('replication-offset');
  reply.integer(member.replicationOffset);
  reply.bulkText('health');
  reply.bulkText(member.online ? 'online' : 'fail');
}

export const clusterShards = clusterCommand({
  name: 'shards',
  arity: 2,
  since: '7.0.0',
  summary: 'Lists the shards with their slots and members.',
  complexity: 'O(N), N = members',
  flags: ['loading', 'stale'],
  tips: ['nondeterministic_output'],
  run: ({ reply, session, node }) => {
    const shards = node.clusterShards(session.listener);
    reply.array(shards.length);
    for (const { slots, members } of shards) {
      reply.map(2);
      reply.bulkText('slots');
      reply.array(slots.length * 2);
      for (const [first, last] of slots) {
        reply.integer(first);
        reply.integer(last);
      }
      reply.bulkText('nodes');
      reply.array(members.length);
      for (const member of members) writeShardsMember(reply, member);
    }
  },
});

export const clusterNodes = clusterCommand({
  name: 'nodes',
  arity: 2,
  since: '3.0.0',
  summary: 'Returns one line of text that describes each member of the cluster.',
  complexity: 'O(N), N = members',
  flags: ['stale'],
  tips: ['nondeterministic_output'],
  run: ({ reply, session, node }) => {
    let out = '';
    for (const shard of node.clusterShards(session.listener)) {
      for (const member of shard.members) out += `${describeMember({ shard, member }, node)}\n`;
    }
    reply.verbatim('txt', out);
  },
});

function replicas({ args, reply, session, node }: CommandContext): void {
  const found = findMember(node.clusterShards(session.listener), args.text(2));
  if (found === null) {
    reply.error(ERRORS.unknownNode(args.text(2)));
    return;
  }
  if (found.member.role !== 'master') {
    reply.error(ERRORS.nodeIsNoMaster);
    return;
  }
  const { shard } = found;
  const others = shard.members.filter((member) => member.role === 'replica');
  reply.array(others.length);
  for (const member of others) reply.bulkText(describeMember({ shard, member }, node));
}

/** CLUSTER REPLICAS and its old name SLAVES. */
export const clusterReplicas: readonly CommandSpec[] = ['replicas', 'slaves'].map((name) =>
  clusterCommand({
    name,
    arity: 3,
    ...(name === 'replicas'
      ? { since: '5.0.0' }
      : { since: '3.0.0', deprecated: { since: '5.0.0', replacedBy: '`CLUSTER REPLICAS`' } }),
    summary: 'Returns the CLUSTER NODES lines for the replicas of a primary.',
    complexity: 'O(N), N = replicas',
    flags: ['admin', 'stale'],
    categories: ['admin', 'dangerous'],
    tips: ['nondeterministic_output'],
    arguments: [{ name: 'node-id', type: 'string' }],
    run: replicas,
  }),
);
