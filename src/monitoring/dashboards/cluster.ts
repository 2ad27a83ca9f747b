/** Defines the Grafana dashboard for one cluster: a health summary, followed by rows of detailed graphs. */
import { SLOW_SYNC_SECONDS } from '#base/slow-disk.ts';
import { CAPTURE_ROW } from './capture.ts';
import { CHOSEN, CLUSTER, each, graph, quantile, rate } from './cluster-queries.ts';
import type { Dashboard, Row } from './dashboard.ts';
import { NAMESPACES, usage } from './overview.ts';
import { SHARD_STATES, shardStates } from './state.ts';
import { TIERING_ROW } from './tiering.ts';

const EITHER =
  '{__name__=~"holdfast_info|holdfast_operator_memorycluster_ready", namespace="$namespace"}';

const now: Row = {
  title: 'Health',
  panels: [
    {
      kind: 'stat',
      title: 'Cluster',
      description:
        'The state of the least healthy shard. A shard without a primary serves no reads or writes. In a shard without a majority, writes wait and none is lost.',
      width: 5,
      query: `min(${shardStates(CHOSEN)})`,
      unit: 'none',
      valueMappings: SHARD_STATES,
      none: ['no metrics', 'red'],
    },
    {
      kind: 'stat',
      title: 'Operator',
      description:
        'Whether the operator can make progress on this cluster. If it is stalled, the `Stalled` condition has the reason.',
      width: 4,
      query: `max(holdfast_operator_memorycluster_stalled{${CLUSTER}})`,
      unit: 'none',
      valueMappings: { 0: ['OK', 'green'], 1: ['stalled', 'red'] },
      none: ['not scraped', 'gray'],
    },
    {
      kind: 'stat',
      title: 'Oldest pending write',
      description:
        'The age of the oldest write that is not yet on disk on a majority of the members. More than one second indicates a disk, network or quorum problem.',
      width: 4,
      query: `max(holdfast_oldest_uncommitted_seconds{${CHOSEN}})`,
      unit: 's',
      levels: ['green', [1, 'orange'], [5, 'red']],
      valueMappings: { 0: ['none', 'green'] },
    },
    {
      kind: 'stat',
      title: 'Disks',
      description: `A disk is slow if its median sync takes ${SLOW_SYNC_SECONDS * 1000} ms or more. The table below names the member. Check for other workloads on the disk, and check its IOPS and throughput limits. \`kubectl holdfast rebuild\` gives a member a new volume.`,
      width: 4,
      query: `clamp_max(sum(${each('log_usual_sync_seconds')} >= bool ${SLOW_SYNC_SECONDS}), 2)`,
      unit: 'none',
      valueMappings: {
        0: ['OK', 'green'],
        1: ['one slow', 'orange'],
        2: ['several slow', 'orange'],
      },
      none: ['unknown', 'gray'],
    },
    {
      kind: 'stat',
      title: 'Log free space',
      description:
        'The free space for the transaction log on the fullest disk. Raise `storage.size` before it reaches 0, when writes are rejected.',
      width: 4,
      query: `min(holdfast_log_room_bytes{${CHOSEN}} / holdfast_log_disk_size_bytes{${CHOSEN}})`,
      unit: 'percentunit',
      decimals: 0,
      levels: ['red', [0.05, 'orange'], [0.15, 'green']],
    },
    {
      kind: 'stat',
      title: 'Backup age',
      description: 'The age of the newest complete backup that has a Snapshot.',
      width: 3,
      query: `time() - (max(holdfast_operator_memorycluster_backup_timestamp_seconds{${CLUSTER}}) > 0)`,
      unit: 's',
      decimals: 0,
      levels: ['green', [172_800, 'orange']],
      none: ['none', 'gray'],
    },
    {
      kind: 'table',
      title: 'Shards, least healthy first',
      description:
        'Reachable voters are the voters that respond to the primary. Writes require a majority of all voters.',
      width: 24,
      height: 6,
      labels: { shard: 'Shard' },
      sortBy: 'State',
      columns: [
        {
          heading: 'State',
          query: `min by (shard) (${shardStates(CHOSEN)})`,
          unit: 'none',
          valueMappings: SHARD_STATES,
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
          heading: 'Reachable voters',
          query: `max by (shard) (holdfast_voters_in_touch{${CHOSEN}})`,
          unit: 'none',
        },
        ...usage('shard', CHOSEN),
        {
          heading: 'Member with slowest disk',
          query: `max by (shard, holder) (label_replace(topk by (shard) (1, holdfast_log_usual_sync_seconds{${CHOSEN}}), "holder", "$1", "member", "(.*)"))`,
          shows: 'holder',
          unit: 'none',
        },
      ],
    },
  ],
};

const roles: Row = {
  title: 'Role history',
  panels: [
    {
      kind: 'bands',
      title: 'Roles',
      description:
        'The role of each member over time. A gap means that the member could not be scraped. Vertical lines in all graphs mark elections.',
      width: 24,
      unit: 'none',
      valueMappings: {
        0: ['joining', 'purple'],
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
      'Commands per second by access type: read, write, and other (such as PING).',
    ),
    graph(
      'Command duration (p99)',
      's',
      {
        '{{access}}': quantile(0.99, 'command_duration_by_access_seconds', 'access, le'),
      },
      'The execution time of a command, excluding the commit. A slow command blocks all other commands on its shard; `SLOWLOG GET` lists slow commands.',
    ),
    graph(
      'Commit latency',
      's',
      {
        p50: quantile(0.5, 'commit_duration_seconds'),
        p99: quantile(0.99, 'commit_duration_seconds'),
        'p99 of {{stage}}': quantile(0.99, 'commit_stage_duration_seconds', 'stage, le'),
      },
      'The time until a write is on disk on a majority of the members. The reply waits for this, unless the cluster has `durability: async`.',
    ),
    graph(
      'Error replies',
      'ops',
      { '{{code}}': `sum by (code) (${rate('errors_total')})` },
      'Error replies by prefix. OOM: the memory or the disks are full. NOREPLICAS: writes cannot reach a majority. MOVED is a normal redirect.',
    ),
    graph(
      'Connections',
      'none',
      { '{{member}}': each('connections') },
      'Clients connected to each member.',
    ),
    graph(
      'Client traffic',
      'Bps',
      {
        in: `sum(${rate('net_input_bytes_total')})`,
        out: `sum(${rate('net_output_bytes_total')})`,
      },
      'Bytes received from and sent to clients.',
    ),
  ],
};

const writes: Row = {
  title: 'Replication',
  panels: [
    graph(
      'Pending replies',
      'none',
      { '{{member}}': each('withheld_replies') },
      'Replies that wait for their writes to be committed. A high number is harmless if the commit latency is a few milliseconds.',
    ),
    graph(
      'Write throttling',
      'percentunit',
      { '{{member}}': `max by (member) (${rate('throttled_seconds_total')})` },
      'The fraction of time in which a primary paused writes because too many were uncommitted. Clients are writing faster than the disks or the network allow.',
      { max: 1 },
    ),
    graph(
      'Replication lag',
      's',
      { '{{peer}}': `max by (peer) (holdfast_replication_lag_seconds{${CHOSEN}})` },
      'How long the log of each member has been behind the primary. If the lag keeps growing, the member is down or its disk is too slow.',
    ),
    graph(
      'Disk sync latency (p99)',
      's',
      { '{{member}}': quantile(0.99, 'log_sync_duration_seconds', 'member, le') },
      'The time that a disk takes to make a batch of writes durable. Consider a new volume for a member that is slower than the others.',
    ),
    graph(
      'Peer links down',
      'none',
      { 'to {{peer}}': `sum by (peer) (1 - holdfast_peer_link_up{${CHOSEN}, peer!=""})` },
      'The number of members that have no connection to each peer.',
    ),
    graph(
      'Elections',
      'none',
      { 'shard {{shard}}': `max by (shard) (changes(holdfast_raft_term{${CHOSEN}}[5m]))` },
      'New Raft terms in five minutes. Each rolling update and each node failure causes one. Frequent elections indicate overloaded members or network problems.',
    ),
  ],
};

const memory: Row = {
  title: 'Memory and CPU',
  panels: [
    graph(
      'Keyspace memory usage',
      'percent',
      { '{{member}}': each('database_memory_usage_percentage') },
      'The memory of keys and values as a percentage of `maxmemory`. At 100%, writes are rejected or keys are evicted, depending on maxmemory-policy.',
      { max: 100, levels: ['green', [85, 'orange']] },
    ),
    graph(
      'Process memory usage',
      'percentunit',
      {
        '{{member}}': `max by (member) (process_resident_memory_bytes{${CHOSEN}} / holdfast_memory_limit_bytes{${CHOSEN}})`,
      },
      'Resident memory as a percentage of the container limit. At 100%, the kernel kills the process and another member takes over.',
      { max: 1, levels: ['green', [0.95, 'red']] },
    ),
    graph(
      'Command thread CPU',
      'percentunit',
      { '{{member}}': `max by (member) (${rate('command_thread_cpu_seconds_total')})` },
      'One thread runs all commands of a shard. If it is near 100%, add shards.',
      { max: 1, levels: ['green', [0.85, 'orange']] },
    ),
    graph(
      'Keys',
      'short',
      { 'shard {{shard}}': `max by (shard) (holdfast_keys{${CHOSEN}})` },
      'Keys in each shard.',
    ),
    graph(
      'Expired and evicted keys',
      'ops',
      {
        expired: `sum(${rate('expired_keys_total')})`,
        evicted: `sum(${rate('evicted_keys_total')})`,
      },
      'Keys deleted per second by expiry, and by maxmemory-policy when the memory is full.',
    ),
    graph(
      'Keyspace hit ratio',
      'percentunit',
      {
        'hit ratio': `sum(${rate('keyspace_hits_total')}) / (sum(${rate('keyspace_hits_total')}) + sum(${rate('keyspace_misses_total')}) > 0)`,
      },
      'The fraction of key lookups by read commands that found the key.',
      { max: 1 },
    ),
  ],
};

const disks: Row = {
  title: 'Disks, backups and slots',
  panels: [
    graph(
      'Log free space',
      'bytes',
      { '{{member}}': `min by (member) (holdfast_log_room_bytes{${CHOSEN}})` },
      'The bytes that the transaction log can still use before writes are rejected. The value falls between snapshots and recovers with each snapshot.',
    ),
    graph(
      'Log write throughput',
      'Bps',
      { '{{member}}': `max by (member) (${rate('log_append_bytes_total')})` },
      'Bytes written per second to the transaction log of each member.',
    ),
    graph(
      'Snapshot digest mismatches',
      'none',
      { '{{member}}': each('snapshot_mismatches_total') },
      'Above 0, the digest of this member differed from that of its primary. It reloads the data by itself; see the alert HoldfastMemberDiffers.',
    ),
    graph(
      'Backup age',
      's',
      {
        complete: `time() - (max(holdfast_operator_memorycluster_backup_timestamp_seconds{${CLUSTER}}) > 0)`,
        verified: `time() - (max(holdfast_operator_memorycluster_backup_verified_timestamp_seconds{${CLUSTER}}) > 0)`,
      },
      'The time since the last backup completed, and since the last successful verification.',
    ),
    graph(
      'Slots per shard',
      'none',
      { 'shard {{shard}}': `max by (shard) (holdfast_slots{${CHOSEN}})` },
      'How many of the 16384 slots each shard owns. The lines converge while slots migrate to new shards.',
    ),
    graph(
      'Slots left to migrate',
      'none',
      { 'shard {{shard}}': `max by (shard) (holdfast_slots_to_go{${CHOSEN}})` },
      'The slots that each shard still has to migrate to other shards; normally 0. `status.pendingUpdates.resharding` shows the progress.',
    ),
  ],
};

const search: Row = {
  title: 'Search',
  panels: [
    graph(
      'Indexed keys',
      'none',
      { 'shard {{shard}}': `max by (shard) (holdfast_search_documents{${CHOSEN}})` },
      'A key counts once for each index that contains it.',
    ),
    graph(
      'Index memory',
      'bytes',
      { 'shard {{shard}}': `max by (shard) (holdfast_search_memory_bytes{${CHOSEN}})` },
      'Indexes count toward `maxmemory`.',
    ),
    graph(
      'Indexing backlog',
      'none',
      {
        'keys, shard {{shard}}': `max by (shard) (holdfast_search_pending_keys{${CHOSEN}})`,
        'vectors, shard {{shard}}': `max by (shard) (holdfast_search_unlinked_vectors{${CHOSEN}})`,
      },
      'A backlog slows down queries, and a large one also writes to indexed keys. If it persists, add CPU or shards.',
    ),
  ],
};

const archive: Row = {
  title: 'Point-in-time recovery',
  panels: [
    graph(
      'Archive lag',
      's',
      { lag: `min(holdfast_archive_lag_seconds{${CLUSTER}})` },
      'Newer writes cannot be restored yet. This row is empty if point-in-time recovery is off.',
    ),
    graph(
      'Archive gaps',
      'none',
      {
        gaps: `max(holdfast_archive_gaps{${CLUSTER}})`,
        'waiting for a base backup': `1 - max(holdfast_archive_window_open{${CLUSTER}})`,
      },
      'A gap is a period that cannot be restored. It ends with the next base backup.',
    ),
    graph(
      'Archived log',
      'Bps',
      { stored: `sum(rate(holdfast_archive_stored_bytes_total{${CLUSTER}}[$__rate_interval]))` },
      'The backup location needs this rate times the retention period, plus the base backups.',
    ),
  ],
};

const following: Row = {
  title: 'Live migration and standby',
  panels: [
    graph(
      'Lag behind the source',
      's',
      { lag: `max(holdfast_replicator_lag_seconds{${CLUSTER}})` },
      'A forced promotion loses newer writes. This row is empty unless the cluster follows another database.',
    ),
    graph(
      'Replicator faults',
      'none',
      {
        retrying: `max(holdfast_replicator_failing{${CLUSTER}})`,
        stopped: `max(holdfast_replicator_stopped{${CLUSTER}})`,
      },
      'The Following condition of the cluster has the reason.',
    ),
  ],
};

export const CLUSTER_DASHBOARD: Dashboard = {
  uid: 'holdfast-cluster',
  title: 'Holdfast / One cluster',
  description: 'The health and performance of one cluster and its shards.',
  variables: [
    {
      name: 'namespace',
      label: 'Namespace',
      query: NAMESPACES,
      multiple: false,
    },
    {
      name: 'memorycluster',
      label: 'Cluster',
      query: `label_values(${EITHER}, memorycluster)`,
      multiple: false,
    },
    {
      name: 'shard',
      label: 'Shard',
      query: `label_values(holdfast_info{${CLUSTER}}, shard)`,
      multiple: true,
    },
  ],
  annotations: [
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
  rows: [
    now,
    roles,
    clients,
    writes,
    memory,
    TIERING_ROW,
    disks,
    search,
    CAPTURE_ROW,
    archive,
    following,
  ],
};
