/** Builds history tasks from a user's query, and presents their reports. */
import {
  type ArchiveReport,
  FLUSH_SPREAD_MS,
  type HistoryEvent,
  type HistoryTask,
} from '#protocol/backup/archive-tasks.ts';
import { formatTime } from './time.ts';

export const DEFAULT_HISTORY_LIMIT = 50;
export const MAX_HISTORY_LIMIT = 1000;
export const MAX_DATABASE = 15;
/** The period of a query without bounds. */
export const ALL_TIME = { fromMs: 0, toMs: Number.MAX_SAFE_INTEGER } as const;

export type HistoryQuery = Pick<HistoryTask, 'clusterId' | 'key' | 'database' | 'period' | 'limit'>;
export type HistoryReport = Extract<ArchiveReport, { type: 'history' }>;

/** Times are in RFC 3339. */
export interface HistoryRow extends Omit<HistoryEvent, 'timeMs'> {
  readonly time: string;
  /** The last time at which the event had not begun on any shard; null if that time is not restorable. */
  readonly before: string | null;
}

export interface HistoryView {
  readonly clusterId: string;
  readonly windows: readonly { readonly from: string; readonly to: string }[];
  readonly events: readonly HistoryRow[];
  readonly isTruncated: boolean;
  readonly warning?: string;
}

export const EVENT_NAMES: Readonly<Record<HistoryEvent['type'], string>> = {
  change: 'change',
  delete: 'delete',
  flush: 'flush',
  massDeletion: 'mass deletion',
};

export function historyView(report: HistoryReport): HistoryView {
  const { clusterId, windows, events, isTruncated, warning } = report;
  const starts = startTimes(events);
  const restorable = (timeMs: number): string | null =>
    windows.some(({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs)
      ? formatTime(timeMs)
      : null;
  return {
    clusterId,
    windows: windows.map(({ fromMs, toMs }) => ({
      from: formatTime(fromMs),
      to: formatTime(toMs),
    })),
    events: events.map(({ timeMs, ...event }, at) => ({
      time: formatTime(timeMs),
      ...event,
      before: restorable(starts[at] - 1),
    })),
    isTruncated,
    ...(warning === undefined ? {} : { warning }),
  };
}

/** Returns the time at which each event began. Just before one shard is flushed, others may already be empty. */
function startTimes(events: readonly HistoryEvent[]): number[] {
  const flushed = new Set<string>();
  let startMs = -Infinity;
  return events.map(({ type, shard, timeMs }) => {
    if (type !== 'flush') return timeMs;
    if (flushed.has(shard) || timeMs - startMs > FLUSH_SPREAD_MS) {
      flushed.clear();
      startMs = timeMs;
    }
    flushed.add(shard);
    return startMs;
  });
}
