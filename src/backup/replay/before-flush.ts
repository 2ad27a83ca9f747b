/** Resolves `beforeFlush`. It refuses if the flush that the user means may be missing from the archive. */
import { setTimeout as sleep } from 'node:timers/promises';
import { loadTimeline } from '#backup/archive/load.ts';
import { findLastFlush, type LastFlush } from '#backup/history/last-flush.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import { type Chain, isClosed, lastTimeOf, type Timeline } from '#backup/timeline/chain.ts';
import { coveragesOf, windowsOf } from '#backup/timeline/windows.ts';
import { formatTime } from './choice.ts';
import type { OpenArchive } from './open-archives.ts';

/** The time for an idle shard to log an entry, and for the upload of its range. */
const UPLOAD_MS = 3000;
/** An archive whose next range is overdue by more is not waited for. */
const OVERDUE_MS = 60_000;

export interface CurrentArchive {
  readonly opened: OpenArchive;
  /** A flush up to this time may be meant. */
  readonly neededMs: number;
}

/**
 * Waits one interval for the entries up to the present, unless the archive is known to be complete or to have ended.
 * @param existedAtMs see `ArchiveSource`. The caller has waited for that time.
 */
export async function awaitLastEntries(
  opened: OpenArchive,
  existedAtMs: number | undefined,
): Promise<CurrentArchive> {
  if (existedAtMs !== undefined) return { opened, neededMs: existedAtMs };
  const chains = openChains(opened.timeline);
  const intervalMs = Math.max(0, ...chains.map(({ tail }) => tail?.nextRangeMs ?? 0));
  if (intervalMs === 0) return { opened, neededMs: 0 };
  const neededMs = Date.now();
  if (neededMs - endOf(chains) > intervalMs + OVERDUE_MS) return { opened, neededMs };
  await sleep(intervalMs + UPLOAD_MS);
  const timeline = await loadTimeline(opened.archive);
  const hasEnded = openChains(timeline).every(({ tail }) => tail?.nextRangeMs === 0);
  return { opened: { ...opened, timeline }, neededMs: hasEnded ? 0 : neededMs };
}

/** @param isOneHistory true if the timeline has only the base that the user has chosen. */
export async function findFlush(
  { opened: { archive, timeline }, neededMs }: CurrentArchive,
  isOneHistory: boolean,
): Promise<LastFlush> {
  const searched = isOneHistory ? coveragesOf(timeline)[0].chains : timeline.chains;
  const { bases } = timeline;
  const flush = await findLastFlush(searched.map((chain) => ({ archive, chain, bases })));
  const windows = windowsOf(timeline);
  const window = windows.find(({ fromMs, toMs }) => fromMs <= flush.timeMs && flush.timeMs <= toMs);
  // The planner refuses a time outside the windows.
  if (window === undefined) return flush;
  const refuse = (fault: string, end: string): BackupJobError => {
    const fix = `restore to ${formatTime(flush.timeMs - 1)} (before the archived flush) or ${formatTime(window.toMs)} (${end})`;
    return new BackupJobError('Ambiguous', `${fault}: ${fix}`);
  };
  const replayable = coveragesOf(timeline).flatMap(({ chains }) => chains);
  const current = isOneHistory ? [] : openChains(timeline);
  if (window !== windows.at(-1) || current.some((chain) => !replayable.includes(chain))) {
    throw refuse(
      'a gap follows the last archived flush, and may contain a later flush',
      'before the gap',
    );
  }
  // A standby logs a flush of its source as the removal of slots, which the search does not find.
  const changes = searched.flatMap(({ tail }) => tail?.following?.changes ?? []);
  if (changes.some(({ isFollowing, timeMs }) => isFollowing && timeMs > flush.timeMs)) {
    throw refuse(
      'the cluster became a standby after its last flush, and may have received a later flush',
      'the end of the archive',
    );
  }
  if (endOf(current) < neededMs) {
    throw refuse(
      'the archive does not reach the present, so it may lack a later flush',
      'the end of the archive',
    );
  }
  return flush;
}

/** Returns the newest chain of each shard that still exists. */
function openChains({ bases, chains }: Timeline): Chain[] {
  const { chains: bound = {}, highest = {} } = bases.at(-1)?.binding ?? {};
  return chains.filter(
    (chain) =>
      !isClosed(chain) &&
      (chain.shard in bound || chain.number > (highest[chain.shard] ?? 0)) &&
      !chains.some(({ shard, number }) => shard === chain.shard && number > chain.number),
  );
}

function endOf(chains: readonly Chain[]): number {
  return Math.min(...chains.map(lastTimeOf));
}
