/** Declares the options that are Redis parameters. They are part of the option table in options.ts. */
import { bytesOption, choiceOption, numberOption, type OptionRow, textOption } from './option.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;

const EVICTION_POLICIES = [
  'noeviction',
  'allkeys-lru',
  'allkeys-lfu',
  'allkeys-random',
  'volatile-lru',
  'volatile-lfu',
  'volatile-random',
  'volatile-ttl',
] as const;

/**
 * MemoryDB-compatible parameters, set in `spec.parameters` and equal on every member. They are replicated with the
 * settings in the log, and code reads them through `ServerSettings`.
 */
export const PARAMETER_OPTIONS = {
  maxmemoryPolicy: choiceOption({
    of: EVICTION_POLICIES,
    default: 'noeviction',
    scope: 'cluster',
    change: 'live',
    description: 'Which keys are evicted when maxmemory is reached.',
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
  busyReplyThreshold: parameter(
    'ms',
    5000,
    10,
    60_000,
    'Run time of a script after which other clients get BUSY instead of waiting.',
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
    description:
      'Idle time after which a client is disconnected, unless it is blocked or otherwise waiting for the server.',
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
    description:
      'Idle time before the kernel sends TCP keepalive probes to a client. Applies to new connections.',
  }),
  notifyKeyspaceEvents: textOption({
    default: '',
    pattern: /^[KEg$lszhxetdmnA]*$/,
    rule: "letters of K E g $ l s z h x e t d m n A, as in Redis' keyspace notifications",
    scope: 'cluster',
    change: 'live',
    description: 'Which keyspace events are published.',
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
    description: 'Execution time at which a command is recorded as a LATENCY event.',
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
    description:
      'Largest single argument or value. The default is lowered to fit a small member, as docs/reference/limits.md describes.',
  }),
  clientQueryBufferLimit: bytesOption({
    default: GIB,
    min: MIB,
    max: 2 * GIB - MIB,
    scope: 'cluster',
    change: 'live',
    description:
      'Largest command or transaction. A larger one is refused. The default is lowered to fit a small member, as docs/reference/limits.md describes.',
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
  logRetentionBytes: bytesOption({
    default: 0,
    min: 1,
    max: 1024 * GIB,
    zeroMeans: 'off',
    scope: 'cluster',
    change: 'live',
    description:
      'Log that each member keeps for the change feed beyond what its snapshots need, while disk space allows. An idle primary then also logs its time every second. Point-in-time recovery sets this parameter.',
  }),
  moduleReplyDialect: choiceOption({
    of: ['auto', 'redis', 'valkey'],
    default: 'auto',
    scope: 'cluster',
    change: 'live',
    description:
      'Whether JSON and search commands reply like the modules of Redis or of Valkey. auto: valkey for GLIDE clients, and redis for all others.',
  }),
} as const;

function parameter(
  unit: 'count' | 'ms' | 's' | 'µs',
  value: number,
  min: number,
  max: number,
  description: string,
): OptionRow<number> {
  return numberOption({
    unit,
    default: value,
    min,
    max,
    scope: 'cluster',
    change: 'live',
    description: description,
  });
}

/** Declares an output buffer limit for one class of clients. */
function bufferOption(value: number, description: string): OptionRow<number> {
  return bytesOption({
    default: value,
    min: 64 * 1024,
    max: 4 * GIB,
    zeroMeans: 'no limit',
    scope: 'cluster',
    change: 'live',
    description: description,
  });
}
