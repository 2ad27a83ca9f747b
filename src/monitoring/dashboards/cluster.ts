/** One cluster: what is wrong with it on top, then what a person asks next, row by row. */
import { SLOW_SYNC_SECONDS } from '#base/slow-disk.ts';
import type { Dashboard, Graph, Row } from './dashboard.ts';
import { NAMESPACES, usage } from './overview.ts';
import { SHARD_STATES, shardStates } from './state.ts';

const CLUSTER = 'namespace="$namespace", memorycluster="$memorycluster"';
const CHOSEN = `${CLUSTER}, shard=~"$shard"`;
const EITHER =
  '{__name__=~"holdfast_info|holdfast_operator_memorycluster_ready", namespace="$namespace"}';

function graph(
  title: string,
  unit: string,
  queries: Readonly<Record<string, string>>,
  description: string,
  more: Partial<Graph> = {},
): Graph {
  return {
    kind: 'graph',
    title,
    description,
    width: 8,
    unit,
    queries: Object.entries(queries).map(([name, query]) => ({ name, query })),
    ...more,
  };
}

function rate(metric: string, labels = ''): string {
  return `rate(holdfast_${metric}{${CHOSEN}${labels}}[$__rate_interval])`;
}

function quantile(share: number, metric: string, by = 'le'): string {
  return `histogram_quantile(${share}, sum by (${by}) (${rate(`${metric}_bucket`)}))`;
}

function each(metric: string, labels = ''): string {
  return `max by (member) (holdfast_${metric}{${CHOSEN}${labels}})`;
}

const now: Row = {
  title: 'What is wrong',
  panels: [
    {
      kind: 'figure',
      title: 'Cluster',
      description:
        'The state of its worst shard. Without a primary a shard neither reads nor writes; without a majority its writes wait, and none is lost.',
      width: 5,
      query: `min(${shardStates(CHOSEN)})`,
      unit: 'none',
      words: SHARD_STATES,
      none: ['nothing heard of it', 'red'],
    },
    {
      kind: 'figure',
      title: 'Operator',
      description:
        'Can the operator go on with this cluster alone? When not, the condition `Stalled` says what it lacks.',
      width: 4,
      query: `max(holdfast_operator_memorycluster_stalled{${CLUSTER}})`,
      unit: 'none',
      words: { 0: ['content', 'green'], 1: ['needs a person', 'red'] },
      none: ['not scraped', 'gray'],
    },
    {
      kind: 'figure',
      title: 'Writes wait for',
      description:
        'Age of the oldest write that is not on disk in a majority. Above a second a disk, the network or a majority is missing.',
      width: 4,
      query: `max(holdfast_oldest_uncommitted_seconds{${CHOSEN}})`,
      unit: 's',
      levels: ['green', [1, 'orange'], [5, 'red']],
      words: { 0: ['nothing', 'green'] },
    },
    {
      kind: 'figure',
      title: 'Disks',
      description: `A disk is slow when a sync usually takes ${SLOW_SYNC_SECONDS * 1000} ms or more; the table below says whose. See what else uses it, and its limits of IOPS and throughput. \`kubectl holdfast rebuild\` gives a member another volume.`,
      width: 4,
      query: `clamp_max(sum(${each('log_usual_sync_seconds')} >= bool ${SLOW_SYNC_SECONDS}), 2)`,
      unit: 'none',
      words: {
        0: ['none is slow', 'green'],
        1: ['one is slow', 'orange'],
        2: ['several are slow', 'orange'],
      },
      none: ['unknown', 'gray'],
    },
    {
      kind: 'figure',
      title: 'Room for the log',
      description:
        'What is free for the transaction log on the fullest disk. Writes are refused when nothing is left: raise `storage.size` before.',
      width: 4,
      query: `min(holdfast_log_room_bytes{${CHOSEN}} / holdfast_log_disk_size_bytes{${CHOSEN}})`,
      unit: 'percentunit',
      decimals: 0,
      levels: ['red', [0.05, 'orange'], [0.15, 'green']],
    },
    {
      kind: 'figure',
      title: 'Newest backup',
      description: 'How old the newest complete backup is that has a Snapshot.',
      width: 3,
      query: `time() - (max(holdfast_operator_memorycluster_backup_timestamp_seconds{${CLUSTER}}) > 0)`,
      unit: 's',
      decimals: 0,
      levels: ['green', [172_800, 'orange']],
      none: ['none', 'gray'],
    },
    {
      kind: 'table',
      title: 'Shards, the worst on top',
      description:
        'Voters that answer are those that the primary is in touch with: writes need a majority of all.',
      width: 24,
      height: 6,
      labels: { shard: 'Shard' },
      leastFirst: 'State',
      columns: [
        {
          heading: 'State',
          query: `min by (shard) (${shardStates(CHOSEN)})`,
          unit: 'none',
          words: SHARD_STATES,
        },
        {
          heading: 'Primary',
          query: `max by (shard, member) (holdfast_lease_valid{${CHOSEN}} == 1)`,
          shows: 'member',
          unit: 'none',
        },
        {
          heading: 'Voters',
          query: `max by (shard) (holdfast_voters{${CHOSEN}})`,
          unit: 'none',
        },
        {
          heading: 'Voters that answer',
          query: `max by (shard) (holdfast_voters_in_touch{${CHOSEN}})`,
          unit: 'none',
        },
        ...usage('shard', CHOSEN),
        {
          heading: 'Slowest disk is of',
          query: `max by (shard, holder) (label_replace(topk by (shard) (1, holdfast_log_usual_sync_seconds{${CHOSEN}}), "holder", "$1", "member", "(.*)"))`,
          shows: 'holder',
          unit: 'none',
        },
      ],
    },
  ],
};

const roles: Row = {
  title: 'Who was what, when',
  panels: [
    {
      kind: 'bands',
      title: 'Roles',
      description:
        'What each member was. A gap: it did not answer. Lines across all graphs mark elections.',
      width: 24,
      unit: 'none',
      words: {
        0: ['joins', 'purple'],
        1: ['log', 'gray'],
        2: ['replica', 'blue'],
        3: ['primary', 'green'],
      },
      queries: [
        {
          query: `max by (member) (3 * holdfast_role{${CHOSEN}, role="primary"} or 2 * holdfast_role{${CHOSEN}, role="replica"} or holdfast_role{${CHOSEN}, role="log"})`,
          name: '{{member}}',
        },
      ],
    },
  ],
};

const clients: Row = {
  title: 'Clients',
  panels: [
    graph(
      'Commands',
      'ops',
      { '{{access}}': `sum by (access) (${rate('commands_by_access_total')})` },
      'Commands that read, that write, and others, such as PING.',
    ),
    graph(
      'Time of commands, 99 of 100',
      's',
      {
        '{{access}}': quantile(0.99, 'command_duration_by_access_seconds', 'access, le'),
      },
      'What a command takes by itself. Slow ones keep all others of their shard waiting: `SLOWLOG GET` names them.',
    ),
    graph(
      'Wait of writes',
      's',
      {
        'half of them': quantile(0.5, 'commit_duration_seconds'),
        '99 of 100': quantile(0.99, 'commit_duration_seconds'),
      },
      'Until a write is on disk in a majority. Its reply waits for that, unless the cluster has `durability: async`.',
    ),
    graph(
      'Error replies',
      'ops',
      { '{{code}}': `sum by (code) (${rate('errors_total')})` },
      'By their first word. OOM: memory is full. NOREPLICAS: no majority, or a full disk. MOVED only shows a client where a key lives.',
    ),
    graph(
      'Connections',
      'none',
      { '{{member}}': each('connections') },
      'Clients connected to each member.',
    ),
    graph(
      'Traffic of clients',
      'Bps',
      {
        in: `sum(${rate('net_input_bytes_total')})`,
        out: `sum(${rate('net_output_bytes_total')})`,
      },
      'Bytes that clients sent, and got.',
    ),
  ],
};

const writes: Row = {
  title: 'Writes and members',
  panels: [
    graph(
      'Replies that wait',
      'none',
      { '{{member}}': each('withheld_replies') },
      'Replies held back until their writes are on disk in a majority. Many are no harm while they leave within milliseconds.',
    ),
    graph(
      'Writes held back',
      'percentunit',
      { '{{member}}': `max by (member) (${rate('throttled_seconds_total')})` },
      'Share of the time in which a primary took no writes, since too many waited: clients write faster than disks and network carry.',
      { max: 1 },
    ),
    graph(
      'Members behind',
      's',
      { '{{peer}}': `max by (peer) (holdfast_replication_lag_seconds{${CHOSEN}})` },
      'For how long the log of a member has lacked something. One that only grows: the member is gone, or its disk too slow.',
    ),
    graph(
      'Time of disks, 99 of 100',
      's',
      { '{{member}}': quantile(0.99, 'log_sync_duration_seconds', 'member, le') },
      'What a disk takes to make a batch of writes durable. One that is slower than the others is worth a new volume.',
    ),
    graph(
      'Links that are down',
      'none',
      { 'to {{peer}}': `sum by (peer) (1 - holdfast_peer_link_up{${CHOSEN}, peer!=""})` },
      'How many members have no connection to this one.',
    ),
    graph(
      'Elections',
      'none',
      { 'shard {{shard}}': `max by (shard) (changes(holdfast_raft_term{${CHOSEN}}[5m]))` },
      'New terms within five minutes. One comes with each update and each lost node; many mean members that are too busy, or a bad network.',
    ),
  ],
};

const memory: Row = {
  title: 'Memory and processors',
  panels: [
    graph(
      'Memory to the limit',
      'percent',
      { '{{member}}': each('database_memory_usage_percentage') },
      'Keys and values as a share of `maxmemory`. At 100 % writes are refused, or keys deleted where the maxmemory-policy says so.',
      { max: 100, levels: ['green', [85, 'orange']] },
    ),
    graph(
      'Memory of processes',
      'percentunit',
      {
        '{{member}}': `max by (member) (process_resident_memory_bytes{${CHOSEN}} / holdfast_memory_limit_bytes{${CHOSEN}})`,
      },
      'Share of what the container may have. At 1 the kernel ends the process, and another member takes over.',
      { max: 1, levels: ['green', [0.95, 'red']] },
    ),
    graph(
      'Processor of the command thread',
      'percentunit',
      { '{{member}}': `max by (member) (${rate('command_thread_cpu_seconds_total')})` },
      'One thread runs all commands of a shard. Near 1 it can do no more: give the cluster more shards.',
      { max: 1, levels: ['green', [0.85, 'orange']] },
    ),
    graph(
      'Keys',
      'short',
      { 'shard {{shard}}': `max by (shard) (holdfast_keys{${CHOSEN}})` },
      'Keys in each shard.',
    ),
    graph(
      'Keys deleted by themselves',
      'ops',
      {
        'their time was over': `sum(${rate('expired_keys_total')})`,
        'to make room': `sum(${rate('evicted_keys_total')})`,
      },
      'By expiry, and by the maxmemory-policy when memory is full.',
    ),
    graph(
      'Reads that found their key',
      'percentunit',
      {
        'share of reads': `sum(${rate('keyspace_hits_total')}) / (sum(${rate('keyspace_hits_total')}) + sum(${rate('keyspace_misses_total')}) > 0)`,
      },
      'For a cache: how often it had what was asked for.',
      { max: 1 },
    ),
  ],
};

const disks: Row = {
  title: 'Disks, backups and slots',
  panels: [
    graph(
      'Room for the log',
      'bytes',
      { '{{member}}': `min by (member) (holdfast_log_room_bytes{${CHOSEN}})` },
      'Bytes that the transaction log can take until writes are refused. It shrinks between snapshots, and comes back with each.',
    ),
    graph(
      'Written to disks',
      'Bps',
      { '{{member}}': `max by (member) (${rate('log_append_bytes_total')})` },
      'Bytes that each transaction log took.',
    ),
    graph(
      'Snapshots that differ',
      'none',
      { '{{member}}': each('snapshot_mismatches_total') },
      'Above 0, the digest of this member differed from that of its primary. It reloads the data by itself; see the alert HoldfastMemberDiffers.',
    ),
    graph(
      'Age of the newest backup',
      's',
      {
        complete: `time() - (max(holdfast_operator_memorycluster_backup_timestamp_seconds{${CLUSTER}}) > 0)`,
        'read back and found whole': `time() - (max(holdfast_operator_memorycluster_backup_verified_timestamp_seconds{${CLUSTER}}) > 0)`,
      },
      'Since a backup was complete, and since one was last verified.',
    ),
    graph(
      'Slots of shards',
      'none',
      { 'shard {{shard}}': `max by (shard) (holdfast_slots{${CHOSEN}})` },
      'Who owns how many of the 16384 slots. Lines that come together: slots move to new shards.',
    ),
    graph(
      'Slots on their way',
      'none',
      { 'shard {{shard}}': `max by (shard) (holdfast_slots_to_go{${CHOSEN}})` },
      'Slots that a shard has yet to give to others; 0 at rest. `status.pendingUpdates.resharding` says how far it is.',
    ),
  ],
};

export const CLUSTER_DASHBOARD: Dashboard = {
  uid: 'holdfast-cluster',
  title: 'Holdfast / One cluster',
  description: 'How one cluster is, and each of its shards.',
  variables: [
    {
      name: 'namespace',
      label: 'Namespace',
      query: NAMESPACES,
      several: false,
    },
    {
      name: 'memorycluster',
      label: 'Cluster',
      query: `label_values(${EITHER}, memorycluster)`,
      several: false,
    },
    {
      name: 'shard',
      label: 'Shard',
      query: `label_values(holdfast_info{${CLUSTER}}, shard)`,
      several: true,
    },
  ],
  marks: [
    {
      name: 'Elections',
      query: `max by (shard) (changes(holdfast_raft_term{${CHOSEN}}[1m])) > 0`,
      text: 'Election in shard {{shard}}',
    },
  ],
  links: [
    {
      title: 'All clusters',
      url: '/d/holdfast-overview?var-datasource=${datasource}',
    },
    { title: 'Operator', url: '/d/holdfast-operator?var-datasource=${datasource}' },
  ],
  rows: [now, roles, clients, writes, memory, disks],
};
