/**
 * Declares every option of a node. The type {@link Options}, argument parsing and `--help` (`arguments.ts`), parameters
 * (`parameters.ts`) and docs/reference/options.md (`generate.ts`) derive from this table. To add an option, add a row
 * here and the code that reads it.
 *
 * An option with scope `cluster` is also a parameter, which users set for all members in `spec.parameters`. It has the
 * name and default of Amazon MemoryDB's parameter, if there is one.
 */
import { ENGINE_VERSIONS } from '#base/engine-version.ts';
import { LIMITS } from './limits.ts';
import { bytesOption, choiceOption, numberOption, textOption } from './option.ts';
import type { OptionRow } from './option.ts';
import { PARAMETER_OPTIONS } from './parameter-options.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;
const NAME = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
const NAME_RULE = 'lower-case letters, digits and hyphens, at most 63';

/** Options that identify this member. */
const IDENTITY = {
  member: textOption({
    pattern: NAME,
    rule: NAME_RULE,
    description:
      'Name of this member: its pod name without the ordinal. It is stable across restarts.',
  }),
  shard: textOption({
    pattern: /^[a-z0-9]{1,16}$/,
    rule: '1 to 16 lower-case letters and digits',
    description: 'Shard that this member belongs to, such as 0001.',
  }),
  cluster: textOption({
    pattern: NAME,
    rule: NAME_RULE,
    description: 'Name of the cluster, used as the metric label memorycluster.',
  }),
  namespace: textOption({
    default: 'default',
    pattern: NAME,
    rule: NAME_RULE,
    description: 'Kubernetes namespace of the cluster, for logs and metrics.',
  }),
  kind: choiceOption({
    of: ['data', 'log'],
    default: 'data',
    description:
      'A data member holds the keyspace and the log and can be the primary. A log member only holds the log and votes.',
  }),
  zone: textOption({
    default: '',
    description: 'Availability zone that this member runs in, as reported to clients.',
  }),
  dataDir: textOption({
    pattern: /./,
    rule: 'a path',
    description:
      'Directory for the identity, transaction log and snapshots. Only one process can use it at a time.',
  }),
} as const;

/** Node's default for an unspecified address is `::` (dual stack), or `0.0.0.0` if the kernel has no IPv6. */
const ANY = 'empty means all IPv4 and IPv6 addresses';

/** Options for listen addresses and TLS certificates. */
const LISTENERS = {
  clientHost: textOption({
    default: '',
    description: `Address that the client port listens on; ${ANY}.`,
  }),
  clientPort: port(6379, 'Port for Redis clients.'),
  peerHost: textOption({
    default: '',
    description: `Address that the peer port and the heartbeat port listen on; ${ANY}.`,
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
    description:
      'Port on which Redis Sentinel clients discover the primary. It uses the address and TLS settings of the client port. Only the data members of a single-shard cluster listen on it.',
  }),
  metricsHost: textOption({
    default: '',
    description: `Address that probes and metrics listen on; ${ANY}.`,
  }),
  metricsPort: port(9121, 'Plain HTTP port for /livez, /readyz and /metrics.'),
  adminHost: textOption({
    default: '',
    description: `Address that the admin API listens on; ${ANY}.`,
  }),
  adminPort: port(9443, 'Port of the admin API (mTLS).'),
  advertiseHost: textOption({
    default: '',
    description:
      'Host name or address that clients and members use to reach this member; empty means the listen address.',
  }),
  clientTlsDir: textOption({
    default: '',
    description:
      'Directory with tls.crt, tls.key and ca.crt for the client port; empty disables TLS.',
  }),
  clientAuth: choiceOption({
    of: ['none', 'optional', 'required'],
    default: 'none',
    description: 'Whether clients must present a certificate signed by ca.crt.',
  }),
  peerTlsDir: textOption({
    default: '',
    description:
      'Directory with tls.crt, tls.key and ca.crt for peer links, heartbeats and the admin API; empty disables TLS, for tests only.',
  }),
  tlsReloadMs: numberOption({
    unit: 'ms',
    default: 5000,
    min: 100,
    max: 3_600_000,
    description:
      'How often the certificate files are reloaded. New connections use a changed certificate without a restart.',
  }),
} as const;

/** Options for the engine's guarantees and capacity. */
const ENGINE = {
  engine: choiceOption({
    of: ['redis', 'valkey'],
    default: 'redis',
    description: 'The name that INFO and HELLO report.',
  }),
  engineVersion: choiceOption({
    of: ENGINE_VERSIONS,
    default: '7.2',
    description:
      'Redis version that INFO and HELLO report. 7.3 adds hash field expiry and other commands of later versions. 8.0 stores unusable vectors instead of refusing them.',
  }),
  clusterMode: choiceOption({
    of: ['yes', 'no'],
    default: 'yes',
    description:
      'no selects standalone mode: clients see a single Redis without slots or redirects, and a command can use any keys. It requires a single shard.',
  }),
  maxmemory: bytesOption({
    default: 0,
    min: MIB,
    max: 1024 * GIB,
    zeroMeans: 'no limit',
    description:
      'Memory for keys and values above which commands that need more memory are rejected. The operator derives it from the memory limit.',
  }),
  maxResidentBytes: bytesOption({
    default: 0,
    min: 32 * MIB,
    max: 1024 * GIB,
    zeroMeans: 'no data tiering',
    description:
      'Enables data tiering: the memory for keys, values and indexes, above which cold values move to a file in tier-dir. maxmemory then limits all data, in memory or not.',
  }),
  tierDir: textOption({
    default: '',
    description:
      'Directory for the file of cold values, which grows to 1.5 times maxmemory and is rebuilt at each start. Empty: the folder tier in data-dir.',
  }),
  memoryLimit: bytesOption({
    default: 0,
    min: 64 * MIB,
    max: 4096 * GIB,
    zeroMeans: 'automatic',
    description:
      'Memory of the whole member. The limits on values, replies, clients and log buffers are derived from it, as docs/reference/limits.md describes. Automatic: the size that max-resident-bytes or else maxmemory implies, or the cgroup limit if that is lower.',
  }),
  durability: choiceOption({
    of: ['sync', 'async'],
    default: 'sync',
    description:
      'sync: a write is acknowledged after a majority has it on disk. async: a write is acknowledged after it runs under a valid lease, so the last async-loss-bound-ms of acknowledged writes can be lost.',
  }),
  reads: choiceOption({
    of: ['lease', 'log'],
    default: 'lease',
    description:
      'lease: the primary serves reads from memory while it holds its lease. log: each read waits for a log entry like a write, which is safe even if clocks stop while the machine is paused.',
  }),
  asyncLossBoundMs: numberOption({
    unit: 'ms',
    default: 1000,
    min: 10,
    max: 10_000,
    description:
      'With durability async, the maximum period of acknowledged writes that a failed primary can lose. Writes wait while the oldest uncommitted write is older than half of this, and are rejected if nothing is committed for this long.',
  }),
  encryptionKeyFile: textOption({
    default: '',
    description:
      'File with the keys that encrypt the transaction log and snapshots on disk (AES-256-GCM), one `<keyId> <64 hexadecimal digits>` on each line. The first key encrypts new files, even if it was added after startup; the others only decrypt. If a key is removed, a running member re-encrypts the files that use it. Empty disables encryption.',
  }),
  ioThreads: numberOption({
    unit: 'count',
    default: 0,
    min: 1,
    max: 16,
    zeroMeans: 'automatic',
    description:
      'Number of threads that serve clients, as in Redis: one runs commands, and the other I/O threads read, write and encrypt. Automatic: 1 with fewer than four CPUs or only a few clients; otherwise one for each CPU, up to 5, or fewer on a small member (1 with 512 MiB, 2 with 1 GiB).',
  }),
  ioPath: choiceOption({
    of: ['auto', 'native', 'portable'],
    default: 'auto',
    description:
      'How sockets and the log are read and written: native uses the native I/O module and fails to start without it; portable uses only Node; auto uses the module if it loads.',
  }),
  enableTestCommands: choiceOption({
    of: ['no', 'yes'],
    default: 'no',
    description:
      'yes enables DEBUG, and changes through CONFIG SET, for Redis test suites. The operator never sets it.',
  }),
  logLevel: choiceOption({
    of: ['debug', 'info', 'warn', 'error'],
    default: 'info',
    description: 'Minimum severity of the lines that are logged.',
  }),
} as const;

/** Timeouts and intervals for elections, leases, disks and shutdown. */
const TIMING = {
  electionTimeoutMs: numberOption({
    unit: 'ms',
    default: 400,
    min: 50,
    max: 60_000,
    description:
      'Minimum time without contact from the primary before a member starts an election. The actual timeout is random in [t, 1.5t), so failover takes about 1.3t. Set it above the longest stall of a loaded machine to avoid needless failovers.',
  }),
  heartbeatMs: numberOption({
    unit: 'ms',
    default: 50,
    min: 5,
    max: 10_000,
    description:
      'Interval between heartbeats of a primary that is not idle. At most a quarter of election-timeout-ms, so that a lost heartbeat does not cause an election.',
  }),
  leasePercent: numberOption({
    unit: 'percent',
    default: 80,
    min: 10,
    max: 90,
    description:
      'Lease duration as a percentage of election-timeout-ms, counted from when the primary sent a round that a majority acknowledged. The remainder is the margin for clock drift.',
  }),
  standDelayMs: numberOption({
    unit: 'ms',
    default: 200,
    min: 0,
    max: 60_000,
    description:
      'Extra delay before a log member starts an election, so that a data member wins if possible.',
  }),
  maxStallMs: numberOption({
    unit: 'ms',
    default: 5000,
    min: 100,
    max: 600_000,
    description:
      'Longest stall of the command thread during which the heartbeat thread sends heartbeats on its behalf. A primary that stalls for longer is replaced. Time spent waiting for a CPU does not count, up to a total of four times this value.',
  }),
  clockJumpMs: numberOption({
    unit: 'ms',
    default: 250,
    min: 10,
    max: 60_000,
    description:
      'Difference between the wall clock and the monotonic clock that counts as a clock jump and drops the lease until the next quorum round. The effective value is at most a quarter of the difference between election-timeout-ms and the lease duration.',
  }),
  diskStallMs: numberOption({
    unit: 'ms',
    default: 1000,
    min: 50,
    max: 600_000,
    description:
      'Age of the oldest unsynced write at which a primary transfers leadership and a member stops starting elections.',
  }),
  replicaMaxStalenessMs: numberOption({
    unit: 'ms',
    default: 5000,
    min: 100,
    max: 3_600_000,
    description:
      'Maximum age of the data that a replica returns. A replica that is further behind sends reads to the primary, or returns CLUSTERDOWN if it cannot.',
  }),
  gossipMs: numberOption({
    unit: 'ms',
    default: 1000,
    min: 50,
    max: 60_000,
    description:
      'How often the slot map is compared with a few random members after a change. Without changes, it is compared with one member in every fifth interval.',
  }),
  peerSilenceMs: numberOption({
    unit: 'ms',
    default: 6000,
    min: 200,
    max: 600_000,
    description:
      'Time without expected data after which a peer link is reconnected. Keep it above max-stall-ms, or a busy member is treated as down.',
  }),
  livenessSilenceMs: numberOption({
    unit: 'ms',
    default: 30_000,
    min: 1000,
    max: 3_600_000,
    description:
      'Time for which the command thread can be unresponsive before /livez fails and the kubelet restarts the container.',
  }),
  handOverTimeoutMs: numberOption({
    unit: 'ms',
    default: 15_000,
    min: 0,
    max: 600_000,
    description:
      'How long a stopping primary waits for a caught-up member to take over before it steps down.',
  }),
  farewellMs: numberOption({
    unit: 'ms',
    default: 3000,
    min: 0,
    max: 600_000,
    description:
      'Shutdown grace period in which a stopping member still accepts connections and returns MOVED, so that Services and clients move to other members without errors.',
  }),
} as const;

/** Every option by its key in {@link Options}. */
export const OPTIONS = {
  ...IDENTITY,
  ...LISTENERS,
  ...ENGINE,
  ...TIMING,
  ...LIMITS,
  ...PARAMETER_OPTIONS,
} as const;

/** The same rows under the headings of the documentation. */
export const OPTION_GROUPS = [
  { title: 'Identity', rows: IDENTITY },
  { title: 'Listeners', rows: LISTENERS },
  { title: 'Engine', rows: ENGINE },
  { title: 'Timing', rows: TIMING },
  { title: 'Limits', rows: LIMITS },
  { title: 'Parameters', rows: PARAMETER_OPTIONS },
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

function port(number: number, description: string): OptionRow<number> {
  return numberOption({
    unit: 'port',
    default: number,
    min: 1,
    max: 65_535,
    zeroMeans: 'any free port',
    description: description,
  });
}
