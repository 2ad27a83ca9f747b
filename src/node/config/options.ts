/**
 * Declares every option of a node. The type {@link Options}, argument parsing and `--help` (`arguments.ts`), parameters
 * (`parameters.ts`) and docs/OPTIONS.md (`generate.ts`) derive from this table. To add an option, add a row here and
 * the code that reads it.
 *
 * Rows with scope `cluster` use MemoryDB's parameter names and defaults if MemoryDB has the parameter.
 */
import { LIMITS } from './limits.ts';
import { bytesOption, choiceOption, numberOption, textOption } from './option.ts';
import type { OptionRow } from './option.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;
const NAME = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
const NAME_RULE = 'lower-case letters, digits and hyphens, at most 63';

export const EVICTION_POLICIES = [
  'noeviction',
  'allkeys-lru',
  'allkeys-lfu',
  'allkeys-random',
  'volatile-lru',
  'volatile-lfu',
  'volatile-random',
  'volatile-ttl',
] as const;

/** Options that identify this member. */
const IDENTITY = {
  member: textOption({
    pattern: NAME,
    rule: NAME_RULE,
    why: 'Name of this member: its pod name without the ordinal. It is stable across restarts.',
  }),
  shard: textOption({
    pattern: /^[a-z0-9]{1,16}$/,
    rule: '1 to 16 lower-case letters and digits',
    why: 'Shard that this member belongs to, such as 0001.',
  }),
  cluster: textOption({
    pattern: NAME,
    rule: NAME_RULE,
    why: 'Name of the cluster, used as the metric label memorycluster.',
  }),
  namespace: textOption({
    default: 'default',
    pattern: NAME,
    rule: NAME_RULE,
    why: 'Kubernetes namespace of the cluster, for logs and metrics.',
  }),
  kind: choiceOption({
    of: ['data', 'log'],
    default: 'data',
    why: 'A data member holds the keyspace and the log and can be the primary. A log member only holds the log and votes.',
  }),
  zone: textOption({
    default: '',
    why: 'Availability zone that this member runs in; shown in status.',
  }),
  dataDir: textOption({
    pattern: /./,
    rule: 'a path',
    why: 'Directory for the identity, transaction log and snapshots. Only one process can use it at a time.',
  }),
} as const;

/** Node's default for an unspecified address is `::` (dual stack), or `0.0.0.0` if the kernel has no IPv6. */
const ANY = 'empty means all IPv4 and IPv6 addresses';

/** Options for listen addresses and TLS certificates. */
const LISTENERS = {
  clientHost: textOption({ default: '', why: `Address that the client port listens on; ${ANY}.` }),
  clientPort: port(6379, 'Port for Redis clients.'),
  peerHost: textOption({
    default: '',
    why: `Address that the peer port and the heartbeat port listen on; ${ANY}.`,
  }),
  peerPort: port(16379, 'Port for other members (mTLS).'),
  pulsePort: port(
    16380,
    'Port for heartbeats from other members (mTLS). The heartbeat thread answers them while the command thread is busy.',
  ),
  sentinelPort: numberOption({
    unit: 'port',
    default: 26379,
    min: 1,
    max: 65_535,
    zeroMeans: 'none',
    why: 'Port on which Redis Sentinel clients discover the primary. It uses the address and TLS settings of the client port. Only the data members of a single-shard cluster listen on it.',
  }),
  metricsHost: textOption({
    default: '',
    why: `Address that probes and metrics listen on; ${ANY}.`,
  }),
  metricsPort: port(9121, 'Plain HTTP port for /livez, /readyz and /metrics.'),
  adminHost: textOption({ default: '', why: `Address that the admin API listens on; ${ANY}.` }),
  adminPort: port(9443, 'Port of the admin API (mTLS).'),
  advertiseHost: textOption({
    default: '',
    why: 'Host name or address that clients and members use to reach this member; empty means the listen address.',
  }),
  clientTlsDir: textOption({
    default: '',
    why: 'Directory with tls.crt, tls.key and ca.crt for the client port; empty disables TLS.',
  }),
  clientAuth: choiceOption({
    of: ['none', 'optional', 'required'],
    default: 'none',
    why: 'Whether clients must present a certificate signed by ca.crt.',
  }),
  peerTlsDir: textOption({
    default: '',
    why: 'Directory with tls.crt, tls.key and ca.crt for peer links, heartbeats and the admin API; empty disables TLS, for tests only.',
  }),
  tlsReloadMs: numberOption({
    unit: 'ms',
    default: 5000,
    min: 100,
    max: 3_600_000,
    why: 'How often the certificate files are reloaded. New connections use a changed certificate without a restart.',
  }),
} as const;

/** Options for the engine's guarantees and capacity. */
const ENGINE = {
  engine: choiceOption({
    of: ['redis', 'valkey'],
    default: 'redis',
    why: 'The name that INFO and HELLO report.',
  }),
  engineVersion: choiceOption({
    of: ['6.2', '7.0', '7.1', '7.2', '7.3'],
    default: '7.2',
    why: 'Redis version that INFO and HELLO report. 7.3 adds SET IFEQ, DELIFEQ and hash field expiry.',
  }),
  clusterMode: choiceOption({
    of: ['yes', 'no'],
    default: 'yes',
    why: 'no selects standalone mode: clients see a single Redis without slots or redirects, and a command can use any keys. It requires a single shard.',
  }),
  maxmemory: bytesOption({
    default: 0,
    min: MIB,
    max: 1024 * GIB,
    zeroMeans: 'no limit',
    why: 'Memory for keys and values above which commands that need more memory are rejected. The operator derives it from the memory limit.',
  }),
  memoryLimit: bytesOption({
    default: 0,
    min: 64 * MIB,
    max: 4096 * GIB,
    zeroMeans: 'automatic',
    why: 'Memory of the whole member. The limits on values, replies, clients and log buffers are derived from it (LIMITS.md). Automatic: the size that maxmemory implies, or the cgroup limit if that is lower.',
  }),
  durability: choiceOption({
    of: ['sync', 'async'],
    default: 'sync',
    why: 'sync: a write is acknowledged after a majority has it on disk. async: a write is acknowledged after it runs under a valid lease, so the last async-loss-bound-ms of acknowledged writes can be lost.',
  }),
  reads: choiceOption({
    of: ['lease', 'log'],
    default: 'lease',
    why: 'lease: the primary serves reads from memory while it holds its lease. log: each read waits for a log entry like a write, which is safe even if clocks stop while the machine is paused.',
  }),
  asyncLossBoundMs: numberOption({
    unit: 'ms',
    default: 1000,
    min: 10,
    max: 10_000,
    why: 'With durability async, the maximum period of acknowledged writes that a failed primary can lose. Writes wait while the oldest uncommitted write is older than half of this, and are rejected if nothing is committed for this long.',
  }),
  encryptionKeyFile: textOption({
    default: '',
    why: 'File with the keys that encrypt the transaction log and snapshots on disk (AES-256-GCM), one `<keyId> <64 hexadecimal digits>` on each line. The first key encrypts new files, even if it was added after startup; the others only decrypt. Empty disables encryption.',
  }),
  ioThreads: numberOption({
    unit: 'count',
    default: 0,
    min: 1,
    max: 16,
    zeroMeans: 'automatic',
    why: 'Number of threads that serve clients, as in Redis: one runs commands, and the other I/O threads read, write and encrypt. Automatic: 1 with fewer than four CPUs or only a few clients; otherwise one for each CPU, up to 5, or fewer on a small member (1 with 512 MiB, 2 with 1 GiB).',
  }),
  enableTestCommands: choiceOption({
    of: ['no', 'yes'],
    default: 'no',
    why: 'yes enables CONFIG and DEBUG for Redis test suites. The operator never sets it.',
  }),
  logLevel: choiceOption({
    of: ['debug', 'info', 'warn', 'error'],
    default: 'info',
    why: 'Minimum severity of the lines that are logged.',
  }),
} as const;

/** Timeouts and intervals for elections, leases, disks and shutdown. */
const TIMING = {
  electionTimeoutMs: numberOption({
    unit: 'ms',
    default: 400,
    min: 50,
    max: 60_000,
    why: 'Minimum time without contact from the primary before a member starts an election. The actual timeout is random in [t, 1.5t), so failover takes about 1.3t. Set it above the longest stall of a loaded machine to avoid needless failovers.',
  }),
  heartbeatMs: numberOption({
    unit: 'ms',
    default: 50,
    min: 5,
    max: 10_000,
    why: 'Interval between heartbeats of a primary that is not idle. At most a quarter of election-timeout-ms, so that a lost heartbeat does not cause an election.',
  }),
  leasePercent: numberOption({
    unit: 'percent',
    default: 80,
    min: 10,
    max: 90,
    why: 'Lease duration as a percentage of election-timeout-ms, counted from when the primary sent a round that a majority acknowledged. The remainder is the margin for clock drift.',
  }),
  standDelayMs: numberOption({
    unit: 'ms',
    default: 200,
    min: 0,
    max: 60_000,
    why: 'Extra delay before a log member starts an election, so that a data member wins if possible.',
  }),
  maxStallMs: numberOption({
    unit: 'ms',
    default: 5000,
    min: 100,
    max: 600_000,
    why: 'Longest stall of the command thread during which the heartbeat thread sends heartbeats on its behalf. A primary that stalls for longer is replaced. Time spent waiting for a CPU does not count, up to a total of four times this value.',
  }),
  clockJumpMs: numberOption({
    unit: 'ms',
    default: 250,
    min: 10,
    max: 60_000,
    why: 'Difference between the wall clock and the monotonic clock that counts as a clock jump and drops the lease until the next quorum round. The effective value is at most a quarter of the difference between election-timeout-ms and the lease duration.',
  }),
  diskStallMs: numberOption({
    unit: 'ms',
    default: 1000,
    min: 50,
    max: 600_000,
    why: 'Age of the oldest unsynced write at which a primary transfers leadership and a member stops starting elections.',
  }),
  replicaMaxStalenessMs: numberOption({
    unit: 'ms',
    default: 5000,
    min: 100,
    max: 3_600_000,
    why: 'Time without contact from the primary after which a replica returns CLUSTERDOWN instead of stale data.',
  }),
  gossipMs: numberOption({
    unit: 'ms',
    default: 1000,
    min: 50,
    max: 60_000,
    why: 'How often the slot map is compared with a few random members.',
  }),
  peerSilenceMs: numberOption({
    unit: 'ms',
    default: 6000,
    min: 200,
    max: 600_000,
    why: 'Time without incoming data after which a peer link is reconnected. Keep it above max-stall-ms, or a busy member is treated as down.',
  }),
  livenessSilenceMs: numberOption({
    unit: 'ms',
    default: 30_000,
    min: 1000,
    max: 3_600_000,
    why: 'Time for which the command thread can be unresponsive before /livez fails and the kubelet restarts the container.',
  }),
  handOverTimeoutMs: numberOption({
    unit: 'ms',
    default: 15_000,
    min: 0,
    max: 600_000,
    why: 'How long a stopping primary waits for a caught-up member to take over before it steps down.',
  }),
  farewellMs: numberOption({
    unit: 'ms',
    default: 3000,
    min: 0,
    max: 600_000,
    why: 'Shutdown grace period in which a stopping member still returns MOVED, so that clients find the new primary without errors.',
  }),
} as const;

/**
 * MemoryDB-compatible parameters, set in `spec.parameters` and equal on every member. They are replicated with the
 * settings in the log, and code reads them through `ServerSettings`.
 */
const PARAMETERS = {
  maxmemoryPolicy: choiceOption({
    of: EVICTION_POLICIES,
    default: 'noeviction',
    scope: 'cluster',
    change: 'live',
    why: 'Which keys are evicted when maxmemory is reached.',
  }),
  maxmemorySamples: parameter('count', 3, 1, 64, 'Number of keys sampled for each eviction.'),
  lfuLogFactor: parameter(
    'count',
    10,
    0,
    1_000_000,
    'With an LFU policy, a higher factor requires more accesses to increment the frequency counter of a key.',
  ),
  lfuDecayTime: parameter(
    'count',
    1,
    0,
    1_000_000,
    'With an LFU policy, the idle minutes after which the frequency counter of a key is decremented; 0 disables decay.',
  ),
  idleTimeoutSeconds: numberOption({
    name: 'timeout',
    unit: 's',
    default: 0,
    min: 20,
    max: 1_000_000_000,
    zeroMeans: 'never',
    scope: 'cluster',
    change: 'live',
    why: 'Idle time after which a client is disconnected, unless it is blocked or otherwise waiting for the server.',
  }),
  tcpKeepaliveSeconds: numberOption({
    name: 'tcp-keepalive',
    unit: 's',
    default: 300,
    min: 1,
    max: 1_000_000,
    zeroMeans: 'off',
    scope: 'cluster',
    change: 'live',
    why: 'Idle time before the kernel sends TCP keepalive probes to a client. Applies to new connections.',
  }),
  notifyKeyspaceEvents: textOption({
    default: '',
    pattern: /^[KEg$lszhxetdmnA]*$/,
    rule: "letters of K E g $ l s z h x e t d m n A, as in Redis' keyspace notifications",
    scope: 'cluster',
    change: 'live',
    why: 'Which keyspace events are published.',
  }),
  slowlogLogSlowerThan: parameter(
    'µs',
    10_000,
    -1,
    1_000_000_000,
    'Execution time above which a command is recorded in SLOWLOG; -1 disables the log.',
  ),
  slowlogMaxLen: parameter('count', 128, 0, 100_000, 'Entries that SLOWLOG keeps.'),
  latencyMonitorThreshold: numberOption({
    unit: 'ms',
    default: 0,
    min: 1,
    max: 1_000_000_000,
    zeroMeans: 'off',
    scope: 'cluster',
    change: 'live',
    why: 'Execution time at which a command is recorded as a LATENCY event.',
  }),
  acllogMaxLen: parameter('count', 128, 1, 10_000, 'Entries that ACL LOG keeps.'),
  activeExpireEffort: parameter(
    'count',
    1,
    1,
    10,
    'Effort spent on deleting expired keys. Of every 10 ms, effort 1 uses 2 ms and effort 10 uses 6 ms. Up to 6 ms are also used whenever keys expire faster than they are deleted.',
  ),
  protoMaxBulkLen: bytesOption({
    default: 512 * MIB,
    min: MIB,
    max: 2 * GIB - MIB,
    scope: 'cluster',
    change: 'live',
    why: 'Largest single argument or value. The default is lowered to fit a small member (LIMITS.md).',
  }),
  clientQueryBufferLimit: bytesOption({
    default: GIB,
    min: MIB,
    max: 2 * GIB - MIB,
    scope: 'cluster',
    change: 'live',
    why: 'Largest command or transaction. A client that sends more is disconnected. The default is lowered to fit a small member (LIMITS.md).',
  }),
  clientOutputBufferLimitPubsubHardLimit: bufferOption(
    32 * MIB,
    'Maximum size of the messages queued for one subscriber. A subscriber that exceeds it is disconnected.',
  ),
  clientOutputBufferLimitPubsubSoftLimit: bufferOption(
    8 * MIB,
    'A subscriber whose queued messages exceed this size for client-output-buffer-limit-pubsub-soft-seconds is disconnected.',
  ),
  clientOutputBufferLimitPubsubSoftSeconds: parameter(
    's',
    60,
    0,
    1_000_000,
    'How long a subscriber can stay above client-output-buffer-limit-pubsub-soft-limit.',
  ),
  hashMaxListpackEntries: parameter(
    'count',
    512,
    0,
    1_000_000,
    'Maximum number of fields in a hash that OBJECT ENCODING reports as listpack.',
  ),
  hashMaxListpackValue: parameter(
    'count',
    64,
    0,
    1_000_000,
    'Maximum length of a field or value in a hash that OBJECT ENCODING reports as listpack.',
  ),
  zsetMaxListpackEntries: parameter(
    'count',
    128,
    0,
    1_000_000,
    'Maximum number of members in a sorted set that OBJECT ENCODING reports as listpack.',
  ),
  zsetMaxListpackValue: parameter(
    'count',
    64,
    0,
    1_000_000,
    'Maximum length of a member in a sorted set that OBJECT ENCODING reports as listpack.',
  ),
  setMaxIntsetEntries: parameter(
    'count',
    512,
    0,
    1_000_000,
    'Maximum number of members in a set of integers that OBJECT ENCODING reports as intset.',
  ),
  trackingTableMaxKeys: parameter(
    'count',
    1_000_000,
    1,
    100_000_000,
    'Maximum number of keys tracked for client-side caching.',
  ),
} as const;

/** Every option by its key in {@link Options}. */
export const OPTIONS = {
  ...IDENTITY,
  ...LISTENERS,
  ...ENGINE,
  ...TIMING,
  ...LIMITS,
  ...PARAMETERS,
} as const;

/** The same rows under the headings of the documentation. */
export const OPTION_GROUPS = [
  { title: 'Identity', rows: IDENTITY },
  { title: 'Listeners', rows: LISTENERS },
  { title: 'Engine', rows: ENGINE },
  { title: 'Timing', rows: TIMING },
  { title: 'Limits', rows: LIMITS },
  { title: 'Parameters', rows: PARAMETERS },
] as const;

export type OptionKey = keyof typeof OPTIONS;

/** The values of all options; every one is within its bounds. */
export type Options = {
  readonly [Key in OptionKey]: (typeof OPTIONS)[Key] extends OptionRow<infer T> ? T : never;
};

export const OPTION_KEYS = Object.keys(OPTIONS) as OptionKey[];

/** The row of `key`, for code that treats all rows alike. */
export function optionRow(key: OptionKey): OptionRow<unknown> {
  return OPTIONS[key] as OptionRow<unknown>;
}

function port(number: number, why: string): OptionRow<number> {
  return numberOption({
    unit: 'port',
    default: number,
    min: 1,
    max: 65_535,
    zeroMeans: 'any free port',
    why,
  });
}

function parameter(
  unit: 'count' | 's' | 'µs',
  value: number,
  min: number,
  max: number,
  why: string,
): OptionRow<number> {
  return numberOption({
    unit,
    default: value,
    min,
    max,
    scope: 'cluster',
    change: 'live',
    why,
  });
}

/** Declares an output buffer limit for one class of clients. */
function bufferOption(value: number, why: string): OptionRow<number> {
  return bytesOption({
    default: value,
    min: 64 * 1024,
    max: 4 * GIB,
    zeroMeans: 'no limit',
    scope: 'cluster',
    change: 'live',
    why,
  });
}
