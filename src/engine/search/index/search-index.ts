/**
 * Manages the life of one index on one member: it replaces the contents after a flush, SWAPDB or a failed
 * allocation, reports their memory, and ensures that no query continues on contents that were replaced or dropped.
 */
import { withCause } from '#protocol/resp/memory-causes.ts';
import type { ByteRange } from '#base/byte-range.ts';
import type { Steps } from '#base/steps.ts';
import { type Arena, ArenaFullError } from '#storage/data/arena.ts';
import { endOfTables, firstTableOf } from '#storage/keyspace/databases.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { ValueType } from '#storage/keyspace/record.ts';
import { SearchError } from '#engine/search/errors.ts';
import { type SearchLimits, StepBudget } from '#engine/search/limits.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import { IndexContents, type IndexDefinition } from './contents.ts';
import { DocumentKeys, type KeyBatches } from './document-keys.ts';
import { DOC_FLAG, NO_DOC } from './document-table.ts';
import { Indexer } from './indexer.ts';
import { measureSlots, type SlotMeasurement } from './slot-sizes.ts';

/** Writes are throttled above this many dirty keys, which bounds the time that a query spends catching up. */
const MAX_PENDING_KEYS = 4096;
/** Writes are also throttled above this size of dirty documents, or above a lower one if memory is nearly full. */
const MAX_PENDING_BYTES = 1024 * 1024;
const MIN_PENDING_BYTES = 64 * 1024;
/** Text that consists of unique words takes about this multiple of its size in the index. */
const INDEX_BYTES_PER_BYTE = 16;
const NO_MEMORY = 'the index could not allocate memory; free memory and retry, or drop the index';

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

/** An index without contents reports a backfill that has not started. */
const FAILED_STATISTICS: IndexStatistics = {
  documents: 0,
  records: 0,
  terms: 0,
  memoryBytes: 0,
  vectorBytes: 0,
  vectors: 0,
  unlinkedVectors: 0,
  pendingKeys: 0,
  failures: 1,
  backfillScanned: 0,
  backfillTotal: 1,
  lastError: NO_MEMORY,
  lastErrorKey: '',
};

export interface IndexEnvironment {
  readonly keyspace: Keyspace;
  readonly vectors: VectorStore;
  readonly limits: SearchLimits;
  readonly createArena: () => Arena;
  /** Cleared arenas whose memory has yet to be returned to the system. */
  readonly retiredArenas: Arena[];
}

export class SearchIndex {
  /** The memory that counts toward `maxmemory`. */
  memoryBytes = 0;
  readonly #definition: IndexDefinition;
  readonly #environment: IndexEnvironment;
  /** Null unless the state is `active`. */
  #indexer: Indexer | null = null;
  /** An `empty` index gets new contents in the next step. A `failed` one gets them when a query needs it. */
  #state: 'active' | 'empty' | 'failed' | 'dropped' = 'empty';
  /** The memory that counts during a rebuild, so that writes cannot take it. */
  #reservedBytes = 0;

  constructor(definition: IndexDefinition, environment: IndexEnvironment) {
    this.#definition = definition;
    this.#environment = environment;
    this.#currentIndexer();
  }

  get id(): number {
    return this.#definition.id;
  }

  get isBacklogged(): boolean {
    if (this.#indexer === null) return false;
    const { documents, vectors } = this.#indexer.contents;
    return (
      this.isOverdrawn ||
      documents.countWith(DOC_FLAG.dirty) > MAX_PENDING_KEYS ||
      vectors.indexes.some((index) => index.isBacklogged)
    );
  }

  /** Indexing the dirty documents may take memory that is not free, so admission cannot judge further writes yet. */
  get isOverdrawn(): boolean {
    const pendingBytes = this.#indexer?.contents.documents.pendingBytes ?? 0;
    if (pendingBytes <= MIN_PENDING_BYTES) return false;
    if (pendingBytes > MAX_PENDING_BYTES) return true;
    const { keyspace, limits } = this.#environment;
    const finalBytes = keyspace.hotBytes + pendingBytes * INDEX_BYTES_PER_BYTE;
    return limits.residentLimitBytes > 0 && finalBytes > limits.residentLimitBytes;
  }

  get isInFirstBackfill(): boolean {
    return this.#indexer?.backfill.completedPasses === 0;
  }

  get isBackfilling(): boolean {
    return (this.#indexer?.backfill.pendingPasses ?? 0) > 0;
  }

  /** The memory that {@link rebuild} would return. It does not count toward `maxmemory`. */
  get unusedBytes(): number {
    return this.#indexer?.contents.unusedBytes ?? 0;
  }

  covers(key: Uint8Array, start: number, end: number): boolean {
    return this.#indexer?.contents.filter.covers(key, start, end) ?? false;
  }

  keyChanged(key: ByteRange, hash: number, type: ValueType | null): void {
    if (this.#indexer === null) return;
    try {
      const { contents } = this.#indexer;
      const doc = contents.track(key, hash, type);
      if (doc === NO_DOC) return;
      const { indexSource } = this.#environment.keyspace;
      const bytes = type === contents.reader.type ? indexSource.changedBytes : 0;
      contents.documents.setPendingBytes(doc, Math.min(bytes, 2 * MAX_PENDING_BYTES));
      this.#reportMemory();
    } catch (error) {
      this.#fail(error);
    }
  }

  tablesChanged(first: number, end: number): void {
    if (this.#indexer === null) return;
    const { contents, backfill } = this.#indexer;
    const ownFirst = firstTableOf(contents.physicalDb);
    const ownEnd = endOfTables(contents.physicalDb);
    if (first <= ownFirst && end >= ownEnd) {
      this.#release('empty');
    } else if (first < ownEnd && end > ownFirst) {
      backfill.request(first, end);
    }
  }

  /** Runs one background step. Returns false if there was nothing to do. */
  work(mayBackfill: boolean): boolean {
    const indexer = this.#currentIndexer();
    if (indexer === null) return false;
    try {
      return indexer.work(mayBackfill) || indexer.contents.arena.releaseToSystem();
    } catch (error) {
      this.#fail(error);
      return false;
    } finally {
      this.#reportMemory();
    }
  }

  /** Frees the contents and starts a backfill. */
  rebuild(): void {
    const { memoryBytes } = this;
    this.#release('empty');
    this.#reservedBytes = memoryBytes;
    this.#currentIndexer();
  }

  /** Runs the steps that `start` returns, and starts again if the contents are replaced between two steps. */
  *read<Result, Yield = void>(
    start: (indexer: Indexer) => Generator<Yield, Result, void>,
  ): Generator<Yield, Result, void> {
    if (this.#state === 'failed') this.#state = 'empty';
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
  *keys(slots: Uint8Array | null): KeyBatches {
    const keys = new DocumentKeys(this.#definition.schema, this.#environment.keyspace);
    for (const batch of keys.batches(slots)) {
      this.#refuseIfDropped();
      yield batch;
    }
  }

  /** Returns false if some documents of the slots were not measured, because the index is incomplete. */
  *measureSlots(measurement: SlotMeasurement): Steps<boolean> {
    const indexer = this.#indexer;
    if (indexer === null) return false;
    const steps = measureSlots(indexer, this.#environment.keyspace.indexSource, measurement);
    while (this.#indexer === indexer) {
      const step = steps.next();
      if (step.done) return step.value;
      yield;
    }
    return false;
  }

  statistics(): IndexStatistics {
    const indexer = this.#currentIndexer();
    if (indexer === null) return FAILED_STATISTICS;
    const { contents, backfill } = indexer;
    const { termIndex, vectors, analyzer } = contents;
    // The dictionaries of sort values come last.
    const sortFields = analyzer.sortDictionaries.size;
    const searchable = termIndex.dictionaries.slice(0, analyzer.dictionaryCount - sortFields);
    return {
      documents: contents.size,
      records: termIndex.postingCount - sortFields * contents.size,
      terms: searchable.reduce((sum, { size }) => sum + size, 0),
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
    this.#release('dropped');
  }

  #refuseIfDropped(): void {
    if (this.#state === 'dropped')
      throw new SearchError('ERR the index was dropped during the query');
  }

  #activeIndexer(): Indexer {
    this.#refuseIfDropped();
    const indexer = this.#currentIndexer();
    if (indexer === null) throw new SearchError(withCause('search_index', `OOM ${NO_MEMORY}`));
    return indexer;
  }

  /** Replaces contents that were flushed or belong to another database. */
  #currentIndexer(): Indexer | null {
    const { keyspace, vectors, limits, createArena } = this.#environment;
    if (this.#indexer?.contents.physicalDb === keyspace.indexSource.physicalDb)
      return this.#indexer;
    if (this.#state === 'active') this.#release('empty');
    if (this.#state !== 'empty') return null;
    try {
      const contents = new IndexContents(this.#definition, keyspace, vectors, createArena());
      this.#indexer = new Indexer(contents, keyspace, limits);
      this.#state = 'active';
      this.#reportMemory();
    } catch (error) {
      this.#fail(error);
    }
    return this.#indexer;
  }

  #release(state: 'empty' | 'failed' | 'dropped'): void {
    if (this.#indexer !== null) {
      const { arena, vectors } = this.#indexer.contents;
      for (const index of vectors.indexes) index.close();
      arena.clear();
      this.#environment.retiredArenas.push(arena);
    }
    this.#indexer = null;
    this.#state = state;
    this.#reportMemory();
  }

  /** Frees the contents, which a failed allocation leaves inconsistent. Rethrows any other error. */
  #fail(error: unknown): void {
    const isBufferFailure =
      error instanceof RangeError && error.message.includes('allocation failed');
    if (!(isBufferFailure || error instanceof ArenaFullError)) throw error;
    this.#release('failed');
  }

  #reportMemory(): void {
    if (!this.isInFirstBackfill || this.#indexer?.backfill.isPaused === true)
      this.#reservedBytes = 0;
    const bytes = Math.max(this.#reservedBytes, this.#indexer?.contents.memoryBytes ?? 0);
    this.#environment.keyspace.indexSource.addMemory(bytes - this.memoryBytes);
    this.memoryBytes = bytes;
  }
}
