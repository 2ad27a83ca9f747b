/** Finds the last FLUSHALL or FLUSHDB. A client sends it to each shard separately, so it has a time in each. */
import { FLUSH_SPREAD_MS, type HistoryEvent } from '#protocol/backup/archive-tasks.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import type { Chain } from '#backup/timeline/chain.ts';
import { search } from './search.ts';
import type { ArchivedChain } from './segments.ts';

export interface LastFlush {
  /** The time at which the flush reached the first shard. */
  readonly timeMs: number;
  /** The index of the flush in each chain that has it. */
  readonly flushes: ReadonlyMap<Chain, number>;
}

/** Rejects with `NoFlush` if there is none. */
export async function findLastFlush(chains: readonly ArchivedChain[]): Promise<LastFlush> {
  const lastOf = new Map<Chain, HistoryEvent>();
  const oldestNeededMs = (): number =>
    Math.max(...lastOf.values().map(({ timeMs }) => timeMs)) - FLUSH_SPREAD_MS;
  const found = ({ chain }: ArchivedChain, events: readonly HistoryEvent[]): void => {
    const flush = events.findLast(({ type }) => type === 'flush');
    if (flush !== undefined && !lastOf.has(chain)) lastOf.set(chain, flush);
  };
  await search(chains, {
    key: null,
    period: { fromMs: 0, toMs: Infinity },
    limit: 1,
    findsMassDeletions: false,
    found,
    oldestNeededMs,
  });
  if (lastOf.size === 0) {
    const fix =
      'name a time instead, or retry if the flush was only seconds ago. A flush before the cluster was restored is in the archive of the earlier cluster, so name its ID';
    throw new BackupJobError('NoFlush', `the log archive contains no FLUSHALL or FLUSHDB: ${fix}`);
  }
  const group = [...lastOf].filter(([, { timeMs }]) => timeMs >= oldestNeededMs());
  return {
    timeMs: Math.min(...group.map(([, { timeMs }]) => timeMs)),
    flushes: new Map(group.map(([chain, { index }]) => [chain, index])),
  };
}
