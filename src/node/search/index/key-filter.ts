/** Decides which keys belong to an index, without allocating. */
import type { ByteRange } from '#base/byte-range.ts';
import { fromLatin1 } from '#base/bytes.ts';
import { physicalDbOfKey, storedNameIn } from '#node/keyspace/databases.ts';
import type { ValueType } from '#node/keyspace/record.ts';
import type { IndexContents } from './contents.ts';
import { DOC_FLAG, NO_DOC } from './document-table.ts';

const MAX_KEY_BYTES = 65_536;

export class KeyFilter {
  readonly #contents: IndexContents;
  readonly #prefixes: readonly Uint8Array[];

  constructor(contents: IndexContents, prefixes: readonly string[]) {
    this.#contents = contents;
    this.#prefixes = prefixes.map((prefix) =>
      storedNameIn(contents.physicalDb, fromLatin1(prefix)),
    );
  }

  /** True if the stored name is in the indexed database and has one of the prefixes. */
  covers(key: Uint8Array, start: number, end: number): boolean {
    for (let i = 0; i < this.#prefixes.length; i++) {
      const prefix = this.#prefixes[i];
      if (prefix.length > end - start) continue;
      let same = 0;
      while (same < prefix.length && key[start + same] === prefix[same]) same++;
      if (same === prefix.length)
        return physicalDbOfKey(key, start, end) === this.#contents.physicalDb;
    }
    return false;
  }

  /** Marks the key's document as dirty, adding it if necessary. Returns {@link NO_DOC} for an unrelated key. */
  track(key: ByteRange, hash: number, type: ValueType | null): number {
    if (!this.covers(key.bytes, key.start, key.end)) return NO_DOC;
    const { documents, reader } = this.#contents;
    let doc = documents.find(key.bytes, key.start, key.end, hash);
    if (doc === NO_DOC) {
      if (type !== reader.type) return NO_DOC;
      if (key.length > MAX_KEY_BYTES) {
        this.#contents.noteFailure(
          key,
          `cannot index a key name of more than ${MAX_KEY_BYTES} bytes`,
        );
        return NO_DOC;
      }
      doc = documents.add(key, hash);
    }
    documents.markDirty(doc);
    documents.setFlag(doc, DOC_FLAG.removed, type === null && documents.has(doc, DOC_FLAG.indexed));
    return doc;
  }
}
