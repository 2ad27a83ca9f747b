/** Finds the documents of an index in the keyspace. It needs no index memory, so it also works on a full member. */
import { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { clientNameStart, endOfTables, firstTableOf } from '#storage/keyspace/databases.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { KeyObserver } from '#storage/keyspace/watches.ts';
import { Analyzer } from '#engine/search/documents/analyzer.ts';
import { type DocumentReader, IndexingError } from '#engine/search/documents/document-reader.ts';
import { BYTES_PER_UNIT, LOAD_UNITS, StepBudget } from '#engine/search/limits.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';
import { createReader } from './contents.ts';
import { KeyFilter, MAX_KEY_BYTES } from './key-filter.ts';

const KEYS_PER_SCAN = 16;
/** Includes the work that the caller does with the key. */
const DOCUMENT_UNITS = 16;

export type KeyBatches = Generator<readonly Uint8Array[], void, void>;

interface Candidate {
  readonly name: Uint8Array;
  readonly hash: number;
}

export class DocumentKeys {
  readonly #source: Keyspace['indexSource'];
  readonly #prefixes: readonly string[];
  readonly #reader: DocumentReader;
  readonly #analyzer: Analyzer;
  readonly #budget = new StepBudget();
  readonly #key = new ByteRange();

  constructor(schema: IndexSchema, keyspace: Keyspace) {
    this.#source = keyspace.indexSource;
    this.#prefixes = schema.prefixes;
    this.#reader = createReader(schema, keyspace);
    this.#analyzer = new Analyzer(schema);
  }

  /** Yields stored names in small and possibly empty batches, and starts again after SWAPDB. */
  *batches(slots: Uint8Array | null): KeyBatches {
    for (let physicalDb = -1; physicalDb !== this.#source.physicalDb;) {
      physicalDb = this.#source.physicalDb;
      const batch: Uint8Array[] = [];
      for (const candidate of this.#scan(physicalDb, slots)) {
        if (candidate !== null && this.#isDocument(candidate)) batch.push(candidate.name);
        if (!this.#budget.spend(2)) continue;
        yield batch.splice(0);
        if (physicalDb !== this.#source.physicalDb) break;
      }
      yield batch;
    }
  }

  /** Yields the keys with a prefix of the index, and null for each other key. */
  *#scan(physicalDb: number, slots: Uint8Array | null): Generator<Candidate | null, void, void> {
    const filter = new KeyFilter(physicalDb, this.#prefixes);
    const found: (Candidate | null)[] = [];
    const visit: KeyObserver['keyChanged'] = ({ bytes, start, end }, hash) => {
      const isCovered = end - start <= MAX_KEY_BYTES && filter.covers(bytes, start, end);
      found.push(isCovered ? { name: bytes.slice(start, end), hash } : null);
    };
    for (let table = firstTableOf(physicalDb); table < endOfTables(physicalDb); table++) {
      if (this.#source.sizeOf(table) === 0 || (table < SLOT_COUNT && slots?.[table] === 0))
        continue;
      let cursor = 0;
      do {
        cursor = this.#source.scan(table, cursor, KEYS_PER_SCAN, visit);
        yield* found.splice(0);
      } while (cursor !== 0);
    }
  }

  /** A key whose indexing fails is not a document. */
  #isDocument({ name, hash }: Candidate): boolean {
    const reader = this.#reader;
    this.#key.set(name, new DataView(name.buffer), 0, name.length);
    const record = this.#source.find(this.#key, hash, reader.type);
    this.#budget.charge(this.#source.takeBlockingLoads() * LOAD_UNITS);
    if (record === 0 || !reader.open(record)) return false;
    try {
      const key = (): string => latin1(name, clientNameStart(name, 0, name.length));
      return this.#analyzer.analyze(reader, key) !== null;
    } catch (error) {
      if (error instanceof IndexingError) return false;
      throw error;
    } finally {
      this.#budget.charge(DOCUMENT_UNITS + (name.length + reader.bytesRead) / BYTES_PER_UNIT);
    }
  }
}
