/** Finds the flushes, the deletions and the changes of one key in the effects of a batch. */
import { sourceTimeIn } from '#backup/archive/following-tracker.ts';
import type { HistoryEvent } from '#protocol/backup/archive-tasks.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { prefixOf, storedNameIn } from '#storage/keyspace/databases.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { DESCRIPTIONS } from './descriptions.ts';

export interface WatchedKey {
  readonly name: Uint8Array;
  /** The logical database, which a client selects. */
  readonly database: number;
}

export type Finding = Pick<HistoryEvent, 'type' | 'detail'>;

const DATABASE_MAP_KEY = prefixOf(0);

export class BatchScanner {
  /** The distinct findings of the last batch, in the order of their last occurrence. */
  findings: Finding[] = [];
  /** The number of keys that the last batch deleted or evicted. Expired keys do not count. */
  deletedKeys = 0;
  /** The source's time of the last batch, if a following shard has logged it; otherwise 0. */
  sourceTimeMs = 0;
  readonly #reader = new EffectReader();
  readonly #key: WatchedKey | null;
  #physicalDb: number;
  #storedName: Uint8Array;

  /** @param physicalDb the database that stores the key before the first batch. */
  constructor(key: WatchedKey | null, physicalDb: number) {
    this.#key = key;
    this.#physicalDb = physicalDb;
    this.#storedName = storedNameIn(physicalDb, key?.name ?? new Uint8Array(0));
  }

  scan(bytes: Uint8Array, start: number, end: number): void {
    const reader = this.#reader;
    this.findings = [];
    this.deletedKeys = 0;
    this.sourceTimeMs = 0;
    for (reader.open(bytes, start, end); reader.next();) {
      if (reader.op === EFFECT.delete) this.deletedKeys++;
      const sourceTimeMs = sourceTimeIn(reader);
      if (sourceTimeMs !== null) {
        this.sourceTimeMs = Math.max(this.sourceTimeMs, sourceTimeMs);
      } else if (reader.op === EFFECT.flushAll) {
        this.#add('flush', 'all keys deleted');
      } else if (reader.op === EFFECT.dropSlot) {
        const physicalDb = reader.slot - SLOT_COUNT;
        const isRelevant = this.#key === null ? physicalDb >= 0 : physicalDb === this.#physicalDb;
        if (isRelevant) this.#add('flush', 'all keys of one database deleted');
      } else if (this.#key !== null) {
        this.#scanKeyEffect(this.#key);
      }
    }
  }

  #scanKeyEffect(key: WatchedKey): void {
    const reader = this.#reader;
    const { op, keyStart, keyEnd } = reader;
    if (this.#equals(this.#storedName, keyStart, keyEnd)) {
      if (op === EFFECT.series) reader.enterSeries();
      const detail = DESCRIPTIONS[op];
      const isRemoval = op === EFFECT.delete || op === EFFECT.expired || op === EFFECT.rename;
      if (detail !== null) this.#add(isRemoval ? 'delete' : 'change', detail);
    } else if (op === EFFECT.rename || op === EFFECT.copy) {
      reader.openOperands();
      reader.readBytes();
      if (!this.#equals(this.#storedName, reader.valueStart, reader.valueEnd)) return;
      this.#add('change', `${op === EFFECT.copy ? 'copied' : 'renamed or moved'} from another key`);
    } else if (op === EFFECT.set && this.#equals(DATABASE_MAP_KEY, keyStart, keyEnd)) {
      this.#followDatabaseMap(key);
    }
  }

  #followDatabaseMap({ name, database }: WatchedKey): void {
    const reader = this.#reader;
    reader.openOperands();
    reader.skip(1); // The flags. The map never has an expiry time.
    reader.readBytes();
    const physicalDb = reader.bytes[reader.valueStart + database];
    if (physicalDb === this.#physicalDb) return;
    this.#physicalDb = physicalDb;
    this.#storedName = storedNameIn(physicalDb, name);
    this.#add('change', 'database swapped');
  }

  #equals(name: Uint8Array, start: number, end: number): boolean {
    if (end - start !== name.length) return false;
    const { bytes } = this.#reader;
    // Keys often share a prefix, so the comparison starts at the end.
    for (let at = name.length - 1; at >= 0; at--) if (bytes[start + at] !== name[at]) return false;
    return true;
  }

  #add(type: Finding['type'], detail: string): void {
    if (this.findings.at(-1)?.detail === detail) return;
    this.findings = [...this.findings.filter((other) => other.detail !== detail), { type, detail }];
  }
}
