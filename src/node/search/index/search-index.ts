/**
 * Manages the life of one index on one member: it replaces the contents after a flush or SWAPDB, reports their memory,
 * and ensures that no query continues on contents that were replaced or dropped.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { Steps } from '#base/steps.ts';
import { type Arena, ArenaFullError } from '#node/data/arena.ts';
import { endOfTables, firstTableOf } from '#node/keyspace/databases.ts';
import type { Keyspace } from '#node/keyspace/keyspace.ts';
import type { ValueType } from '#node/keyspace/record.ts';
import { SearchError } from '#node/search/errors.ts';
import { type SearchLimits, StepBudget } from '#node/search/limits.ts';
import type { VectorStore } from '#node/vectors/store.ts';
import { IndexContents, type IndexDefinition } from './contents.ts';
import { DOC_FLAG, NO_DOC } from './document-table.ts';
import { Indexer } from './indexer.ts';

/** Writes are throttled above this many dirty keys, which bounds the time that a query spends catching up. */
const MAX_PENDING_KEYS = 4096;
const KEYS_PER_BATCH = 64;

/** The numbers can be summed over shards. */
export interface IndexStatistics {
  readonly documents: number;
  /** The number of pairs of a term and a document. */
  readonly records: number;
  readonly terms: number;
  /** Includes {@link vectorBytes}. */
  readonly memoryBytes: number;
  readonly vectorBytes: number;
  readonly vectors: number;
  readonly unlinkedVectors: number;
  readonly pendingKeys: number;
  readonly failures: number;
  /** Below {@link backfillTotal} while a backfill is running. */
  readonly backfillScanned: number;
  readonly backfillTotal: number;
  /** '' if there was no failure. */
  readonly lastError: string;
  readonly lastErrorKey: string;
}

export interface IndexEnvironment {
  readonly keyspace: Keyspace;
  readonly vectors: VectorStore;
  readonly limits: SearchLimits;
  /** Cleared arenas whose memory has yet to be returned to the system. */
  readonly retiredArenas: Arena[];
}

export class SearchIndex {
  /** The memory that counts toward `maxmemory`. */
  memoryBytes = 0;
  readonly #definition: IndexDefinition;
  readonly #environment: IndexEnvironment;
  #indexer: Indexer;
  /** `flushed` contents await replacement. `failed` contents are inconsistent, because an allocation failed. */
  #state: 'active' | 'flushed' | 'failed' | 'dropped' = 'active';

  constructor(definition: IndexDefinition, environment: IndexEnvironment) {
    this.#definition = definition;
    this.#environment = environment;
    this.#indexer = this.#createIndexer();
    this.#reportMemory();
  }

  get id(): number {
    return this.#definition.id;
  }

  get isBacklogged(): boolean {
    if (this.#state !== 'active') return false;
    const { documents, vectors } = this.#indexer.contents;
    return (
      documents.countWith(DOC_FLAG.dirty) > MAX_PENDING_KEYS ||
      vectors.indexes.some((index) => index.isBacklogged)
    );
  }

  get isInFirstBackfill(): boolean {
    return this.#state === 'active' && this.#indexer.backfill.completedPasses === 0;
  }

  covers(key: Uint8Array, start: number, end: number): boolean {
    return this.#indexer.filter.covers(key, start, end);
  }

  keyChanged(key: ByteRange, hash: number, type: ValueType | null): void {
    if (this.#state !== 'active') return;
    try {
      if (this.#indexer.filter.track(key, hash, type) !== NO_DOC) this.#reportMemory();
    } catch (error) {
      this.#fail(error);
    }
  }

  tablesChanged(first: number, end: number): void {
    const { contents, backfill } = this.#indexer;
    const ownFirst = firstTableOf(contents.physicalDb);
    const ownEnd = endOfTables(contents.physicalDb);
    if (first <= ownFirst && end >= ownEnd) {
      this.#state = 'flushed';
      this.#reportMemory();
    } else if (first < ownEnd && end > ownFirst) {
      backfill.request(first, end);
    }
  }

  /** Runs one background step. Returns false if there was nothing to do. */
  work(mayBackfill: boolean): boolean {
    try {
      this.#replaceIfStale();
      if (this.#state !== 'active') return false;
      return this.#indexer.work(mayBackfill) || this.#indexer.contents.arena.releaseToSystem();
    } catch (error) {
      this.#fail(error);
      return false;
    } finally {
      this.#reportMemory();
    }
  }

  /** Runs the steps that `start` returns, and starts again if the contents are replaced between two steps. */
  *read<Result, Yield = void>(
    start: (indexer: Indexer) => Generator<Yield, Result, void>,
  ): Generator<Yield, Result, void> {
    for (;;) {
      const indexer = this.#activeIndexer();
      const steps: Iterator<Yield, Result, void> = start(indexer);
      try {
        do {
          const step = steps.next();
          this.#reportMemory();
          if (step.done) return step.value;
          yield step.value;
        } while (this.#activeIndexer() === indexer);
      } catch (error) {
        this.#fail(error);
      } finally {
        steps.return?.();
      }
    }
  }

  /** Indexes all changes so far. */
  catchUp(): Steps<void> {
    return this.read((indexer) => indexer.catchUp(new StepBudget(indexer.limits.stepUnits)));
  }

  /** Yields the stored names of the documents in these slots (null for all), in small and possibly empty batches. */
  keys(slots: Uint8Array | null): Generator<readonly Uint8Array[], void, void> {
    return this.read((indexer) => keyBatches(indexer, slots));
  }

  statistics(): IndexStatistics {
    this.#replaceIfStale();
    const { contents, backfill } = this.#indexer;
    const { termIndex, vectors } = contents;
    return {
      documents: contents.size,
      records: termIndex.postingCount,
      terms: termIndex.dictionaries.reduce((sum, { size }) => sum + size, 0),
      memoryBytes: this.memoryBytes,
      vectorBytes: vectors.memoryBytes,
      vectors: vectors.indexes.reduce((sum, { size }) => sum + size, 0),
      unlinkedVectors: vectors.indexes.reduce((sum, { unlinked }) => sum + unlinked, 0),
      pendingKeys: contents.documents.countWith(DOC_FLAG.dirty),
      backfillScanned: backfill.scanned,
      backfillTotal: backfill.total,
      ...contents.errors,
    };
  }

  drop(): void {
    this.#state = 'dropped';
    this.#releaseContents();
    this.#reportMemory();
  }

  #activeIndexer(): Indexer {
    if (this.#state === 'dropped')
      throw new SearchError('ERR the index was dropped during the query');
    this.#replaceIfStale();
    if (this.#state === 'active') return this.#indexer;
    throw new SearchError('OOM the index could not allocate memory; drop it and create it again');
  }

  #replaceIfStale(): void {
    if (this.#state === 'dropped') return;
    const { physicalDb } = this.#environment.keyspace.indexSource;
    if (this.#state !== 'flushed' && physicalDb === this.#indexer.contents.physicalDb) return;
    this.#releaseContents();
    this.#indexer = this.#createIndexer();
    this.#state = 'active';
    this.#reportMemory();
  }

  #createIndexer(): Indexer {
    const { keyspace, vectors, limits } = this.#environment;
    const contents = new IndexContents(this.#definition, keyspace, vectors);
    return new Indexer(contents, this.#definition.schema.prefixes, keyspace, limits);
  }

  #releaseContents(): void {
    const { arena, vectors } = this.#indexer.contents;
    for (const index of vectors.indexes) index.close();
    arena.clear();
    this.#environment.retiredArenas.push(arena);
  }

  /** Disables the index after a failed allocation, and rethrows any other error. */
  #fail(error: unknown): void {
    if (!(error instanceof ArenaFullError)) throw error;
    this.#state = 'failed';
  }

  #reportMemory(): void {
    if (this.#state === 'failed') return;
    const bytes = this.#state === 'active' ? this.#indexer.contents.memoryBytes : 0;
    this.#environment.keyspace.indexSource.addMemory(bytes - this.memoryBytes);
    this.memoryBytes = bytes;
  }
}

function* keyBatches(
  indexer: Indexer,
  slots: Uint8Array | null,
): Generator<readonly Uint8Array[], void, void> {
  const { documents } = indexer.contents;
  const budget = new StepBudget(indexer.limits.stepUnits);
  yield* indexer.catchUp(budget).map(() => []);
  const batch: Uint8Array[] = [];
  for (let doc = 0, last = documents.end - 1; doc <= last; doc++) {
    if (
      documents.exists(doc) &&
      slots?.[documents.slotOf(doc)] !== 0 &&
      indexer.refresh(doc, budget)
    ) {
      const { bytes, start, end } = documents.keyOf(doc);
      batch.push(bytes.slice(start, end));
    }
    if (budget.spend(1) || batch.length === KEYS_PER_BATCH) yield batch.splice(0);
  }
  yield batch;
}
