/**
 * Defines the sections and fields of INFO. Fields that tools read (`redis_version`, `used_memory`, `master_repl_offset`
 * and so on) keep their Redis names. Holdfast-specific fields have their own section. Redis fields that have no
 * meaningful value here are omitted; test/conformance/info.test.ts lists them.
 */
import { UNIT_BYTES } from '#storage/data/address.ts';
import type { CommandIndex } from '#engine/commands/command-index.ts';
import { fragmentationOf } from './fragmentation.ts';
import type { InfoData } from './info-data.ts';
import { MODULES, moduleVersionOf } from './module.ts';

type Fields = readonly (readonly [string, string | number])[];

function search({ search: totals }: InfoData): Fields {
  return [
    ['search_number_of_indexes', totals.indexes],
    ['search_total_indexed_keys', totals.documents],
    ['search_used_memory_bytes', totals.memoryBytes],
    ['search_index_queue_size', totals.pendingKeys],
    ['search_indexing_failures', totals.failures],
  ];
}

function tiering({ tier }: InfoData): Fields {
  if (tier === null) return [['tiering_enabled', 0]];
  return [
    ['tiering_enabled', 1],
    ['tier_resident_limit_bytes', tier.limitBytes],
    ['tier_resident_bytes', tier.hotBytes],
    ['tier_ineligible_bytes', tier.ineligibleBytes],
    ['tier_cold_bytes', tier.coldBytes],
    ['tier_cold_keys', tier.coldKeys],
    ['tier_file_bytes', tier.fileBytes],
    ['tier_full', tier.isFull ? 1 : 0],
    ['tier_spills', tier.spills],
    ['tier_loads', tier.loads],
    ['tier_blocking_loads', tier.blockingLoads],
    ['tier_read_bytes', tier.readBytes],
    ['tier_written_bytes', tier.writtenBytes],
  ];
}

function server(data: InfoData): Fields {
  const { engine } = data;
  const isValkey = engine.name === 'valkey';
  const days = Math.floor(data.uptimeSeconds / 86_400);
  return [
    ['redis_version', engine.redisVersion],
    ...(isValkey ? ([['server_name', 'valkey']] as const) : []),
    ...(isValkey ? ([['valkey_version', engine.version]] as const) : []),
    ['redis_git_sha1', '00000000'],
    ['redis_git_dirty', 0],
    ['redis_build_id', '0'],
    [isValkey ? 'server_mode' : 'redis_mode', data.clusterMode ? 'cluster' : 'standalone'],
    ['os', data.operatingSystem],
    ['arch_bits', 64],
    ['monotonic_clock', 'POSIX clock_gettime'],
    ['multiplexing_api', 'epoll'],
    ['process_id', data.processId],
    ['process_supervised', 'no'],
    ['run_id', data.runId],
    ['tcp_port', data.tcpPort],
    ['server_time_usec', Math.floor(data.nowMs * 1000)],
    ['uptime_in_seconds', Math.floor(data.uptimeSeconds)],
    ['uptime_in_days', days],
    ['hz', 10],
    ['configured_hz', 10],
    ['lru_clock', Math.floor(data.nowMs / 1000) % 0x1_00_0000],
    ['executable', data.executable],
    ['config_file', ''],
    ['io_threads_active', data.ioThreads.sockets > 0 ? 1 : 0],
    ['availability_zone', data.zone],
    data.tls
      ? ['listener2', `name=tls,bind=${data.bindHost},port=${data.tcpPort}`]
      : ['listener0', `name=tcp,bind=${data.bindHost},port=${data.tcpPort}`],
    ['holdfast_version', data.version],
    ['holdfast_io_path', data.io.path],
    ['holdfast_log_writes', data.io.isLogDirect ? 'direct' : 'buffered'],
  ];
}

function clients({ clients: c, clusterMode, peers }: InfoData): Fields {
  return [
    ['connected_clients', c.connected],
    ['cluster_connections', clusterMode ? peers.links : 0],
    ['maxclients', c.max],
    ['client_recent_max_input_buffer', c.inputBufferBytes],
    ['client_recent_max_output_buffer', c.outputBufferBytes],
    ['blocked_clients', c.blocked],
    ['tracking_clients', c.tracking],
    ['clients_in_timeout_table', c.blockedForTime],
    ['total_blocking_keys', c.awaitedKeys],
    ['total_blocking_keys_on_nokey', c.awaitedDeletions],
  ];
}

const UNITS = ['B', 'K', 'M', 'G', 'T'];

/** Redis' bytesToHuman: `1.50M`. */
export function humanBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < UNITS.length - 1) {
    value /= 1024;
    unit++;
  }
  return unit === 0 ? `${value}B` : `${value.toFixed(2)}${UNITS[unit]}`;
}

function percent(part: number, whole: number): string {
  return `${(whole === 0 ? 100 : (100 * part) / whole).toFixed(2)}%`;
}

function memory({ memory: m, clients: c, scripts: s }: InfoData): Fields {
  const { wastedBytes, allocatorRatio, ratio } = fragmentationOf(m);
  const overhead = m.residentBytes / Math.max(1, m.reservedBytes);
  return [
    ['used_memory', m.usedBytes],
    ['used_memory_human', humanBytes(m.usedBytes)],
    ['used_memory_rss', m.residentBytes],
    ['used_memory_rss_human', humanBytes(m.residentBytes)],
    ['used_memory_peak', m.peakBytes],
    ['used_memory_peak_human', humanBytes(m.peakBytes)],
    ['used_memory_peak_perc', percent(m.usedBytes, m.peakBytes)],
    ['used_memory_overhead', 0],
    ['used_memory_startup', 0],
    ['used_memory_dataset', m.usedBytes],
    ['used_memory_dataset_perc', percent(m.usedBytes, m.usedBytes)],
    ['allocator_allocated', m.heldBytes],
    ['allocator_active', m.reservedBytes],
    ['allocator_resident', m.reservedBytes],
    ['total_system_memory', m.systemBytes],
    ['total_system_memory_human', humanBytes(m.systemBytes)],
    ['used_memory_lua', s.scriptBytes],
    ['used_memory_vm_eval', s.scriptBytes],
    ['used_memory_lua_human', humanBytes(s.scriptBytes)],
    ['used_memory_scripts_eval', s.textBytes],
    ['number_of_cached_scripts', s.count],
    ['number_of_functions', s.functions],
    ['number_of_libraries', s.libraries],
    ['used_memory_vm_functions', s.functionBytes],
    ['used_memory_vm_total', s.scriptBytes + s.functionBytes],
    ['used_memory_vm_total_human', humanBytes(s.scriptBytes + s.functionBytes)],
    ['used_memory_functions', s.libraryBytes],
    ['used_memory_scripts', s.textBytes + s.libraryBytes],
    ['used_memory_scripts_human', humanBytes(s.textBytes + s.libraryBytes)],
    ['maxmemory', m.maxmemoryBytes],
    ['maxmemory_human', humanBytes(m.maxmemoryBytes)],
    ['maxmemory_policy', m.policy],
    ['maxmemory_clients', c.limitBytes],
    ['mem_write_limit', m.writeLimitBytes],
    ['max_value_bytes', c.maxValueBytes],
    ['max_reply_bytes', c.maxReplyBytes],
    ['mem_address_unit', UNIT_BYTES],
    ['mem_stranded', m.strandedBytes],
    ['allocator_frag_ratio', allocatorRatio.toFixed(2)],
    ['allocator_frag_bytes', wastedBytes],
    ['allocator_rss_ratio', '1.00'],
    ['allocator_rss_bytes', 0],
    ['rss_overhead_ratio', overhead.toFixed(2)],
    ['rss_overhead_bytes', m.residentBytes - m.reservedBytes],
    ['mem_fragmentation_ratio', ratio.toFixed(2)],
    ['mem_fragmentation_bytes', wastedBytes],
    ['mem_not_counted_for_evict', 0],
    ['mem_replication_backlog', 0],
    ['mem_total_replication_buffers', 0],
    ['mem_cluster_links', 0],
    ['mem_clients_slaves', 0],
    ['mem_clients_normal', c.memoryBytes],
    ['mem_aof_buffer', m.logBufferBytes],
    ['mem_allocator', 'holdfast'],
    ['active_defrag_running', 0],
    ['lazyfree_pending_objects', m.objectsToFree],
    ['lazyfreed_objects', m.objectsFreed],
  ];
}

/** Holdfast never forks, so it copies no pages on write. */
const NO_FORK: Fields = [
  ['current_cow_peak', 0],
  ['current_cow_size', 0],
  ['current_cow_size_age', 0],
  ['current_fork_perc', '0.00'],
  ['rdb_last_cow_size', 0],
  ['aof_last_cow_size', 0],
  ['module_fork_in_progress', 0],
  ['module_fork_last_cow_size', 0],
];

function persistence({ loading, persistence: p, memory: m }: InfoData): Fields {
  return [
    ['loading', loading ? 1 : 0],
    ['async_loading', 0],
    ['rdb_changes_since_last_save', p.entriesSinceSnapshot],
    ['rdb_bgsave_in_progress', p.runningSnapshotSeconds >= 0 ? 1 : 0],
    ['rdb_last_save_time', p.lastSnapshotSeconds],
    ['rdb_last_bgsave_status', 'ok'],
    ['rdb_last_bgsave_time_sec', p.lastSnapshotTookSeconds],
    ['rdb_current_bgsave_time_sec', p.runningSnapshotSeconds],
    ['rdb_saves', p.snapshots],
    // The transaction log is reported as the append-only file. It is truncated, but never rewritten.
    ['aof_enabled', 1],
    ['aof_rewrite_in_progress', 0],
    ['aof_rewrite_scheduled', 0],
    ['aof_last_rewrite_time_sec', -1],
    ['aof_current_rewrite_time_sec', -1],
    ['aof_last_bgrewrite_status', 'ok'],
    ['aof_rewrites', 0],
    ['aof_rewrites_consecutive_failures', 0],
    ['aof_last_write_status', p.healthy ? 'ok' : 'err'],
    ['aof_current_size', p.snapshotBytes + p.logBytes],
    ['aof_base_size', p.snapshotBytes],
    ['aof_pending_rewrite', 0],
    ['aof_buffer_length', m.logBufferBytes],
    ...NO_FORK,
  ];
}

function stats({
  tracking,
  clients: c,
  keyspace: k,
  pubsub: p,
  statistics: s,
  rates,
  denied,
  ioThreads,
  peers,
  memory: m,
}: InfoData): Fields {
  return [
    ['total_connections_received', c.received],
    ['total_commands_processed', s.processed],
    ['instantaneous_ops_per_sec', Math.round(rates.commands)],
    ['total_net_input_bytes', s.inputBytes],
    ['total_net_output_bytes', s.outputBytes],
    ['total_net_repl_input_bytes', peers.inputBytes],
    ['total_net_repl_output_bytes', peers.outputBytes],
    ['instantaneous_input_kbps', (rates.inputBytes / 1024).toFixed(2)],
    ['instantaneous_output_kbps', (rates.outputBytes / 1024).toFixed(2)],
    ['rejected_connections', c.refused],
    ['expired_keys', k.expired],
    ['evicted_keys', k.evicted],
    ['evicted_clients', c.evicted],
    ['keyspace_hits', k.hits],
    ['keyspace_misses', k.misses],
    ['pubsub_channels', p.channels],
    ['pubsub_patterns', p.patterns],
    ['pubsubshard_channels', p.shardChannels],
    ['latest_fork_usec', 0],
    ['total_forks', 0],
    ['migrate_cached_sockets', 0],
    ['slave_expires_tracked_keys', 0],
    ['active_defrag_hits', m.compactionMoves],
    ['tracking_total_keys', tracking.keys],
    ['tracking_total_items', tracking.items],
    ['tracking_total_prefixes', tracking.prefixes],
    ['unexpected_error_replies', 0],
    ['total_error_replies', s.errorReplies],
    ['total_reads_processed', s.reads],
    ['total_writes_processed', s.writes],
    ['io_threaded_reads_processed', ioThreads.reads],
    ['io_threaded_writes_processed', ioThreads.writes],
    ['client_query_buffer_limit_disconnections', s.queryCuts],
    ['client_output_buffer_limit_disconnections', s.replyCuts],
    ['eventloop_cycles', s.turns],
    ['eventloop_duration_sum', Math.round(s.turnMicroseconds)],
    ['eventloop_duration_cmd_sum', Math.round(s.microseconds.reduce((sum, one) => sum + one, 0))],
    ['instantaneous_eventloop_cycles_per_sec', Math.round(rates.turns)],
    [
      'instantaneous_eventloop_duration_usec',
      Math.round(rates.turnMicroseconds / (rates.turns || 1)),
    ],
    ['acl_access_denied_auth', denied.auth],
    ['acl_access_denied_cmd', denied.command],
    ['acl_access_denied_key', denied.key],
    ['acl_access_denied_channel', denied.channel],
  ];
}

function replication({ replication: r, persistence: p }: InfoData): Fields {
  const fields: [string, string | number][] = [['role', r.role === 'master' ? 'master' : 'slave']];
  if (r.role === 'replica') {
    fields.push(['master_host', r.primary?.host ?? '']);
    fields.push(['master_port', r.primary?.port ?? 0]);
    fields.push(['master_link_status', r.primary?.up === true ? 'up' : 'down']);
    fields.push(['master_last_io_seconds_ago', r.primary?.up === true ? r.silentSeconds : -1]);
    fields.push(['master_sync_in_progress', r.fetching ? 1 : 0]);
    fields.push(['slave_read_repl_offset', r.offset]);
    fields.push(['slave_repl_offset', r.offset]);
    if (r.primary?.up !== true) fields.push(['master_link_down_since_seconds', r.silentSeconds]);
    fields.push(['slave_priority', 100]);
    fields.push(['slave_read_only', 1]);
    fields.push(['replica_announced', 1]);
  }
  fields.push(['connected_slaves', r.replicas.length]);
  for (const [at, replica] of r.replicas.entries()) {
    const text = `ip=${replica.host},port=${replica.port},state=online,offset=${replica.offset},lag=${Math.floor(replica.lagSeconds)}`;
    fields.push([`slave${at}`, text]);
  }
  fields.push(['master_failover_state', 'no-failover']);
  fields.push(['master_replid', r.replicationId]);
  fields.push(['master_replid2', '0'.repeat(40)]);
  fields.push(['master_repl_offset', r.offset]);
  fields.push(['second_repl_offset', -1]);
  // The transaction log is reported as the replication backlog, with log indexes as offsets.
  fields.push(['repl_backlog_active', 1]);
  fields.push(['repl_backlog_size', p.logBytes]);
  fields.push(['repl_backlog_first_byte_offset', r.firstOffset]);
  fields.push(['repl_backlog_histlen', Math.max(0, r.offset - r.firstOffset + 1)]);
  return fields;
}

function cpu({ cpu: c }: InfoData): Fields {
  return [
    ['used_cpu_sys', c.systemSeconds.toFixed(6)],
    ['used_cpu_user', c.userSeconds.toFixed(6)],
    ['used_cpu_sys_children', '0.000000'],
    ['used_cpu_user_children', '0.000000'],
    ['used_cpu_sys_main_thread', c.mainSystemSeconds.toFixed(6)],
    ['used_cpu_user_main_thread', c.mainUserSeconds.toFixed(6)],
  ];
}

function commandStatistics({ statistics: s }: InfoData, commands: CommandIndex): Fields {
  const fields: [string, string][] = [];
  for (let id = 0; id < commands.size; id++) {
    const calls = s.calls[id];
    if (calls === 0 && s.rejected[id] === 0) continue;
    const usec = Math.round(s.microseconds[id]);
    const each = calls === 0 ? 0 : usec / calls;
    fields.push([
      `cmdstat_${commands.byId(id).fullName}`,
      `calls=${calls},usec=${usec},usec_per_call=${each.toFixed(2)},rejected_calls=${s.rejected[id]},failed_calls=${s.failed[id]}`,
    ]);
  }
  return fields;
}

function errorStatistics({ statistics: s }: InfoData): Fields {
  return [...s.errors].map(([code, count]) => [`errorstat_${code}`, `count=${count}`] as const);
}

function latencyStatistics(data: InfoData, commands: CommandIndex): Fields {
  const { percentiles, statistics } = data;
  const fields: [string, string][] = [];
  for (let id = 0; id < commands.size && percentiles.length > 0; id++) {
    const latencies = statistics.latenciesOf(id);
    if (latencies === null) continue;
    const texts = percentiles.map((p) => `p${p}=${latencies.percentile(p).toFixed(3)}`);
    fields.push([`latency_percentiles_usec_${commands.byId(id).fullName}`, texts.join()]);
  }
  return fields;
}

function keyspace({ keyspace: k }: InfoData): Fields {
  return k.databases.map(({ number, keys, withExpiry, averageTtlMs }) => [
    `db${number}`,
    `keys=${keys},expires=${withExpiry},avg_ttl=${averageTtlMs}`,
  ]);
}

interface Section {
  readonly title: string;
  /** Shown by INFO without arguments. */
  readonly byDefault: boolean;
  readonly fields: (data: InfoData, commands: CommandIndex) => Fields;
}

/** The sections in output order, keyed by the name that clients request. */
export const SECTIONS: Readonly<Record<string, Section>> = {
  server: { title: 'Server', byDefault: true, fields: server },
  clients: { title: 'Clients', byDefault: true, fields: clients },
  memory: { title: 'Memory', byDefault: true, fields: memory },
  persistence: { title: 'Persistence', byDefault: true, fields: persistence },
  stats: { title: 'Stats', byDefault: true, fields: stats },
  replication: { title: 'Replication', byDefault: true, fields: replication },
  cpu: { title: 'CPU', byDefault: true, fields: cpu },
  modules: {
    title: 'Modules',
    byDefault: true,
    fields: ({ engine }) =>
      MODULES.map(({ name }) => ['module', `name=${name},ver=${moduleVersionOf(engine)}`]),
  },
  commandstats: { title: 'Commandstats', byDefault: false, fields: commandStatistics },
  errorstats: { title: 'Errorstats', byDefault: true, fields: errorStatistics },
  latencystats: { title: 'Latencystats', byDefault: false, fields: latencyStatistics },
  cluster: {
    title: 'Cluster',
    byDefault: true,
    fields: ({ clusterMode }) => [['cluster_enabled', clusterMode ? 1 : 0]],
  },
  search: { title: 'Search', byDefault: false, fields: search },
  tiering: { title: 'Tiering', byDefault: false, fields: tiering },
  keyspace: { title: 'Keyspace', byDefault: true, fields: keyspace },
  holdfast: { title: 'Holdfast', byDefault: true, fields: (data) => Object.entries(data.holdfast) },
};
