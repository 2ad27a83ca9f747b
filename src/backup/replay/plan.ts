/** Plans a replay: resolves the target to a time, chooses the cluster and the base backup, and cuts the shards. */
import type { Archive } from '#backup/archive/archive.ts';
import type { ArchiveSource, PlanReport, RecoveryTarget } from '#backup/catalog/archive-tasks.ts';
import { findLastFlush } from '#backup/history/last-flush.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import type { Store } from '#backup/store/store.ts';
import type { Base } from '#backup/timeline/chain.ts';
import { coveragesOf, windowsOf } from '#backup/timeline/windows.ts';
import {
  allWindows,
  choose,
  formatTime,
  notRestorable,
  type Refusal,
  refusalOf,
  withBase,
} from './choice.ts';
import { type Blocker, type CutRequest, type Cuts, cutShards } from './cuts.ts';
import {
  firstUnreadable,
  firstUnreadableAtEnd,
  type OpenArchive,
  openArchives,
} from './open-archives.ts';

export interface Plan extends Cuts {
  readonly archive: Archive;
  readonly base: Base;
  readonly timeMs: number;
}

/** Rejects with `NoArchive`, `NotRestorable`, `Ambiguous`, `NoFlush`, `Damaged` and the store's errors. */
export async function planReplay(
  store: Store,
  source: ArchiveSource,
  target: RecoveryTarget,
): Promise<Plan> {
  const archives = withBase(await openArchives(store, source), target.base);
  const unreadable = firstUnreadable(archives);
  let request = await resolveTarget(archives, target);
  const unreadableEnd = firstUnreadableAtEnd(archives);
  if (unreadableEnd !== undefined && typeof target.time !== 'number') {
    // The unreadable object may hold a later time or flush.
    const timeMs = target.time === 'latest' ? request.timeMs : request.timeMs - 1;
    throw extended(
      unreadableEnd,
      `to restore without it and any later writes, name a time such as ${formatTime(timeMs)}`,
    );
  }
  for (;;) {
    const result = await planAt(archives, request);
    if (!('reason' in result)) return result;
    const hasEarlierTime = Number.isFinite(result.beforeMs) && result.beforeMs < request.timeMs;
    if (target.time !== 'latest' || !hasEarlierTime) {
      const refusal = notRestorable(request.timeMs, result);
      throw unreadable === undefined ? refusal : extended(unreadable, refusal.message);
    }
    request = { ...request, timeMs: result.beforeMs };
  }
}

export function planReport({ archive, timeMs, base, cuts }: Plan): PlanReport {
  return { type: 'plan', clusterId: archive.clusterId, timeMs, base: base.manifest.backup, cuts };
}

async function resolveTarget(
  archives: readonly OpenArchive[],
  { time, base, indexes }: RecoveryTarget,
): Promise<CutRequest> {
  if (time === 'beforeFlush') {
    const chains = archives.flatMap(({ archive, timeline }) => {
      const searched = base === '' ? timeline : coveragesOf(timeline)[0];
      return searched.chains.map((chain) => ({ archive, chain, bases: timeline.bases }));
    });
    const flush = await findLastFlush(chains);
    refuseLaterGap(archives, flush.timeMs);
    return { ...flush, indexes };
  }
  const ends = allWindows(archives).map(({ toMs }) => toMs);
  if (ends.length === 0) {
    const message = 'no time is restorable: the archived log does not reach past any base backup';
    throw firstUnreadable(archives) ?? new BackupJobError('NotRestorable', message);
  }
  return { timeMs: time === 'latest' ? Math.max(...ends) : time, indexes, flushes: new Map() };
}

/** A gap may hide the flush that the user means. Restoring to before an older flush would omit archived writes. */
function refuseLaterGap(archives: readonly OpenArchive[], flushMs: number): void {
  const interrupted = archives
    .flatMap(({ timeline }) => windowsOf(timeline).slice(0, -1))
    .find(({ fromMs, toMs }) => fromMs <= flushMs && flushMs <= toMs);
  if (interrupted === undefined) return;
  const fault = 'a gap follows the last archived flush, and may contain a later flush';
  const fix = `restore to ${formatTime(flushMs - 1)} (before the archived flush) or ${formatTime(interrupted.toMs)} (before the gap)`;
  throw new BackupJobError('Ambiguous', `${fault}: ${fix}`);
}

/** Uses the newest base that precedes every cut. */
async function planAt(
  archives: readonly OpenArchive[],
  request: CutRequest,
): Promise<Plan | Refusal> {
  const { timeMs } = request;
  const choice = choose(archives, timeMs);
  let blocker: Blocker = {
    reason: 'the log archive does not cover this time',
    period: { fromMs: timeMs, toMs: timeMs },
  };
  if (choice !== null) {
    const { archive } = choice.candidate;
    for (const coverage of choice.coverages) {
      const result = await cutShards(archive, coverage, request);
      // A restore to the time of a flush would include it, so the plan reports the millisecond before.
      const reportedMs = request.flushes.size > 0 ? Math.max(timeMs - 1, coverage.fromMs) : timeMs;
      if ('cuts' in result) return { ...result, archive, base: coverage.base, timeMs: reportedMs };
      blocker = result;
    }
  }
  return refusalOf(blocker.reason, allWindows(archives), blocker.period);
}

/** Keeps the error's code. */
function extended(error: Error, addition: string): Error {
  error.message += `; ${addition}`;
  return error;
}
