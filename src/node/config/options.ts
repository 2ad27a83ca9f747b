/**
 * Every option of a node, declared once. The type {@link Options}, argument parsing and `--help`
 * (`arguments.ts`), parameters (`parameters.ts`) and docs/OPTIONS.md (`generate.ts`) follow from this
 * table. A new option is one row here and the code that reads it.
 *
 * Rows of scope `cluster` carry MemoryDB's parameter names and defaults where MemoryDB has them.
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

/** Who this member is. */
const IDENTITY = {
  member: textOption({
    pattern: NAME,
    rule: NAME_RULE,
    why: 'Name of this member, stable over restarts: the name of its pod without the ordinal.',
  }),
  shard: textOption({
    pattern: /^[a-z0-9]{1,16}$/,
    rule: '1 to 16 lower-case letters and digits',
    why: 'Shard that this member belongs to, such as 0001.',
  }),
  cluster: textOption({
    pattern: NAME,
    rule: NAME_RULE,
    why: 'Name of the cluster; the label memorycluster of metrics.',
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
    why: 'A data member holds keyspace and log and may be primary; a log member only holds the log and votes.',
  }),
  zone: textOption({
    default: '',
    why: 'Availability zone that this member runs in; shown in status.',
  }),
  dataDir: textOption({
    pattern: /./,
    rule: 'a path',
    why: 'Directory of identity, transaction log and snapshots; one process at a time.',
  }),
} as const;

/** Node's own rule for a missing address: `::` for both, `0.0.0.0` where the kernel has no IPv6. */
const ANY = 'empty: every one, IPv4 and IPv6';

/** Where this member listens, and how it proves who it is. */
const LISTENERS = {
  clientHost: textOption({ default: '', why: `Address that the client port listens on; ${ANY}.` }),
  clientPort: port(6379, 'Port for Redis clients.'),
  peerHost: textOption({
    default: '',
    why: `Address that the peer port and the pulse port listen on; ${ANY}.`,
  }),
  peerPort: port(16379, 'Port for other members (mTLS).'),
  pulsePort: port(
    16380,
    'Port for heartbeats of other members, which a thread answers while the member is busy (mTLS).',
  ),
  sentinelPort: numberOption({
    unit: 'port',
    default: 26379,
    min: 1,
    max: 65_535,
    zeroMeans: 'none',
    why: 'Port where clients of Redis Sentinel ask for the primary, as the client port in address and TLS; only data members of a cluster of one shard listen on it.',
  }),
  metricsHost: textOption({
    default: '',
    why: `Address that probes and metrics listen on; ${ANY}.`,
  }),
  metricsPort: port(9121, 'Plain port of /livez, /readyz and /metrics.'),
  adminHost: textOption({ default: '', why: `Address that the admin API listens on; ${ANY}.` }),
  adminPort: port(9443, 'Port of the admin API (mTLS).'),
  advertiseHost: textOption({
    default: '',
    why: 'Name or address by which clients and members reach this member; empty: the address it listens on.',
  }),
  clientTlsDir: textOption({
    default: '',
    why: 'Directory with tls.crt, tls.key and ca.crt for the client port; empty: plaintext.',
  }),
  clientAuth: choiceOption({
    of: ['none', 'optional', 'required'],
    default: 'none',
    why: 'Whether clients must show a certificate that ca.crt has signed.',
  }),
  peerTlsDir: textOption({
    default: '',
    why: 'Directory with tls.crt, tls.key and ca.crt for peer links, the pulse and the admin API; empty: plaintext, for tests only.',
  }),
  tlsReloadMs: numberOption({
    unit: 'ms',
    default: 5000,
    min: 100,
    max: 3_600_000,
    why: 'How often certificate files are read again; a changed one serves new connections without a restart.',
  }),
} as const;

/** What the engine promises and how much it holds. */
const ENGINE = {
  engine: choiceOption({
    of: ['redis', 'valkey'],
    default: 'redis',
    why: 'The name that INFO and HELLO report.',
  }),
  engineVersion: choiceOption({
    of: ['6.2', '7.0', '7.1', '7.2', '7.3'],
    default: '7.2',
    why: 'Command level that INFO and HELLO report. With 7.3, SET has IFEQ, and there are DELIFEQ and the expiry of hash fields.',
  }),
  clusterMode: choiceOption({
    of: ['yes', 'no'],
    default: 'yes',
    why: 'no: clients see one plain Redis instead of a Redis Cluster: no slots, no redirects, any keys in one command; for a cluster of one shard.',
  }),
  maxmemory: bytesOption({
    default: 0,
    min: MIB,
    max: 1024 * GIB,
    zeroMeans: 'no limit',
    why: 'Bytes of keys and values at which commands that take memory are refused; set by the operator from the memory limit.',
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
    why: 'sync: a reply to a write waits until a majority has it on disk; async: it waits for the command and the lease alone, so that the last async-loss-bound-ms of acknowledged writes may be lost.',
  }),
  reads: choiceOption({
    of: ['lease', 'log'],
    default: 'lease',
    why: 'lease: a primary answers reads from memory for as long as its clock says that nobody else can have been elected; log: each read waits for an entry of the transaction log as a write does, which is right on a machine whose clocks stand while it is paused, too.',
  }),
  asyncLossBoundMs: numberOption({
    unit: 'ms',
    default: 1000,
    min: 10,
    max: 10_000,
    why: 'With durability async: how much of what was acknowledged a lost primary may take with it. Writes wait while the oldest uncommitted one is older than half of this, and are refused when nothing is committed for so long.',
  }),
  encryptionKeyFile: textOption({
    default: '',
    why: 'File with the keys that encrypt transaction log and snapshots on disk (AES-256-GCM), a line `<keyId> <64 hexadecimal digits>` each: the first for new files, also when it has come since the start, the others for reading; empty: plaintext.',
  }),
  ioThreads: numberOption({
    unit: 'count',
    default: 0,
    min: 1,
    max: 16,
    zeroMeans: 'by processors',
    why: 'Threads that serve clients, as in Redis: 1 runs commands, the others read, write and encrypt for it. By processors: 1 where there are fewer than four or only a few clients, else as many as there are, up to 5, or fewer on a small member (1 with 512 MiB, 2 with 1 GiB).',
  }),
  enableTestCommands: choiceOption({
    of: ['no', 'yes'],
    default: 'no',
    why: 'yes admits CONFIG and DEBUG, for test suites written for Redis; the operator never sets it.',
  }),
  logLevel: choiceOption({
    of: ['debug', 'info', 'warn', 'error'],
    default: 'info',
    why: 'Least severe log line that is written.',
  }),
} as const;

/** Times of elections, leases, disks and shutdown. */
const TIMING = {
  electionTimeoutMs: numberOption({
    unit: 'ms',
    default: 400,
    min: 50,
    max: 60_000,
    why: 'Shortest silence of the primary after which another member stands (drawn from [t, 1.5t)): failover in about 1.3 t. Longer than any stall of a loaded machine, or primaries change for nothing.',
  }),
  heartbeatMs: numberOption({
    unit: 'ms',
    default: 50,
    min: 5,
    max: 10_000,
    why: 'How often a primary says that it is alive while it has anything to do; at most a quarter of electionTimeoutMs, so that lost ones do not matter.',
  }),
  leasePercent: numberOption({
    unit: 'percent',
    default: 80,
    min: 10,
    max: 90,
    why: 'Part of electionTimeoutMs that a lease lasts from the sending of the round that a majority acknowledged; the rest is for clocks that run at different rates.',
  }),
  standDelayMs: numberOption({
    unit: 'ms',
    default: 200,
    min: 0,
    max: 60_000,
    why: 'How much later a log member stands, so that a data member wins where one can.',
  }),
  maxStallMs: numberOption({
    unit: 'ms',
    default: 5000,
    min: 100,
    max: 600_000,
    why: 'Longest silence of the command thread for which the pulse thread sends heartbeats in its name; a member that is busy for longer loses its shard. The time that it waits for a processor on a loaded machine does not count, up to four times as long in all.',
  }),
  clockJumpMs: numberOption({
    unit: 'ms',
    default: 250,
    min: 10,
    max: 60_000,
    why: 'Difference between wall and monotonic clock that counts as a jump and drops the lease until a quorum round; no more than a quarter of what a lease is shorter than electionTimeoutMs counts, whatever is said here.',
  }),
  diskStallMs: numberOption({
    unit: 'ms',
    default: 1000,
    min: 50,
    max: 600_000,
    why: 'Age of the oldest unsynced write at which a primary hands over, and a member no longer stands.',
  }),
  replicaMaxStalenessMs: numberOption({
    unit: 'ms',
    default: 5000,
    min: 100,
    max: 3_600_000,
    why: 'A replica that has not heard from its primary for this long answers CLUSTERDOWN instead of old data.',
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
    why: 'A peer link on which nothing arrived for this long is dialled again; above maxStallMs, or who is only busy is taken for gone.',
  }),
  livenessSilenceMs: numberOption({
    unit: 'ms',
    default: 30_000,
    min: 1000,
    max: 3_600_000,
    why: 'Silence of the command thread at which /livez fails and the kubelet restarts the container.',
  }),
  handOverTimeoutMs: numberOption({
    unit: 'ms',
    default: 15_000,
    min: 0,
    max: 600_000,
    why: 'How long a primary that is asked to stop waits for a caught-up member before it steps down.',
  }),
  farewellMs: numberOption({
    unit: 'ms',
    default: 3000,
    min: 0,
    max: 600_000,
    why: 'How long a stopping member still answers MOVED, so that clients find the new primary without an error.',
  }),
} as const;

/**
 * MemoryDB's parameters: `spec.parameters`, the same on every member. They come with the settings in the log;
 * what reads them asks `ServerSettings`.
 */
const PARAMETERS = {
  maxmemoryPolicy: choiceOption({
    of: EVICTION_POLICIES,
    default: 'noeviction',
    scope: 'cluster',
    change: 'live',
    why: 'Which keys go when maxmemory is reached.',
  }),
  maxmemorySamples: parameter('count', 3, 1, 64, 'Keys compared for one eviction.'),
  lfuLogFactor: parameter(
    'count',
    10,
    0,
    1_000_000,
    'With an LFU policy: the higher, the more uses it takes to count one more.',
  ),
  lfuDecayTime: parameter(
    'count',
    1,
    0,
    1_000_000,
    'With an LFU policy: minutes without a use that takes one off the count; 0: none does.',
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
    why: 'Idle time after which a client is closed, unless it waits for something.',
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
    why: 'Silence after which the kernel asks whether a client is still there; for new connections.',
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
    'Commands that ran longer are in SLOWLOG; -1: none.',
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
    why: 'Commands that took so long are events of LATENCY.',
  }),
  acllogMaxLen: parameter('count', 128, 1, 10_000, 'Entries that ACL LOG keeps.'),
  activeExpireEffort: parameter(
    'count',
    1,
    1,
    10,
    'Effort put into deleting expired keys: of 10 ms 2 with 1, 6 with 10 and whenever keys expire faster.',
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
    why: 'Largest command or transaction; a client that sends more is closed. The default is lowered to fit a small member (LIMITS.md).',
  }),
  clientOutputBufferLimitPubsubHardLimit: bufferOption(
    32 * MIB,
    'Messages that may wait for one subscriber; with more he is closed.',
  ),
  clientOutputBufferLimitPubsubSoftLimit: bufferOption(
    8 * MIB,
    'The same, when it has been more for as long as the next parameter says.',
  ),
  clientOutputBufferLimitPubsubSoftSeconds: parameter(
    's',
    60,
    0,
    1_000_000,
    'How long that may be.',
  ),
  hashMaxListpackEntries: parameter(
    'count',
    512,
    0,
    1_000_000,
    'Largest hash that OBJECT ENCODING calls listpack.',
  ),
  hashMaxListpackValue: parameter(
    'count',
    64,
    0,
    1_000_000,
    'Longest field or value in such a hash.',
  ),
  zsetMaxListpackEntries: parameter(
    'count',
    128,
    0,
    1_000_000,
    'Largest sorted set that OBJECT ENCODING calls listpack.',
  ),
  zsetMaxListpackValue: parameter(
    'count',
    64,
    0,
    1_000_000,
    'Longest member of such a sorted set.',
  ),
  setMaxIntsetEntries: parameter(
    'count',
    512,
    0,
    1_000_000,
    'Largest set of integers that OBJECT ENCODING calls intset.',
  ),
  trackingTableMaxKeys: parameter(
    'count',
    1_000_000,
    1,
    100_000_000,
    'Keys remembered for client-side caching.',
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

/** What may wait for a client of some class. */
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
