/**
 * Chooses among the archived clusters that have one name. Other namespaces, re-created clusters and standbys share a
 * name, so the choice never depends on which archive is the newest or contains a flush.
 */
import type { ArchiveSummary, WritePeriod } from './lineage.ts';

/** Keeps a message within the 4 KiB of a pod's termination message. */
const MAX_LISTED = 12;

export interface ClusterQuery {
  /** The namespace whose clusters come first; '' for none. */
  readonly namespace: string;
  /** Selects the cluster of a line that accepted writes at this time; Infinity for the newest. */
  readonly timeMs: number;
}

interface Term extends WritePeriod {
  readonly cluster: ArchiveSummary;
}

/**
 * Returns the ID of the only candidate, or that of a cluster in their line of descent. Returns null if the user must
 * choose.
 */
export function chooseCluster(
  all: readonly ArchiveSummary[],
  { namespace, timeMs }: ClusterQuery,
): string | null {
  const hasOwn = namespace !== '' && all.some((one) => one.namespace === namespace);
  // An archive whose namespace is unknown may belong to this one.
  const candidates = hasOwn ? all.filter((one) => [namespace, ''].includes(one.namespace)) : all;
  const line = lineOf(candidates);
  if (line === null && candidates.length !== 1) return null;
  const term = line?.findLast(({ fromMs }) => fromMs <= timeMs) ?? line?.[0];
  const { clusterId } = term?.cluster ?? candidates[0];
  // The database has moved if a standby in another namespace took over from the chosen cluster.
  const hasMoved = termsOf(all.filter((one) => !candidates.includes(one))).some(
    (next) =>
      next.isPromotion &&
      next.parentId === clusterId &&
      next.fromMs >= (term?.toMs ?? 0) &&
      next.fromMs <= timeMs,
  );
  return hasMoved ? null : clusterId;
}

/**
 * Returns the write periods in order, if each begins with the data of the previous one and after that has ended. A
 * cluster without such periods must be a standby of a candidate, and so has no data of its own.
 */
function lineOf(candidates: readonly ArchiveSummary[]): Term[] | null {
  const terms = termsOf(candidates);
  const continues = (previous: Term, next: Term): boolean =>
    previous.cluster === next.cluster ||
    (next.parentId === previous.cluster.clusterId && previous.toMs <= next.fromMs);
  const isRelated = ({ writes, sourceId }: ArchiveSummary): boolean =>
    writes.length > 0 || candidates.some(({ clusterId }) => clusterId === sourceId);
  const isLine = terms.slice(1).every((next, at) => continues(terms[at], next));
  return terms.length > 0 && isLine && candidates.every(isRelated) ? terms : null;
}

function termsOf(clusters: readonly ArchiveSummary[]): Term[] {
  return clusters
    .flatMap((cluster) => cluster.writes.map((period) => ({ ...period, cluster })))
    .sort((a, b) => a.fromMs - b.fromMs);
}

/** Lists the clusters for a refusal, the most recent first. */
export function describeClusters(all: readonly ArchiveSummary[]): string {
  const sorted = all.toSorted((a, b) => (b.window?.toMs ?? 0) - (a.window?.toMs ?? 0));
  const omitted = all.length > MAX_LISTED ? [`and ${all.length - MAX_LISTED} more`] : [];
  return [...sorted.slice(0, MAX_LISTED).map(describeCluster), ...omitted].join('; ');
}

function describeCluster(summary: ArchiveSummary): string {
  const { clusterId, namespace, window, size } = summary;
  const time = (timeMs: number): string => new Date(timeMs).toISOString();
  const facts = [
    namespace === '' ? 'unknown namespace' : `namespace ${namespace}`,
    describeRole(summary),
    window === null ? 'no restorable time' : `${time(window.fromMs)} to ${time(window.toMs)}`,
    size === null
      ? 'no readable base backup'
      : `${size.records} keys and ${size.sizeBytes} bytes in the last base backup`,
  ];
  return `${clusterId} (${facts.join(', ')})`;
}

function describeRole({ sourceId, writes }: ArchiveSummary): string {
  if (sourceId !== null) return `standby of ${sourceId || 'another database'}`;
  const last = writes.at(-1);
  if (last === undefined) return 'unknown role';
  if (last.parentId === '') return 'writable';
  return `writable, ${last.isPromotion ? 'promoted standby of' : 'restored from'} ${last.parentId}`;
}
