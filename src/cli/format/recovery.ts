/** Formats the state and the history of a log archive, and the plan of a replay. */
import type { ArchiveView } from '#management/model/recovery/archive.ts';
import { EVENT_NAMES, type HistoryView } from '#management/model/recovery/history.ts';
import type { ReplayPlan } from '#management/model/recovery/target.ts';
import { formatTime } from '#management/model/recovery/time.ts';
import { ago, duration } from '#management/model/units.ts';
import { columns } from './styles.ts';

export function archiveLines(archive: ArchiveView, nowMs: number): string[] {
  const { window: period, lagSeconds, gaps, observedAt } = archive;
  const age = observedAt === null ? '' : `, measured ${ago(observedAt, nowMs)} ago`;
  return columns([
    ['window', period === null ? 'no time is restorable yet' : `${period.from} to ${period.to}`],
    ...(lagSeconds === null ? [] : [['lag', `${duration(lagSeconds)}${age}`]]),
    ...gaps.map(({ from, to = 'the next base backup', shard, reason }) => [
      'gap',
      `${from} to ${to} (shard ${shard}: ${reason})`,
    ]),
  ]);
}

export function planLines({ clusterId, namespace = '', timeMs, base, cuts }: ReplayPlan): string[] {
  const rows = cuts.map((cut) => [cut.shard, String(cut.index), formatTime(cut.timeMs)]);
  return [
    `replaying to ${formatTime(timeMs)} from the base backup ${base}`,
    `the archived cluster has the ID ${clusterId}${namespace === '' ? '' : ` and the namespace ${namespace}`}`,
    ...columns([['SHARD', 'LAST INDEX', 'LAST ENTRY'], ...rows]),
  ];
}

/** @param restoreCommand the command line that restores this cluster, without `--at`. */
export function historyLines(history: HistoryView, restoreCommand: string): string[] {
  const { windows, events, isTruncated, warning } = history;
  const head =
    windows.length === 0
      ? ['no time is restorable yet']
      : windows.map(({ from, to }) => `restorable from ${from} to ${to}`);
  if (warning !== undefined) head.push(`warning: ${warning}`);
  if (events.length === 0) return [...head, 'no events found'];
  const rows = events.map(({ time, shard, index, type, detail, before }) => [
    time,
    shard,
    String(index),
    EVENT_NAMES[type],
    before ?? 'not restorable',
    detail,
  ]);
  return [
    ...head,
    ...(isTruncated ? ['older events are omitted: raise --limit or set --until'] : []),
    ...columns([['TIME', 'SHARD', 'INDEX', 'EVENT', 'BEFORE', 'DETAIL'], ...rows]),
    `to restore the state just before an event: ${restoreCommand} --at BEFORE`,
    ...(events.some(({ type }) => type === 'flush')
      ? [`to undo the last flush on all shards: ${restoreCommand} --before-flush`]
      : []),
  ];
}
