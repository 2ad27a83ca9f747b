/** Lists the newest changes of a key, flushes and mass deletions in a log archive. */
import type { ArchiveReport, HistoryEvent, HistoryTask } from '#protocol/backup/archive-tasks.ts';
import { chooseArchive, openArchives } from '#backup/replay/open-archives.ts';
import type { Store } from '#backup/store/store.ts';
import { windowsOf } from '#backup/timeline/windows.ts';
import { DATABASE_COUNT, hasPrefix } from '#storage/keyspace/databases.ts';
import type { WatchedKey } from './batch-scanner.ts';
import { search } from './search.ts';

const MAX_LIMIT = 10_000;

export async function readHistory(task: HistoryTask, store: Store): Promise<ArchiveReport> {
  const { period, limit } = task;
  checkInteger('the limit', limit, 1, MAX_LIMIT);
  const key = watchedKeyOf(task);
  const { archive, timeline, clusterId } = chooseArchive(
    await openArchives(store, task),
    task,
    period.toMs,
  );
  const chains = timeline.chains.map((chain) => ({ archive, chain, bases: timeline.bases }));
  // One event more than the limit shows that the list is truncated.
  let events: HistoryEvent[] = [];
  await search(chains, {
    key,
    period,
    limit: limit + 1,
    findsMassDeletions: true,
    found: (_, older) => {
      events = [...older, ...events].toSorted(inTimeOrder).slice(-limit - 1);
    },
    oldestNeededMs: () => (events.length > limit ? events[1].timeMs : 0),
  });
  const isTruncated = events.length > limit;
  const fault = timeline.unreadable.at(0)?.error.message;
  return {
    type: 'history',
    clusterId,
    windows: windowsOf(timeline),
    events: events.slice(-limit),
    isTruncated,
    ...(fault === undefined ? {} : { warning: `events may be missing: ${fault}` }),
  };
}

function watchedKeyOf({ key, database }: HistoryTask): WatchedKey | null {
  if (key === null) return null;
  checkInteger('the database', database, 0, DATABASE_COUNT - 1);
  const name = Buffer.from(key, 'base64');
  if (database === 0 && hasPrefix(name, 0, name.length))
    throw new RangeError('the key has a reserved prefix');
  return { name, database };
}

function checkInteger(subject: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new RangeError(`${subject} must be an integer from ${min} to ${max}`);
}

function inTimeOrder(a: HistoryEvent, b: HistoryEvent): number {
  return a.timeMs - b.timeMs || a.shard.localeCompare(b.shard) || a.index - b.index;
}
