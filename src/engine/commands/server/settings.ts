/**
 * Holds a member's settings under their old and new Redis names, with the Redis defaults. The `spec.parameters` that
 * have an effect arrive through the log; with test commands, CONFIG SET can set any setting. Most settings are only
 * stored, so that test suites written for Redis can set them. Encoding thresholds are copied to `Keyspace.limits`, and
 * other settings are passed to their consumers when they change. Unknown names are stored unchanged.
 */
import type { EncodingLimits } from '#storage/keyspace/encodings.ts';
import { formatEventClasses, parseEventClasses } from '#storage/keyspace/key-events.ts';
import { EVICTION_POLICIES } from '#storage/keyspace/memory/eviction.ts';
import { LONGEST_BYTES } from '#storage/keyspace/record.ts';
import { bytesOf } from './memory-amount.ts';
import {
  changeOutputBufferLimits,
  type OutputBufferLimit,
  outputBufferLimitOf,
  outputBufferRule,
  setOutputBufferLimit,
} from './output-buffer-limits.ts';

const OUTPUT_BUFFERS = 'client-output-buffer-limit';

type Kind =
  'text' | 'bytes' | 'switch' | 'number' | 'events' | 'output-buffers' | readonly string[];

const PERCENTILES = 'latency-tracking-info-percentiles';

/** The minimum and maximum of a number or size, as in Redis. */
type Bounds = readonly [least: number, most: number | bigint];
const INT: Bounds = [0, 2_147_483_647];
const MAX_INT64 = 9_223_372_036_854_775_807n;

/** Each setting's kind, default and bounds. Omitted bounds are 0 and the maximum 64-bit integer. */
const DEFAULTS: Readonly<Record<string, readonly [Kind, string, Bounds?]>> = {
  'acllog-max-len': ['number', '128'],
  activedefrag: ['switch', 'no'],
  activerehashing: ['switch', 'yes'],
  'active-expire-effort': ['number', '1', [1, 10]],
  appendfsync: [['everysec', 'always', 'no'], 'always'],
  appendonly: ['switch', 'yes'],
  'auto-aof-rewrite-percentage': ['number', '100', INT],
  bind: ['text', '* -::*'],
  'busy-reply-threshold': ['number', '5000'],
  [OUTPUT_BUFFERS]: [
    'output-buffers',
    'normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60',
  ],
  'client-query-buffer-limit': ['bytes', '1073741824', [1_048_576, MAX_INT64]],
  'cluster-allow-pubsubshard-when-down': ['switch', 'yes'],
  'cluster-allow-reads-when-down': ['switch', 'no'],
  'cluster-enabled': ['switch', 'yes'],
  'cluster-node-timeout': ['number', '15000'],
  'cluster-require-full-coverage': ['switch', 'yes'],
  databases: ['number', '1'],
  dbfilename: ['text', 'dump.rdb'],
  dir: ['text', '/'],
  'hash-max-listpack-entries': ['number', '512'],
  'hash-max-listpack-value': ['bytes', '64'],
  'hll-sparse-max-bytes': ['bytes', '3000'],
  hz: ['number', '10', INT],
  'io-threads': ['number', '1'],
  'latency-monitor-threshold': ['number', '0'],
  'latency-tracking': ['switch', 'yes'],
  [PERCENTILES]: ['text', '50 99 99.9'],
  'lazyfree-lazy-eviction': ['switch', 'no'],
  'lazyfree-lazy-expire': ['switch', 'no'],
  'lazyfree-lazy-server-del': ['switch', 'no'],
  'lazyfree-lazy-user-del': ['switch', 'no'],
  'lazyfree-lazy-user-flush': ['switch', 'no'],
  'lfu-decay-time': ['number', '1', INT],
  'lfu-log-factor': ['number', '10', INT],
  'list-compress-depth': ['number', '0', INT],
  'list-max-listpack-size': ['number', '-2', [-2_147_483_648, 2_147_483_647]],
  'log-retention-bytes': ['bytes', '0'],
  loglevel: [['debug', 'verbose', 'notice', 'warning', 'nothing'], 'notice'],
  maxclients: ['number', '10000', [1, 4_294_967_295]],
  maxmemory: ['bytes', '0'],
  'maxmemory-clients': ['text', '0'],
  'maxmemory-eviction-tenacity': ['number', '10', [0, 100]],
  'maxmemory-policy': [EVICTION_POLICIES, 'noeviction'],
  'maxmemory-samples': ['number', '5', [1, 64]],
  'min-replicas-max-lag': ['number', '10', INT],
  'min-replicas-to-write': ['number', '0', INT],
  'module-reply-dialect': [['auto', 'redis', 'valkey'], 'auto'],
  'notify-keyspace-events': ['events', ''],
  port: ['number', '6379', [0, 65_535]],
  'proto-max-bulk-len': ['bytes', '536870912', [1_048_576, MAX_INT64]],
  rdbcompression: ['switch', 'yes'],
  'rdb-key-save-delay': ['number', '0'],
  'repl-timeout': ['number', '60', [1, 2_147_483_647]],
  'replica-read-only': ['switch', 'yes'],
  'replica-serve-stale-data': ['switch', 'yes'],
  requirepass: ['text', ''],
  'sanitize-dump-payload': [['no', 'yes', 'clients'], 'no'],
  save: ['text', ''],
  'set-max-intset-entries': ['number', '512'],
  'set-max-listpack-entries': ['number', '128'],
  'set-max-listpack-value': ['number', '64'],
  'slowlog-log-slower-than': ['number', '10000', [-1, MAX_INT64]],
  'slowlog-max-len': ['number', '128'],
  'stop-writes-on-bgsave-error': ['switch', 'yes'],
  'stream-node-max-bytes': ['bytes', '4096'],
  'stream-node-max-entries': ['number', '100'],
  'tcp-keepalive': ['number', '300', INT],
  timeout: ['number', '0', INT],
  'tracking-table-max-keys': ['number', '1000000'],
  'zset-max-listpack-entries': ['number', '128'],
  'zset-max-listpack-value': ['bytes', '64'],
};

/** Maps each alias to its canonical name. */
const ALIASES: Readonly<Record<string, string>> = {
  'hash-max-ziplist-entries': 'hash-max-listpack-entries',
  'hash-max-ziplist-value': 'hash-max-listpack-value',
  'list-max-ziplist-size': 'list-max-listpack-size',
  'lua-time-limit': 'busy-reply-threshold',
  'min-slaves-max-lag': 'min-replicas-max-lag',
  'min-slaves-to-write': 'min-replicas-to-write',
  'slave-read-only': 'replica-read-only',
  'slave-serve-stale-data': 'replica-serve-stale-data',
  'zset-max-ziplist-entries': 'zset-max-listpack-entries',
  'zset-max-ziplist-value': 'zset-max-listpack-value',
};

const LIMITS = {
  'hash-max-listpack-entries': 'hashMaxListpackEntries',
  'hash-max-listpack-value': 'hashMaxListpackValue',
  'list-max-listpack-size': 'listMaxListpackSize',
  'set-max-intset-entries': 'setMaxIntsetEntries',
  'set-max-listpack-entries': 'setMaxListpackEntries',
  'set-max-listpack-value': 'setMaxListpackValue',
  'stream-node-max-bytes': 'streamNodeMaxBytes',
  'stream-node-max-entries': 'streamNodeMaxEntries',
  'zset-max-listpack-entries': 'zsetMaxListpackEntries',
  'zset-max-listpack-value': 'zsetMaxListpackValue',
} as const satisfies Record<string, keyof EncodingLimits>;

/** Settings that can be set only at process start. */
const IMMUTABLE = new Set(['cluster-enabled', 'databases', 'enable-debug-command', 'io-threads']);

export class ServerSettings {
  /** `proto-max-bulk-len`. */
  maxStringBytes = 0;
  /** `maxmemory`; 0 for none. */
  maxmemoryBytes = 0;
  /** The limit on the data in memory: `max-resident-bytes` with data tiering, and otherwise `maxmemory`. */
  residentLimitBytes = 0;
  /** `hll-sparse-max-bytes`. */
  maxSparseBytes = 0;
  /** `notify-keyspace-events` as a bit mask. The text form omits some classes. */
  eventClasses = 0;
  readonly #limits: EncodingLimits;
  readonly #maxResidentBytes: number;
  readonly #values = new Map<string, string>();
  #lastParameters: ReadonlyMap<string, string> = new Map();

  /**
   * @param limits updated whenever the setting of the same name changes.
   * @param maxResidentBytes 0 without data tiering.
   */
  constructor(limits: EncodingLimits, maxResidentBytes = 0) {
    this.#maxResidentBytes = maxResidentBytes;
    this.#limits = limits;
    for (const [name, [, value]] of Object.entries(DEFAULTS)) this.#values.set(name, value);
    this.#derive();
  }

  /** Caches the values that commands read on every call. */
  #derive(): void {
    this.maxStringBytes = Math.min(this.number('proto-max-bulk-len'), LONGEST_BYTES);
    this.maxmemoryBytes = this.number('maxmemory');
    this.residentLimitBytes = this.#maxResidentBytes || this.maxmemoryBytes;
    this.maxSparseBytes = this.number('hll-sparse-max-bytes');
  }

  /** Returns all setting names, including aliases. */
  names(): readonly string[] {
    return [...this.#values.keys(), ...Object.keys(ALIASES)];
  }

  /** Returns the canonical name for `name`, ignoring case. */
  canonical(name: string): string {
    const lower = name.toLowerCase();
    return Object.hasOwn(ALIASES, lower) ? ALIASES[lower] : lower;
  }

  /** Returns the value, or '' if the setting does not exist. */
  get(name: string): string {
    return this.#values.get(this.canonical(name)) ?? '';
  }

  /** Returns the value of a numeric or size setting. */
  number(name: string): number {
    return Number(this.get(name));
  }

  /** The output buffer limit for normal clients. */
  get replyLimit(): OutputBufferLimit {
    return outputBufferLimitOf(this.get(OUTPUT_BUFFERS), 'normal');
  }

  /** The output buffer limit for subscribers. */
  get subscriberLimit(): OutputBufferLimit {
    return outputBufferLimitOf(this.get(OUTPUT_BUFFERS), 'pubsub');
  }

  /** Returns the Redis error message if `value` is invalid for the setting, otherwise null. */
  validationError(name: string, value: string): string | null {
    if (IMMUTABLE.has(this.canonical(name))) return "can't set immutable config";
    return this.formatError(name, value);
  }

  /** Like {@link validationError}, but also accepts valid values of immutable settings. */
  formatError(name: string, value: string): string | null {
    const canonical = this.canonical(name);
    if (canonical === PERCENTILES) return percentilesRule(value);
    if (!Object.hasOwn(DEFAULTS, canonical)) return null;
    const [kind, , bounds] = DEFAULTS[canonical];
    switch (kind) {
      case 'text':
        return null;
      case 'output-buffers':
        return outputBufferRule(value);
      case 'bytes':
        return bytesRule(value, bounds);
      case 'switch':
        return /^(yes|no)$/i.test(value) ? null : "argument must be 'yes' or 'no'";
      case 'number':
        return numberRule(value, bounds);
      case 'events':
        if (parseEventClasses(value) !== undefined) return null;
        return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
      default:
        if (kind.includes(value.toLowerCase())) return null;
        return `argument(s) must be one of the following: ${kind.join(', ')}`;
    }
  }

  /** Applies the cluster-wide parameters. A parameter that is unchanged since the last call keeps its current value. */
  applyParameters(parameters: ReadonlyMap<string, string>): void {
    for (const [name, value] of parameters) {
      if (this.#lastParameters.get(name) !== value) this.set(name, value);
    }
    this.#lastParameters = parameters;
  }

  /** Returns a valid value as CONFIG GET would print it, so that equivalent values have the same text. */
  normalized(name: string, value: string): string {
    const canonical = this.canonical(name);
    if (canonical === PERCENTILES) return value.split(' ').filter(Boolean).map(Number).join(' ');
    // This setting is text because it can also be a percentage.
    if (canonical === 'maxmemory-clients' && bytesOf(value) >= 0) return String(bytesOf(value));
    const kind = Object.hasOwn(DEFAULTS, canonical) ? DEFAULTS[canonical][0] : 'text';
    if (kind === 'bytes') return String(bytesOf(value));
    if (kind === 'events') return formatEventClasses(parseEventClasses(value) ?? 0);
    if (kind === 'output-buffers') return changeOutputBufferLimits(this.get(canonical), value);
    return kind === 'text' ? value : value.toLowerCase();
  }

  /** Sets a value that {@link validationError} has accepted. */
  set(name: string, value: string): void {
    const canonical = this.canonical(name);
    const buffers = setOutputBufferLimit(this.get(OUTPUT_BUFFERS), canonical, value);
    if (buffers !== null) {
      this.#values.set(OUTPUT_BUFFERS, buffers);
      return;
    }
    const kept = this.normalized(canonical, value);
    if (canonical === 'notify-keyspace-events') this.eventClasses = parseEventClasses(value) ?? 0;
    this.#values.set(canonical, kept);
    this.#derive();
    if (isLimit(canonical)) this.#limits[LIMITS[canonical]] = Number(kept);
  }
}

function isLimit(name: string): name is keyof typeof LIMITS {
  return Object.hasOwn(LIMITS, name);
}

function percentilesRule(value: string): string | null {
  const numbers = value.split(' ').filter((text) => text !== '');
  if (numbers.some((text) => Number.isNaN(Number(text))))
    return `Invalid ${PERCENTILES} parameters`;
  if (numbers.every((text) => Number(text) >= 0 && Number(text) <= 100)) return null;
  return `${PERCENTILES} parameters should sit between [0.0,100.0]`;
}

function numberRule(value: string, bounds?: Bounds): string | null {
  if (!/^-?\d{1,19}$/.test(value)) return "argument couldn't be parsed into an integer";
  return boundsRule(BigInt(value), bounds);
}

function bytesRule(value: string, bounds?: Bounds): string | null {
  const bytes = bytesOf(value);
  return Number.isNaN(bytes)
    ? 'argument must be a memory value'
    : boundsRule(BigInt(bytes), bounds);
}

function boundsRule(value: bigint, [least, most]: Bounds = [0, MAX_INT64]): string | null {
  if (value >= least && value <= most) return null;
  return `argument must be between ${least} and ${most} inclusive`;
}
