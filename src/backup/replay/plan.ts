/** Plans a replay: chooses the cluster, resolves the target to a time, chooses the base backup, and cuts the shards. */
import type { Archive } from '#backup/archive/archive.ts';
import type { ArchiveSource, PlanReport, RecoveryTarget } from '#protocol/backup/archive-tasks.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import type { Store } from '#backup/store/store.ts';
import type { Base, Chain } from '#backup/timeline/chain.ts';
import { windowsOf } from '#backup/timeline/windows.ts';
import {
  awaitLastEntries,
  awaitTime,
  type CurrentArchive,
  openChains,
  whyIncomplete,
  whyOutdated,
} from './archive-end.ts';
import { findFlush } from './before-flush.ts';
import {
  coveragesAt,
  formatTime,
  notRestorable,
  type Refusal,
  refusalOf,
  withBase,
} from './choice.ts';
import { type Blocker, type CutRequest, type Cuts, cutShards } from './cuts.ts';
import {
  chooseArchive,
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
  const { time, base } = target;
  const archives = withBase(await openArchives(store, source), base);
  const chosen = chooseArchive(archives, source, typeof time === 'number' ? time : Infinity);
  const current = await awaitEnd(chosen, source, target);
  const { opened } = current;
  const unreadable = firstUnreadable([opened]);
  let request = await resolveTarget(current, target);
  const unreadableEnd = firstUnreadableAtEnd([opened]);
  if (unreadableEnd !== undefined && typeof target.time !== 'number') {
    // The unreadable object may hold a later time or flush.
    const timeMs = target.time === 'latest' ? request.timeMs : request.timeMs - 1;
    throw extended(
      unreadableEnd,
      `to restore without it and any later writes, name a time such as ${formatTime(timeMs)}`,
    );
  }
  if (time === 'latest') {
    const whole = await planAt(opened, { ...request, keepsAll: true });
    if (!('reason' in whole)) return acceptLatest(whole, current, base, true);
  }
  for (;;) {
    const result = await planAt(opened, request);
    if (!('reason' in result))
      return time === 'latest' ? acceptLatest(result, current, base, false) : result;
    const hasEarlierTime = Number.isFinite(result.beforeMs) && result.beforeMs < request.timeMs;
    if (target.time !== 'latest' || !hasEarlierTime) {
      const refusal = notRestorable(request.timeMs, result);
      throw unreadable === undefined ? refusal : extended(unreadable, refusal.message);
    }
    request = { ...request, timeMs: result.beforeMs, isLatest: false };
  }
}

/**
 * Throws `Ambiguous` if the plan may lack writes, unless the request accepts that by naming a base backup.
 * @param keepsAll the plan has every archived entry.
 */
function acceptLatest(plan: Plan, current: CurrentArchive, base: string, keepsAll: boolean): Plan {
  // The newest ranges of a running cluster may not fit together yet.
  const isCurrent = keepsAll || (current.neededMs > 0 && plan.timeMs + 1 >= current.neededMs);
  const fault =
    whyIncomplete(current) ||
    whyOutdated(current.opened.timeline) ||
    (isCurrent ? '' : 'the last entries of the archive cannot be replayed');
  if (fault === '' || base !== '') return plan;
  const end = `name the time ${formatTime(plan.timeMs)} (the end of the archive)`;
  const fix = `to restore without them, ${end} or the base backup ${plan.base.manifest.backup}`;
  throw new BackupJobError('Ambiguous', `${fault}, so it may lack later writes: ${fix}`);
}

export function planReport({ archive, timeMs, base, cuts }: Plan): PlanReport {
  const { backup, cluster } = base.manifest;
  const { namespace } = cluster;
  return { type: 'plan', clusterId: archive.clusterId, namespace, timeMs, base: backup, cuts };
}

async function awaitEnd(
  opened: OpenArchive,
  { existedAtMs }: ArchiveSource,
  { time, base }: RecoveryTarget,
): Promise<CurrentArchive> {
  if (base === '' && existedAtMs !== undefined) return await awaitTime(opened, existedAtMs);
  if (base === '' && time === 'beforeFlush') return await awaitLastEntries(opened);
  return { opened, neededMs: 0 };
}

async function resolveTarget(
  current: CurrentArchive,
  { time, base, indexes }: RecoveryTarget,
): Promise<CutRequest> {
  const { opened } = current;
  if (time === 'beforeFlush')
    return { ...(await findFlush(current, base !== '')), indexes, isLatest: false };
  const last = windowsOf(opened.timeline).at(-1);
  if (last === undefined) {
    const fault = `the archived log of the cluster with ID ${opened.clusterId} does not reach past any base backup`;
    throw (
      firstUnreadable([opened]) ??
      new BackupJobError('NotRestorable', `no time is restorable: ${fault}`)
    );
  }
  const isLatest = time === 'latest';
  return { timeMs: isLatest ? last.toMs : time, indexes, flushes: new Map(), isLatest };
}

/** Uses the newest base that precedes every cut. */
async function planAt(
  { archive, timeline }: OpenArchive,
  request: CutRequest,
): Promise<Plan | Refusal> {
  const { timeMs } = request;
  let blocker: Blocker = {
    reason: 'the log archive does not cover this time',
    period: { fromMs: timeMs, toMs: timeMs },
  };
  for (const coverage of coveragesAt(timeline, timeMs)) {
    const lacks = (chain: Chain): boolean => !coverage.chains.includes(chain);
    if (request.keepsAll === true && openChains(timeline).some(lacks)) continue;
    const result = await cutShards(archive, coverage, request);
    if ('cuts' in result) {
      // A restore to the time of a flush would include it, so the plan reports the millisecond before.
      const cutMs = Math.min(request.flushes.size > 0 ? timeMs - 1 : timeMs, result.completeMs);
      return { ...result, archive, base: coverage.base, timeMs: Math.max(cutMs, coverage.fromMs) };
    }
    blocker = result;
  }
  return refusalOf(blocker.reason, windowsOf(timeline), blocker.period);
}

/** Keeps the error's code. */
function extended(error: Error, addition: string): Error {
  error.message += `; ${addition}`;
  return error;
}
