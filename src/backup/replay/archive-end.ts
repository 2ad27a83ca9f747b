/** Decides whether an archive ends with its cluster's last write, as `latest` and `beforeFlush` assume. */
import { setTimeout as sleep } from 'node:timers/promises';
import { loadTimeline } from '#backup/archive/load.ts';
import { type Chain, isClosed, lastTimeOf, type Timeline } from '#backup/timeline/chain.ts';
import type { OpenArchive } from './open-archives.ts';

/** The time for an idle shard to log an entry, and for the upload of its range. */
const UPLOAD_MS = 3000;
/** An archive whose next range is overdue by more is not waited for. */
const OVERDUE_MS = 60_000;
/** An archive that broke off within this time counts as having ended with its cluster. */
const RECENT_MS = 10 * 60_000;

export interface CurrentArchive {
  readonly opened: OpenArchive;
  /** The archive must reach this time. */
  readonly neededMs: number;
}

/** Waits for an archive that is slightly behind a time at which its cluster ran. */
export async function awaitTime(opened: OpenArchive, neededMs: number): Promise<CurrentArchive> {
  for (let { timeline } = opened; ; timeline = await loadTimeline(opened.archive)) {
    const chains = openChains(timeline);
    const mayArrive = timeline.isOutlived !== true && !isOverdue(chains);
    if (
      endOf(chains) >= neededMs ||
      !mayArrive ||
      Date.now() - neededMs > intervalOf(chains) + OVERDUE_MS
    )
      return { opened: { ...opened, timeline }, neededMs };
    await sleep(UPLOAD_MS);
  }
}

/** Waits one interval for the entries up to the present, unless the archive is complete or has ended. */
export async function awaitLastEntries(opened: OpenArchive): Promise<CurrentArchive> {
  const chains = openChains(opened.timeline);
  const intervalMs = intervalOf(chains);
  if (intervalMs === 0) return { opened, neededMs: 0 };
  const neededMs = Date.now();
  if (isOverdue(chains)) return { opened, neededMs };
  await sleep(intervalMs + UPLOAD_MS);
  const timeline = await loadTimeline(opened.archive);
  const hasEnded = openChains(timeline).every(({ tail }) => tail?.nextRangeMs === 0);
  return { opened: { ...opened, timeline }, neededMs: hasEnded ? 0 : neededMs };
}

/** Returns why the cluster may have accepted writes after the end of its archive; '' if nothing indicates that. */
export function whyIncomplete({ opened: { timeline }, neededMs }: CurrentArchive): string {
  if (endOf(openChains(timeline)) < neededMs) return 'the archive does not reach the present';
  return timeline.isOutlived === true ? 'the archive ended while its cluster kept running' : '';
}

/** Returns a fault if the archiver did not stop in order, and the archive does not end near the present; else ''. */
export function whyOutdated(timeline: Timeline): string {
  const chains = openChains(timeline);
  const intervalMs = intervalOf(chains);
  const isOld = Math.abs(Date.now() - endOf(chains)) > intervalMs + RECENT_MS;
  return intervalMs > 0 && isOld
    ? 'the archive breaks off, and its cluster may have kept running'
    : '';
}

/** Returns the newest chain of each shard that still exists. */
export function openChains({ bases, chains }: Timeline): Chain[] {
  const { chains: bound = {}, highest = {} } = bases.at(-1)?.binding ?? {};
  return chains.filter(
    (chain) =>
      !isClosed(chain) &&
      (chain.shard in bound || chain.number > (highest[chain.shard] ?? 0)) &&
      !chains.some(({ shard, number }) => shard === chain.shard && number > chain.number),
  );
}

function intervalOf(chains: readonly Chain[]): number {
  return Math.max(0, ...chains.map(({ tail }) => tail?.nextRangeMs ?? 0));
}

function isOverdue(chains: readonly Chain[]): boolean {
  return Date.now() - endOf(chains) > intervalOf(chains) + OVERDUE_MS;
}

function endOf(chains: readonly Chain[]): number {
  return Math.min(...chains.map(lastTimeOf));
}
