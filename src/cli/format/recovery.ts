/** Formats the plan of a point-in-time restore and the history of an archive. */
import type { ShardCut } from '#backup/catalog/archive-tasks.ts';
import { EVENT_NAMES, type HistoryView } from '#management/model/recovery/history.ts';
import { formatTime } from '#management/model/recovery/time.ts';
import { columns } from './styles.ts';

interface Plan {
  readonly timeMs: number;
  readonly base: string;
  readonly cuts: readonly ShardCut[];
}

export function planLines({ timeMs, base, cuts }: Plan): string[] {
  const rows = cuts.map((cut) => [cut.shard, String(cut.index), formatTime(cut.timeMs)]);
  return [
    `replaying to ${formatTime(timeMs)} from the base backup ${base}`,
    ...columns([['SHARD', 'LAST INDEX', 'LAST ENTRY'], ...rows]),
  ];
}

/** @param restoreCommand the command line that restores this cluster, without `--at`. */
export function historyLines(history: HistoryView, restoreCommand: string): string[] {
  const { windows, events, isTruncated } = history;
  const head =
    windows.length === 0
      ? ['no time is restorable yet']
      : windows.map(({ from, to }) => `restorable from ${from} to ${to}`);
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
