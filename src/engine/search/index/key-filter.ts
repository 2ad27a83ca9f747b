/** Decides which keys belong to an index, without allocating. */
import { fromLatin1 } from '#base/bytes.ts';
import { physicalDbOfKey, storedNameIn } from '#storage/keyspace/databases.ts';

export const MAX_KEY_BYTES = 65_536;

export class KeyFilter {
  readonly #physicalDb: number;
  readonly #prefixes: readonly Uint8Array[];

  constructor(physicalDb: number, prefixes: readonly string[]) {
    this.#physicalDb = physicalDb;
    this.#prefixes = prefixes.map((prefix) => storedNameIn(physicalDb, fromLatin1(prefix)));
  }

  /** True if the stored name is in the indexed database and has one of the prefixes. */
  covers(key: Uint8Array, start: number, end: number): boolean {
    for (let i = 0; i < this.#prefixes.length; i++) {
      const prefix = this.#prefixes[i];
      if (prefix.length > end - start) continue;
      let same = 0;
      while (same < prefix.length && key[start + same] === prefix[same]) same++;
      if (same === prefix.length) return physicalDbOfKey(key, start, end) === this.#physicalDb;
    }
    return false;
  }
}
