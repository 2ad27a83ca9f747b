/**
 * Searches chains for events, newest first. It always continues with the chain whose unread entries are the newest, so
 * a search that is satisfied by recent events reads only the end of every chain.
 */
import type { HistoryEvent } from '#protocol/backup/archive-tasks.ts';
import type { Period } from '#protocol/backup/archiver.ts';
import { lastTimeOf } from '#backup/timeline/chain.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import { BatchScanner, type WatchedKey } from './batch-scanner.ts';
import { MassDeletions } from './mass-deletions.ts';
import { SegmentScan } from './segment-scan.ts';
import { type ArchivedChain, physicalDbIn, type Segment, segmentsOf } from './segments.ts';

export interface Query {
  readonly key: WatchedKey | null;
  readonly period: Period;
  /** A segment may omit all but this number of its newest changes and flushes. */
  readonly limit: number;
  readonly findsMassDeletions: boolean;
  /** Receives the events of one segment. Its changes and flushes are in log order. */
  found(source: ArchivedChain, events: readonly HistoryEvent[]): void;
  /** Returns the time before which events are no longer needed. */
  oldestNeededMs(): number;
}

export async function search(chains: readonly ArchivedChain[], query: Query): Promise<void> {
  const cursors = chains.map((source) => new ChainCursor(source, query));
  while (cursors.length > 0) {
    const next = cursors.reduce((one, other) => (other.pendingMs > one.pendingMs ? other : one));
    if (next.pendingMs < Math.max(0, query.period.fromMs, query.oldestNeededMs())) return;
    await next.advance();
  }
}

class ChainCursor {
  readonly #source: ArchivedChain;
  readonly #query: Query;
  readonly #massDeletions = new MassDeletions();
  readonly #segments: AsyncGenerator<Segment, void>;
  #endIndex = Infinity;
  /** No unread entry is later. */
  #unreadMs: number;

  constructor(source: ArchivedChain, query: Query) {
    this.#source = source;
    this.#query = query;
    this.#segments = segmentsOf(source, query.period, query.key !== null);
    this.#unreadMs = lastTimeOf(source.chain);
  }

  /** The latest time of an event that is not reported yet; negative if there is none. */
  get pendingMs(): number {
    return Math.max(this.#unreadMs, this.#massDeletions.openMs);
  }

  /** Reads the next older segment. */
  async advance(): Promise<void> {
    const { period, findsMassDeletions } = this.#query;
    const { value: segment } = await this.#segments.next();
    if (segment === undefined || this.#unreadMs < period.fromMs) {
      this.#unreadMs = -Infinity;
    } else {
      const { events, deletions, firstTimeMs } = await this.#scan(segment);
      this.#endIndex = segment.firstIndex;
      this.#unreadMs = Math.min(this.#unreadMs, firstTimeMs);
      this.#query.found(this.#source, events);
      if (findsMassDeletions) {
        for (const interval of deletions.toReversed()) this.#massDeletions.add(interval);
      }
    }
    this.#query.found(this.#source, this.#takeMassDeletions());
  }

  async #scan({ firstIndex, part }: Segment): Promise<SegmentScan> {
    const { archive, chain } = this.#source;
    const { key, period, limit } = this.#query;
    const database = key?.database ?? 0;
    const physicalDb = part === null ? database : await physicalDbIn(archive.store, part, database);
    const bounds = { chain, firstIndex, endIndex: this.#endIndex, period, limit };
    const scan = new SegmentScan(bounds, new BatchScanner(key, physicalDb));
    for await (const { entries } of archive.ranges(chain, firstIndex)) {
      if (!scan.push(entries)) break;
      countTransientBytes(entries.length);
    }
    return scan;
  }

  #takeMassDeletions(): HistoryEvent[] {
    return this.#massDeletions.takeComplete(this.#unreadMs).map(({ index, timeMs, keys }) => ({
      shard: this.#source.chain.shard,
      index,
      timeMs,
      type: 'massDeletion',
      detail: `${keys.toLocaleString('en-US')} keys deleted`,
    }));
  }
}
