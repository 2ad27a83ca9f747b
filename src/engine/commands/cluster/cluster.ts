/**
 * Implements the CLUSTER container command and its simple subcommands. Subcommands that change the cluster (MEET,
 * FAILOVER, ADDSLOTS, RESET and so on) do not exist, because the operator and the shards' logs control the topology.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import { clusterCommand, defineCommand } from '#engine/commands/define.ts';
import { helpOf, withSubcommands } from '#engine/commands/help.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { clusterCountKeysInSlot, clusterGetKeysInSlot, clusterKeySlot } from './cluster-slot.ts';
import { clusterSlotStats } from './cluster-slot-stats.ts';
import { clusterNodes, clusterReplicas, clusterShards, clusterSlots } from './cluster-topology.ts';
import { findMember, memberCount, primaryOf, slotCount } from './shards.ts';

function info({ reply, session, node }: CommandContext): void {
  const shards = node.clusterShards(session.listener);
  let assigned = 0;
  let failed = 0;
  let size = 0;
  for (const shard of shards) {
    const slots = slotCount(shard);
    assigned += slots;
    if (!shard.hasPrimary || primaryOf(shard)?.online !== true) failed += slots;
    if (slots > 0) size++;
  }
  const own = findMember(shards, node.nodeId);
  const lines = [
    `cluster_state:${node.clusterState}`,
    `cluster_slots_assigned:${Math.min(assigned, SLOT_COUNT)}`,
    `cluster_slots_ok:${assigned - failed}`,
    'cluster_slots_pfail:0',
    `cluster_slots_fail:${failed}`,
    `cluster_known_nodes:${memberCount(shards)}`,
    `cluster_size:${size}`,
    `cluster_current_epoch:${node.currentEpoch}`,
    `cluster_my_epoch:${own?.shard.epoch ?? 0}`,
    'cluster_stats_messages_sent:0',
    'cluster_stats_messages_received:0',
    'total_cluster_links_buffer_limit_exceeded:0',
  ];
  reply.verbatim('txt', `${lines.join('\r\n')}\r\n`);
}

const clusterInfo = clusterCommand({
  name: 'info',
  arity: 2,
  since: '3.0.0',
  summary: 'Reports whether all slots are served, and the number of shards and members.',
  complexity: 'O(1)',
  flags: ['stale'],
  tips: ['nondeterministic_output'],
  run: info,
});

const clusterMyId = clusterCommand({
  name: 'myid',
  arity: 2,
  since: '3.0.0',
  summary: 'Returns the node ID of this member.',
  complexity: 'O(1)',
  flags: ['stale'],
  run: ({ reply, node }) => reply.bulkText(node.nodeId),
});

const clusterMyShardId = clusterCommand({
  name: 'myshardid',
  arity: 2,
  since: '7.2.0',
  summary: "Returns the ID of this member's shard.",
  complexity: 'O(1)',
  flags: ['stale'],
  tips: ['nondeterministic_output'],
  run: ({ reply, session, node }) => {
    const own = findMember(node.clusterShards(session.listener), node.nodeId);
    reply.bulkText(own?.shard.shardId ?? node.nodeId);
  },
});

const clusterCountFailureReports = clusterCommand({
  name: 'count-failure-reports',
  arity: 3,
  since: '3.0.0',
  summary: 'Returns 0, because members do not send failure reports about each other.',
  complexity: 'O(1)',
  flags: ['admin', 'stale'],
  categories: ['admin', 'dangerous'],
  tips: ['nondeterministic_output'],
  arguments: [{ name: 'node-id', type: 'string' }],
  run: ({ args, reply, session, node }) => {
    const id = args.text(2);
    if (findMember(node.clusterShards(session.listener), id) === null) {
      reply.error(ERRORS.unknownNode(id));
    } else {
      reply.integer(0);
    }
  },
});

const clusterLinks = clusterCommand({
  name: 'links',
  arity: 2,
  since: '7.0.0',
  summary: 'Returns an empty list, because Holdfast has no cluster bus.',
  complexity: 'O(1)',
  flags: ['stale'],
  tips: ['nondeterministic_output'],
  run: ({ reply }) => reply.array(0), // Holdfast has no cluster bus.
});

const help = helpOf({
  container: 'cluster',
  group: 'cluster',
  since: '5.0.0',
  categories: [],
  lines: [
    'COUNTKEYSINSLOT <slot>',
    '    Count the keys that this member has in a slot.',
    'GETKEYSINSLOT <slot> <count>',
    '    Return up to <count> keys from a slot.',
    'INFO',
    '    Report whether all slots are served, and the number of shards and members.',
    'KEYSLOT <key>',
    '    Return the slot of a key.',
    'MYID',
    '    Return the node ID of this member.',
    'MYSHARDID',
    "    Return the ID of this member's shard.",
    'NODES',
    '    Return one line for each member:',
    '    <id> <ip:port@bus-port[,hostname]> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...',
    'REPLICAS <node-id>',
    '    Return the NODES lines for the replicas of a primary.',
    'SLOTS',
    '    List slot ranges: first slot, last slot, then address, port and ID of the primary and each replica.',
    'SHARDS',
    '    List the shards with their slots and members.',
    'LINKS',
    '    Return an empty list, because there is no cluster bus.',
  ],
});

/** Wraps a subcommand so that it returns an error in standalone mode. */
function inClusterMode(spec: CommandSpec): CommandSpec {
  const { run } = spec;
  return defineCommand({
    ...spec,
    run: (context) => {
      if (context.node.clusterMode) run?.(context);
      else context.reply.error(ERRORS.noClusterMode);
    },
  });
}

export const cluster = clusterCommand({
  name: 'cluster',
  arity: -2,
  since: '3.0.0',
  summary: 'Groups the subcommands that describe shards, members and slots.',
  complexity: 'varies by subcommand',
  flags: [],
  subcommands: [
    clusterSlots,
    clusterShards,
    clusterNodes,
    ...clusterReplicas,
    clusterInfo,
    clusterKeySlot,
    clusterCountKeysInSlot,
    clusterGetKeysInSlot,
    clusterMyId,
    clusterMyShardId,
    clusterCountFailureReports,
    clusterLinks,
    help,
  ].map(inClusterMode),
});

/** The variant with the subcommand that came after Redis 7.2. */
export const laterCluster = withSubcommands(
  cluster,
  [inClusterMode(clusterSlotStats)],
  [
    'SLOT-STATS (SLOTSRANGE <first> <last> | ORDERBY key-count [LIMIT <count>] [ASC|DESC])',
    "    Return the number of keys in slots of this member's shard.",
  ],
);
