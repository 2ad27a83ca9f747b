/** Indexes whole tables of the keyspace: all of them for a new index, and later the slots that are dropped or added. */
import type { Steps } from '#base/steps.ts';
import { TABLE_COUNT } from '#storage/keyspace/databases.ts';
import { fitsBackfill } from '#storage/keyspace/index-catalog.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { KeyObserver } from '#storage/keyspace/watches.ts';
import { type SearchLimits, StepBudget } from '#engine/search/limits.ts';
import type { IndexContents } from './contents.ts';
import { DOC_FLAG, NO_DOC } from './document-table.ts';

const KEYS_PER_SCAN = 16;

interface Pass {
  /** A flag for each table. */
  readonly tables: Uint8Array;
  readonly steps: Steps<void>;
}

export class Backfill {
  /** The progress of the current or last pass, in keys. */
  scanned = 0;
  total = 0;
  /** True while the pass waits for free memory. */
  isPaused = false;
  completedPasses = 0;
  readonly #contents: IndexContents;
  readonly #keyspace: Keyspace;
  readonly #limits: SearchLimits;
  readonly #budget: StepBudget;
  #running: Pass | null = null;
  #requested: Uint8Array | null = null;
  /** The requested tables may have lost keys whose documents still use memory. */
  #mayFreeMemory = false;

  constructor(contents: IndexContents, keyspace: Keyspace, limits: SearchLimits) {
    this.#contents = contents;
    this.#keyspace = keyspace;
    this.#limits = limits;
    this.#budget = new StepBudget(limits.stepUnits);
  }

  get pendingPasses(): number {
    return Number(this.#running !== null) + Number(this.#requested !== null);
  }

  /** Adds the tables from `first` up to but excluding `end` to the next pass. */
  request(first: number, end: number): void {
    this.#requested ??= new Uint8Array(TABLE_COUNT);
    this.#requested.fill(1, first, end);
    this.#mayFreeMemory = true;
  }

  /** True if the documents of this slot may be out of date without being dirty. */
  isPending(slot: number): boolean {
    return this.#requested?.[slot] === 1 || this.#running?.tables[slot] === 1;
  }

  /** Starts the requested pass, unless another is running. */
  start(): void {
    const tables = this.#requested;
    if (this.#running !== null || tables === null) return;
    this.#requested = null;
    this.#running = { tables, steps: this.#run(tables) };
    this.scanned = 0;
    this.total = 0;
    for (let table = 0; table < TABLE_COUNT; table++) {
      if (tables[table] === 1) this.total += this.#keyspace.indexSource.sizeOf(table);
    }
  }

  step(): void {
    this.start();
    if (this.#running?.steps.next().done !== true) return;
    this.#running = null;
    this.scanned = this.total;
    if (this.completedPasses++ > 0) return;
    for (const index of this.#contents.vectors.indexes) index.backfilled();
  }

  *#run(tables: Uint8Array): Steps<void> {
    const { longNames } = this.#contents;
    for (const [hash, table] of longNames) if (tables[table] === 1) longNames.delete(hash);
    yield* this.#updateKnown(tables);
    for (let table = 0; table < TABLE_COUNT; table++) {
      if (tables[table] === 1 && this.#keyspace.indexSource.sizeOf(table) > 0)
        yield* this.#scan(table);
    }
  }

  *#updateKnown(tables: Uint8Array): Steps<void> {
    const { documents } = this.#contents;
    for (let doc = 0, { end } = documents; doc < end; doc++) {
      if (documents.exists(doc) && tables[documents.slotOf(doc)] === 1) {
        documents.markDirty(doc);
        this.#budget.charge(this.#contents.update(doc));
      }
      if (this.#budget.spend(0.1)) yield;
    }
  }

  *#scan(table: number): Steps<void> {
    const contents = this.#contents;
    const found: number[] = [];
    const visit: KeyObserver['keyChanged'] = (key, hash, type) => {
      // A known document is up to date or already dirty.
      const known = contents.documents.find(key.bytes, key.start, key.end, hash);
      const doc = known === NO_DOC ? contents.track(key, hash, type) : known;
      if (doc !== NO_DOC) found.push(doc);
      if (this.scanned + 1 < this.total) this.scanned++;
      this.#budget.charge(1 + (key.length >>> 7));
    };
    let cursor = 0;
    do {
      cursor = this.#keyspace.indexSource.scan(table, cursor, KEYS_PER_SCAN, visit);
      for (const doc of found.splice(0)) {
        while (!fitsBackfill(this.#keyspace.hotBytes, this.#limits.residentLimitBytes))
          yield* this.#awaitMemory();
        if (contents.documents.has(doc, DOC_FLAG.dirty) && this.#budget.spend(contents.update(doc)))
          yield;
      }
      if (this.#budget.spend(2)) yield;
    } while (cursor !== 0);
  }

  /** Frees the documents of dropped slots, which the next pass would do too late, or else pauses for one step. */
  *#awaitMemory(): Steps<void> {
    if (this.#mayFreeMemory && this.#requested !== null) {
      this.#mayFreeMemory = false;
      yield* this.#updateKnown(this.#requested);
      return;
    }
    this.isPaused = true;
    yield;
    this.isPaused = false;
  }
}
