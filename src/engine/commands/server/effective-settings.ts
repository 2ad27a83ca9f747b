/**
 * Lists the Redis settings that CONFIG GET reports, each with the value that describes this member and the way to
 * change it. A setting that has no equivalent in Holdfast is omitted, so that no tool acts on an invented value.
 */
import type { InfoData } from './info-data.ts';
import type { ServerSettings } from './settings.ts';

export interface EffectiveSetting {
  readonly value: string;
  /** Tells the user how to change the setting, or why it is fixed. */
  readonly remedy: string;
}

/** The settings that have the same name in `spec.parameters`. */
const PARAMETERS =
  `acllog-max-len active-expire-effort busy-reply-threshold client-query-buffer-limit hash-max-listpack-entries
  hash-max-listpack-value latency-monitor-threshold lfu-decay-time lfu-log-factor log-retention-bytes
  maxmemory-policy maxmemory-samples module-reply-dialect notify-keyspace-events proto-max-bulk-len
  set-max-intset-entries slowlog-log-slower-than slowlog-max-len tcp-keepalive timeout tracking-table-max-keys
  zset-max-listpack-entries zset-max-listpack-value`.split(/\s+/);

/** The settings that the member applies with their Redis defaults. */
const FIXED = `hll-sparse-max-bytes latency-tracking latency-tracking-info-percentiles
  list-compress-depth list-max-listpack-size replica-read-only set-max-listpack-entries set-max-listpack-value
  stream-node-max-bytes stream-node-max-entries`.split(/\s+/);

const IS_FIXED = 'Holdfast has a fixed value for this setting';

function field(path: string): string {
  return `set spec.${path} in the MemoryCluster`;
}

/** Returns the settings by their canonical names. */
export function effectiveSettings(
  settings: ServerSettings,
  info: InfoData,
): ReadonlyMap<string, EffectiveSetting> {
  const found = new Map<string, EffectiveSetting>();
  const add = (name: string, remedy: string, value: string | number = settings.get(name)): void => {
    found.set(name, { value: String(value), remedy });
  };
  const { clients, tcpPort, tls } = info;
  // A small member lowers these two limits.
  const lowered: Readonly<Record<string, number>> = {
    'client-query-buffer-limit': clients.maxRequestBytes,
    'proto-max-bulk-len': clients.maxValueBytes,
  };
  for (const name of PARAMETERS) add(name, field(`parameters.${name}`), lowered[name]);
  for (const name of FIXED) add(name, IS_FIXED);
  add(
    'client-output-buffer-limit',
    field('parameters.client-output-buffer-limit-pubsub-hard-limit, -soft-limit or -soft-seconds'),
  );
  const memory = field('nodeType or spec.resources.limits.memory');
  add('maxmemory', memory);
  add('maxmemory-clients', memory, clients.limitBytes);
  add('maxclients', field('maxConnections'), clients.max);
  add('io-threads', field('nodeType or spec.resources.limits.cpu'), info.ioThreads.count + 1);
  add('port', field('port or spec.tlsEnabled'), tls ? 0 : tcpPort);
  add('tls-port', field('port or spec.tlsEnabled'), tls ? tcpPort : 0);
  add('availability-zone', field('topology'), info.zone);
  add('cluster-enabled', field('clusterMode'));
  add('databases', field('clusterMode'));
  // A shard serves its slots while another shard is down.
  add('cluster-require-full-coverage', IS_FIXED, 'no');
  add('replica-serve-stale-data', IS_FIXED, 'no');
  add('min-replicas-to-write', field('durability'), 0);
  // The transaction log is reported as the append-only file.
  add('appendonly', 'the transaction log cannot be disabled', 'yes');
  add('appendfsync', field('durability'), info.durability === 'sync' ? 'always' : 'everysec');
  add('save', field('snapshotRetentionLimit and spec.backups'), '');
  return found;
}
