/** Chooses the base backup for a time, or explains why that is impossible. It does no I/O. */
import type { Period } from '#protocol/backup/archiver.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import type { Timeline } from '#backup/timeline/chain.ts';
import {
  type Coverage,
  coveragesOf,
  datedCoveragesOf,
  historiesAt,
} from '#backup/timeline/windows.ts';

/** Keeps a message within the 4 KiB of a pod's termination message. */
const MAX_NAMES = 20;

export interface Candidate {
  readonly clusterId: string;
  readonly timeline: Timeline;
}

/** Why a time is not restorable, with the nearest times that are. These are infinite if there is none. */
export interface Refusal {
  readonly reason: string;
  readonly beforeMs: number;
  readonly afterMs: number;
}

/** Restricts the candidates to the history of one base backup, given by its name or that of its manifest. */
export function withBase<One extends Candidate>(candidates: readonly One[], name: string): One[] {
  if (name === '') return [...candidates];
  const restricted = candidates.flatMap((candidate) =>
    coveragesOf(candidate.timeline)
      .filter(({ base }) => base.manifest.backup === name || base.object === name)
      .map(({ base }) => ({ ...candidate, timeline: { ...candidate.timeline, bases: [base] } })),
  );
  if (restricted.length > 0) return restricted;
  const known = candidates.flatMap(({ timeline }) =>
    timeline.bases.map(({ manifest }) => manifest.backup),
  );
  const fault = `the archive has no base backup ${JSON.stringify(name.slice(0, 200))}`;
  throw new BackupJobError('NoArchive', `${fault}: choose one of ${listNames(known)}`);
}

/** Returns the bases that cover the time, newest first. Throws `Ambiguous` if several histories cover it. */
export function coveragesAt(timeline: Timeline, timeMs: number): Coverage[] {
  const histories = historiesAt(timeline, timeMs);
  if (histories.length > 1) {
    const bases = listNames(histories.map(({ base }) => base.manifest.backup));
    const fault = `the log has forked, and several histories cover ${formatTime(timeMs)}`;
    throw new BackupJobError('Ambiguous', `${fault}: choose one of the base backups ${bases}`);
  }
  return datedCoveragesOf(timeline)
    .filter(({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs)
    .toReversed();
}

/** Returns a refusal that names the nearest times outside `excluded`. */
export function refusalOf(reason: string, windows: readonly Period[], excluded: Period): Refusal {
  const earlier = windows.filter(({ fromMs }) => fromMs < excluded.fromMs);
  const later = windows.filter(({ toMs }) => toMs > excluded.toMs);
  return {
    reason,
    beforeMs: Math.max(...earlier.map(({ toMs }) => Math.min(toMs, excluded.fromMs - 1))),
    afterMs: Math.min(...later.map(({ fromMs }) => Math.max(fromMs, excluded.toMs + 1))),
  };
}

export function notRestorable(
  timeMs: number,
  { reason, beforeMs, afterMs }: Refusal,
): BackupJobError {
  const times = [beforeMs, afterMs].filter(Number.isFinite).map(formatTime);
  const nearest = `; the nearest restorable ${times.length === 1 ? 'time is' : 'times are'} ${times.join(' and ')}`;
  const message = `cannot restore to ${formatTime(timeMs)}: ${reason}${times.length === 0 ? '' : nearest}`;
  return new BackupJobError('NotRestorable', message);
}

export function formatTime(timeMs: number): string {
  const date = new Date(timeMs);
  return Number.isNaN(date.getTime()) ? `the invalid time ${timeMs}` : date.toISOString();
}

export function listNames(names: readonly string[]): string {
  const omitted = names.length - MAX_NAMES;
  return names.slice(-MAX_NAMES).join(', ') + (omitted > 0 ? ` and ${omitted} more` : '');
}
