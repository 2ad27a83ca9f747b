/** Declares and reads the flags of point-in-time recovery, which Kubernetes and local mode share. */
import type { RecoveryTarget } from '#protocol/backup/archive-tasks.ts';
import {
  ALL_TIME,
  DEFAULT_HISTORY_LIMIT,
  type HistoryQuery,
  MAX_DATABASE,
  MAX_HISTORY_LIMIT,
} from '#management/model/recovery/history.ts';
import { parseTargetTime, parseTime } from '#management/model/recovery/time.ts';
import { type Flags, type ParsedFlags, UsageError } from './subcommand.ts';

export const TIME_HELP =
  '`TIME` is an RFC 3339 time with a zone, such as `2026-03-01T14:30:00Z` or `"2026-03-01 15:30:00+01:00"`, or an age such as `10m` or `1h30m`.';

export const TARGET_OPTIONS = {
  at: {
    type: 'string',
    value: 'TIME',
    help: 'Use the data as of this time, from the log archive. `latest` is the newest restorable time.',
    fallback: 'none',
  },
  'before-flush': {
    type: 'boolean',
    help: 'Use the data as of just before the last `FLUSHALL` or `FLUSHDB` in the log archive.',
  },
  base: {
    type: 'string',
    value: 'NAME',
    help: 'The base backup to replay from. Required if two histories cover the time.',
    fallback: 'the newest one before the time',
  },
  index: {
    type: 'string',
    multiple: true,
    value: 'SHARD=N',
    help: 'The last log index to include for a shard. Repeat the flag for other shards.',
    fallback: 'the last entry up to the time',
  },
} as const satisfies Flags;

export const CLUSTER_ID_OPTIONS = {
  'cluster-id': {
    type: 'string',
    value: 'ID',
    help: 'The ID of the archived cluster, if several clusters have had its name.',
    fallback: 'selected automatically',
  },
} as const satisfies Flags;

export const HISTORY_OPTIONS = {
  since: {
    type: 'string',
    value: 'TIME',
    help: 'Omit events before this time.',
    fallback: 'the start of the archive',
  },
  until: {
    type: 'string',
    value: 'TIME',
    help: 'Omit events after this time.',
    fallback: 'the end of the archive',
  },
  hex: { type: 'boolean', help: '`KEY` is hexadecimal. Use it for a key that is not UTF-8.' },
  db: { type: 'string', value: 'N', help: 'The database that contains `KEY`.', fallback: '0' },
  limit: {
    type: 'string',
    value: 'N',
    help: `The number of events to list, up to ${MAX_HISTORY_LIMIT}. The newest are listed.`,
    fallback: String(DEFAULT_HISTORY_LIMIT),
  },
  ...CLUSTER_ID_OPTIONS,
} as const satisfies Flags;

/** Returns null if neither `--at` nor `--before-flush` is set. */
export function readTarget(options: ParsedFlags): RecoveryTarget | null {
  const { at, 'before-flush': beforeFlush, base = '' } = options;
  if (at === undefined && beforeFlush === undefined) {
    const stray = ['base', 'index', 'cluster-id'].find((flag) => options[flag] !== undefined);
    if (stray !== undefined) throw new UsageError(`--${stray} requires --at or --before-flush`);
    return null;
  }
  const rest = { base: String(base), indexes: readIndexes(options) };
  if (at === undefined) return { time: 'beforeFlush', ...rest };
  if (beforeFlush !== undefined) throw new UsageError('--at cannot be used with --before-flush');
  const parsed = parseTargetTime(String(at), Date.now());
  if ('problem' in parsed) throw new UsageError(`invalid --at ${String(at)}: ${parsed.problem}`);
  return { time: parsed.time, ...rest };
}

/** Returns '' if the flag is not set. */
export function readClusterId(options: ParsedFlags): string {
  return String(options['cluster-id'] ?? '');
}

export function readHistoryQuery(options: ParsedFlags, key: string | undefined): HistoryQuery {
  const fromMs = readTime(options, 'since') ?? ALL_TIME.fromMs;
  const toMs = readTime(options, 'until') ?? ALL_TIME.toMs;
  if (fromMs > toMs) throw new UsageError('--since must not be later than --until');
  if (key === undefined && options['db'] !== undefined) throw new UsageError('--db requires KEY');
  return {
    clusterId: readClusterId(options),
    key: key === undefined ? null : readKey(key, options).toString('base64'),
    database: readInteger(options, 'db', 0, MAX_DATABASE) ?? 0,
    period: { fromMs, toMs },
    limit: readInteger(options, 'limit', 1, MAX_HISTORY_LIMIT) ?? DEFAULT_HISTORY_LIMIT,
  };
}

function readKey(key: string, { hex }: ParsedFlags): Buffer {
  if (hex === true) {
    if (/^(?:[0-9a-f]{2})*$/i.test(key)) return Buffer.from(key, 'hex');
    throw new UsageError('with --hex, KEY must consist of pairs of hexadecimal digits');
  }
  // Node replaces the invalid bytes of an argument with this character.
  if (key.includes('\ufffd')) throw new UsageError('KEY is not UTF-8: pass its bytes with --hex');
  return Buffer.from(key);
}

function readIndexes({ index = [] }: ParsedFlags): Record<string, number> {
  const indexes: Record<string, number> = {};
  for (const given of [index].flat().map(String)) {
    const [, number, last] = /^(\d{1,4})=(\d{1,15})$/.exec(given) ?? [];
    if (last === undefined)
      throw new UsageError(`invalid --index ${given}: expected SHARD=N, such as 0001=5000`);
    const shard = number.padStart(4, '0');
    if (shard in indexes) throw new UsageError(`--index names shard ${shard} twice`);
    indexes[shard] = Number(last);
  }
  return indexes;
}

function readTime(options: ParsedFlags, flag: string): number | null {
  if (options[flag] === undefined) return null;
  const given = String(options[flag]);
  const parsed = parseTime(given, Date.now());
  if ('problem' in parsed) throw new UsageError(`invalid --${flag} ${given}: ${parsed.problem}`);
  return parsed.timeMs;
}

function readInteger(options: ParsedFlags, flag: string, min: number, max: number): number | null {
  if (options[flag] === undefined) return null;
  const given = String(options[flag]);
  if (/^\d+$/.test(given) && Number(given) >= min && Number(given) <= max) return Number(given);
  throw new UsageError(`invalid --${flag} ${given}: expected an integer from ${min} to ${max}`);
}
