/** Extracts a member's key metrics from its Prometheus exposition text. */
import { printable } from '#base/printable.ts';

export interface Sample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

const LINE = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/;
const LABEL = /([a-zA-Z_]\w*)="((?:[^"\\]|\\.)*)"/g;
/** Histogram buckets are most of a member's samples, and no view uses them. */
const BUCKET = /^\w+_bucket\{.*\n/gm;

/** Parses the samples whose names start with `holdfast_`. */
export function parseSamples(text: string): readonly Sample[] {
  return text.split('\n').flatMap((line) => {
    const [, name, labels = '', value] = (line.startsWith('holdfast_') && LINE.exec(line)) || [];
    if (name === undefined) return [];
    const pairs = [...labels.matchAll(LABEL)].map(([, key, quoted]) => [
      key,
      quoted.replace(/\\(.)/g, (_, char: string) => (char === 'n' ? '\n' : char)),
    ]);
    return [{ name, labels: Object.fromEntries(pairs) as Sample['labels'], value: Number(value) }];
  });
}

/** The parts of a member's data that are in memory and in the tier file. */
export interface TierUsage {
  readonly residentBytes: number;
  readonly coldBytes: number;
}

/** The events of a change capture that wait in one shard until their streams have stored them. */
export interface CaptureOutbox {
  readonly capture: string;
  readonly backlogEvents: number;
  readonly backlogBytes: number;
  readonly capacityBytes: number;
}

/** A stream of a change capture. Its backlog is the events that some group has not acknowledged. */
export interface CaptureStream extends CaptureOutbox {
  readonly key: string;
  readonly partition: number;
  readonly state: string;
  readonly backlogAgeSeconds: number;
  /** How long the free capacity lasts at the recent rate if no group acknowledges; null if unknown or if it is full. */
  readonly lastsSeconds: number | null;
  /** Printable text; '' without a backlog. */
  readonly slowestGroup: string;
  readonly gaps: number;
}

/** The metrics that the cluster and load views use. */
export interface MemberMetrics {
  readonly role: string;
  readonly term: number;
  readonly memoryBytes: number;
  /** 0 means no limit. */
  readonly maxmemoryBytes: number;
  /** Only with data tiering. */
  readonly tier?: TierUsage;
  /** Only on a primary with a change capture. */
  readonly captures?: {
    readonly streams: readonly CaptureStream[];
    readonly outboxes: readonly CaptureOutbox[];
  };
  /** True if the member evicts keys at its limit, instead of rejecting writes. */
  readonly evicts: boolean;
  readonly keys: number;
  readonly connections: number;
  readonly commandsTotal: number;
  /** The number of sampled commands and commits, and their total durations. */
  readonly timedCommands: number;
  readonly commandSeconds: number;
  readonly commits: number;
  readonly commitSeconds: number;
  /** The replication lag of each peer in log entries, by name. Only the primary reports it. */
  readonly lag: Readonly<Record<string, number>>;
  /** The fraction of the disk that is free for writes, from 0 to 1. It is 1 if the member has no log yet. */
  readonly freeDiskFraction: number;
  /** The number of log syncs since the member started, and their total duration. */
  readonly syncs: number;
  readonly syncSeconds: number;
  /** The current typical duration of a sync, or 0 if unknown. */
  readonly usualSyncSeconds: number;
}

export function parseMemberMetrics(text: string): MemberMetrics {
  const samples = Map.groupBy(parseSamples(text.replace(BUCKET, '')), ({ name }) => name);
  const named = (name: string): readonly Sample[] => samples.get(`holdfast_${name}`) ?? [];
  const sum = (name: string): number => named(name).reduce((total, { value }) => total + value, 0);
  const diskBytes = sum('log_disk_size_bytes');
  return {
    role: named('role').find(({ value }) => value === 1)?.labels['role'] ?? '',
    term: sum('raft_term'),
    memoryBytes: sum('memory_used_bytes'),
    maxmemoryBytes: sum('maxmemory_bytes'),
    ...(sum('tier_resident_limit_bytes') > 0 && {
      tier: { residentBytes: sum('tier_resident_bytes'), coldBytes: sum('tier_cold_bytes') },
    }),
    ...(named('capture_outbox_events').length > 0 && { captures: capturesOf(named) }),
    evicts: sum('eviction_enabled') === 1,
    keys: sum('keys'),
    connections: sum('connections'),
    commandsTotal: sum('commands_total'),
    timedCommands: sum('command_duration_seconds_count'),
    commandSeconds: sum('command_duration_seconds_sum'),
    commits: sum('commit_duration_seconds_count'),
    commitSeconds: sum('commit_duration_seconds_sum'),
    lag: Object.fromEntries(
      named('replication_lag_entries').map(({ labels, value }) => [labels['peer'] ?? '', value]),
    ),
    // A member that has not joined a shard has no log and reports 0 for both metrics.
    freeDiskFraction: diskBytes === 0 ? 1 : sum('log_room_bytes') / diskBytes,
    usualSyncSeconds: sum('log_usual_sync_seconds'),
    syncs: sum('log_sync_duration_seconds_count'),
    syncSeconds: sum('log_sync_duration_seconds_sum'),
  };
}

function capturesOf(
  named: (name: string) => readonly Sample[],
): NonNullable<MemberMetrics['captures']> {
  /** Finds the non-zero sample of a metric that has the same capture and partition as `of`. */
  const find = (name: string, of: Sample['labels']): Sample | undefined =>
    named(`capture_${name}`).find(
      ({ labels, value }) =>
        value !== 0 &&
        labels['capture'] === of['capture'] &&
        labels['partition'] === of['partition'],
    );
  return {
    streams: named('capture_backlog_events').map(({ labels, value }) => ({
      capture: labels['capture'],
      partition: Number(labels['partition']),
      key: `__changes__:${labels['capture']}:${labels['partition']}`,
      state: find('stream_state', labels)?.labels['state'] ?? '',
      backlogEvents: value,
      backlogBytes: find('backlog_bytes', labels)?.value ?? 0,
      capacityBytes: find('capacity_bytes', labels)?.value ?? 0,
      backlogAgeSeconds: find('backlog_age_seconds', labels)?.value ?? 0,
      lastsSeconds: find('capacity_lasts_seconds', labels)?.value ?? null,
      slowestGroup: printable(find('slowest_group', labels)?.labels['group'] ?? ''),
      gaps: find('gaps_total', labels)?.value ?? 0,
    })),
    outboxes: named('capture_outbox_events').map(({ labels, value }) => ({
      capture: labels['capture'],
      backlogEvents: value,
      backlogBytes: find('outbox_bytes', labels)?.value ?? 0,
      capacityBytes: find('outbox_capacity_bytes', labels)?.value ?? 0,
    })),
  };
}
