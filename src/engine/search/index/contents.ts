/** Holds the documents, terms and vectors of one index, and updates a document from its key. */
import type { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { Arena } from '#storage/data/arena.ts';
import { clientNameStart, tableOf } from '#storage/keyspace/databases.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { ValueType } from '#storage/keyspace/record.ts';
import {
  type AnalyzedDocument,
  Analyzer,
  EXPIRY_DICTIONARY,
} from '#engine/search/documents/analyzer.ts';
import { type DocumentReader, IndexingError } from '#engine/search/documents/document-reader.ts';
import { HashReader } from '#engine/search/documents/hash-reader.ts';
import { JsonReader } from '#engine/search/documents/json-reader.ts';
import { BYTES_PER_UNIT, LOAD_UNITS } from '#engine/search/limits.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import type { DocSet } from './doc-set.ts';
import { DOC_FLAG, DocumentTable, NO_DOC } from './document-table.ts';
import { KeyFilter, MAX_KEY_BYTES } from './key-filter.ts';
import { TermIndex } from './term-index.ts';
import { VectorFields } from './vector-fields.ts';

const DOCUMENT_UNITS = 8;
const TERM_UNITS = 6;
const MAX_REPORTED_KEY_BYTES = 256;
/** `Arena.residentBytes` may overstate a compact arena by this much, because it counts a reused chunk as a whole. */
const RESIDENT_ERROR_BYTES = 32 * 1024 * 1024;

export interface IndexDefinition {
  readonly id: number;
  readonly schema: IndexSchema;
}

export function createReader({ keyType }: IndexSchema, keyspace: Keyspace): DocumentReader {
  return keyType === 'HASH' ? new HashReader(keyspace.hashes) : new JsonReader(keyspace);
}

export class IndexContents {
  /** Each index has its own arena, so that dropping or flushing it visits no document. */
  readonly arena: Arena;
  readonly schema: IndexSchema;
  readonly filter: KeyFilter;
  readonly physicalDb: number;
  readonly documents: DocumentTable;
  readonly termIndex: TermIndex;
  readonly vectors: VectorFields;
  readonly analyzer: Analyzer;
  readonly reader: DocumentReader;
  /** Every updated document is added to these sets, which belong to running queries. */
  readonly changeTrackers = new Set<DocSet>();
  readonly errors = { failures: 0, lastError: '', lastErrorKey: '' };
  /** The tables of the documents whose names are too long to index, by key hash. Queries fail while there are any. */
  readonly longNames = new Map<number, number>();
  readonly #keyspace: Keyspace;
  #peakArenaBytes = 0;

  constructor(
    { id, schema }: IndexDefinition,
    keyspace: Keyspace,
    vectors: VectorStore,
    arena: Arena,
  ) {
    this.arena = arena;
    this.schema = schema;
    this.#keyspace = keyspace;
    this.physicalDb = keyspace.indexSource.physicalDb;
    this.analyzer = new Analyzer(schema);
    this.filter = new KeyFilter(this.physicalDb, schema.prefixes);
    this.reader = createReader(schema, keyspace);
    this.documents = new DocumentTable(this.arena, keyspace.indexSource.hashSeed);
    this.termIndex = new TermIndex(this.arena, this.documents, this.analyzer.dictionaryCount);
    this.vectors = new VectorFields(id, schema, vectors);
  }

  /** The number of documents that queries can find. */
  get size(): number {
    return this.documents.countWith(DOC_FLAG.indexed);
  }

  /** Removed keys count as free at once, at the average size. Otherwise eviction would remove too many keys. */
  get memoryBytes(): number {
    const bytes = this.#allocatedBytes;
    const removed = this.documents.countWith(DOC_FLAG.removed);
    return removed === 0 ? bytes : Math.ceil(bytes * (1 - removed / this.size));
  }

  get #allocatedBytes(): number {
    return this.arena.usedBytes + this.documents.rowBytes + this.vectors.memoryBytes;
  }

  /** The memory of removed documents that only new documents of this index can reuse. */
  get unusedBytes(): number {
    const { usedBytes, residentBytes } = this.arena;
    const atLeastBytes = Math.max(this.#peakArenaBytes, residentBytes - RESIDENT_ERROR_BYTES);
    const freeBytes = Math.max(0, Math.min(atLeastBytes, residentBytes) - usedBytes);
    return freeBytes + this.vectors.unusedBytes + this.#allocatedBytes - this.memoryBytes;
  }

  /** Marks the key's document as dirty, adding it if necessary. Returns {@link NO_DOC} for an unrelated key. */
  track(key: ByteRange, hash: number, type: ValueType | null): number {
    if (!this.filter.covers(key.bytes, key.start, key.end)) return NO_DOC;
    const { documents, reader } = this;
    let doc = documents.find(key.bytes, key.start, key.end, hash);
    if (doc === NO_DOC) {
      if (key.length > MAX_KEY_BYTES) this.longNames.delete(hash);
      if (type !== reader.type) return NO_DOC;
      if (key.length > MAX_KEY_BYTES) {
        this.longNames.set(hash, tableOf(key.bytes, key.start, key.end));
        this.#noteFailure(key, `cannot index a key name of more than ${MAX_KEY_BYTES} bytes`);
        return NO_DOC;
      }
      doc = documents.add(key, hash);
    }
    documents.markDirty(doc);
    documents.setFlag(doc, DOC_FLAG.removed, type === null && documents.has(doc, DOC_FLAG.indexed));
    return doc;
  }

  /** Opens a document's key in {@link reader} and returns its record, or 0 if the key is no longer a document. */
  open(doc: number): number {
    const { documents, reader } = this;
    const record = this.#keyspace.indexSource.find(
      documents.keyOf(doc),
      documents.hashOf(doc),
      reader.type,
    );
    return record !== 0 && reader.open(record) ? record : 0;
  }

  /** Returns the work units of the cold documents that were opened since the last call. */
  takeLoadUnits(): number {
    return this.#keyspace.indexSource.takeBlockingLoads() * LOAD_UNITS;
  }

  /** Opens a document that was refreshed in this step. */
  openIndexed(doc: number): DocumentReader {
    const record = this.open(doc);
    invariant(record !== 0, 'the key of an up-to-date document exists');
    return this.reader;
  }

  /** Replaces a document's terms and vectors with the current ones. Returns the work units. */
  update(doc: number): number {
    const { documents, termIndex, reader } = this;
    for (const tracker of this.changeTrackers) tracker.add(doc);
    documents.setFlag(doc, DOC_FLAG.dirty, false);
    documents.setPendingBytes(doc, 0);
    documents.setFlag(doc, DOC_FLAG.removed, false);
    this.#peakArenaBytes = Math.max(this.#peakArenaBytes, this.arena.usedBytes);
    let terms = termIndex.remove(doc);
    const record = this.open(doc);
    const analyzed = record === 0 ? null : this.#analyzeAndSetVectors(doc);
    documents.setFlag(doc, DOC_FLAG.indexed, analyzed !== null);
    if (analyzed === null) this.vectors.delete(doc);
    if (record === 0) return DOCUMENT_UNITS + terms * TERM_UNITS;
    // A document that failed or was filtered out is kept if a field expires, because it may be valid without that
    // field.
    if (analyzed !== null || reader.fieldExpiryMs !== Infinity) {
      terms += this.#addTerms(doc, record, analyzed ?? this.analyzer.empty());
    }
    const readUnits = reader.bytesRead / BYTES_PER_UNIT + this.takeLoadUnits();
    return DOCUMENT_UNITS + terms * TERM_UNITS + readUnits;
  }

  #noteFailure({ bytes, start, end }: ByteRange, message: string): void {
    const nameStart = clientNameStart(bytes, start, end);
    this.errors.failures++;
    this.errors.lastError = message;
    this.errors.lastErrorKey = latin1(
      bytes,
      nameStart,
      Math.min(end, nameStart + MAX_REPORTED_KEY_BYTES),
    );
  }

  #addTerms(doc: number, record: number, { terms }: AnalyzedDocument): number {
    const expiresAtMs = Math.min(
      this.#keyspace.indexSource.expiryOf(record),
      this.reader.fieldExpiryMs,
    );
    if (expiresAtMs !== Infinity) terms[EXPIRY_DICTIONARY].push(expiresAtMs);
    return this.termIndex.add(doc, terms);
  }

  #analyzeAndSetVectors(doc: number): AnalyzedDocument | null {
    try {
      const analyzed = this.analyzer.analyze(this.reader, () => this.documents.nameOf(doc));
      if (analyzed === null) return null;
      this.vectors.set(doc, analyzed.vectors);
      if (analyzed.limitError !== '')
        this.#noteFailure(this.documents.keyOf(doc), analyzed.limitError);
      return analyzed;
    } catch (error) {
      if (!(error instanceof IndexingError)) throw error;
      this.#noteFailure(this.documents.keyOf(doc), error.message);
      return null;
    }
  }
}
