/** Reads the figures of a member out of what it serves to Prometheus. */

export interface Sample {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

const LINE = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/;
const LABEL = /([a-zA-Z_]\w*)="((?:[^"\\]|\\.)*)"/g;

/** Samples whose names begin with `holdfast_`. */
export function samplesOf(text: string): readonly Sample[] {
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

/** What people ask of a member. */
export interface MemberFigures {
  readonly role: string;
  readonly memoryBytes: number;
  /** 0: no limit. */
  readonly maxmemoryBytes: number;
  readonly keys: number;
  readonly connections: number;
  readonly commandsTotal: number;
  /** How many entries the logs of others are behind, by name; only the primary knows. */
  readonly lag: Readonly<Record<string, number>>;
  /** The part of the disk that writes may still take, from 0 to 1; 1 where there is no log yet. */
  readonly roomShare: number;
  /** Syncs of the log since its start, and how long they took in all. */
  readonly syncs: number;
  readonly syncSeconds: number;
  /** What one takes at present; 0: unknown. */
  readonly usualSyncSeconds: number;
}

export function figuresOf(text: string): MemberFigures {
  const samples = samplesOf(text);
  const named = (name: string): readonly Sample[] =>
    samples.filter((sample) => sample.name === `holdfast_${name}`);
  const sum = (name: string): number => named(name).reduce((total, { value }) => total + value, 0);
  const diskBytes = sum('log_disk_size_bytes');
  return {
    role: named('role').find(({ value }) => value === 1)?.labels['role'] ?? '',
    memoryBytes: sum('memory_used_bytes'),
    maxmemoryBytes: sum('maxmemory_bytes'),
    keys: sum('keys'),
    connections: sum('connections'),
    commandsTotal: sum('commands_total'),
    lag: Object.fromEntries(
      named('replication_lag_entries').map(({ labels, value }) => [labels['peer'] ?? '', value]),
    ),
    // a member that is not formed has no log, and says 0 of both
    roomShare: diskBytes === 0 ? 1 : sum('log_room_bytes') / diskBytes,
    usualSyncSeconds: sum('log_usual_sync_seconds'),
    syncs: sum('log_sync_duration_seconds_count'),
    syncSeconds: sum('log_sync_duration_seconds_sum'),
  };
}
