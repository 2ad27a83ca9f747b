/**
 * Implements the bounded table of CLIENT TRACKING, which maps each key to the connections that have read it since its
 * last invalidation. A key is removed when it changes, because a client must read it again to cache it.
 */

/** Connection IDs. A single reader, the most common case, needs no set. */
type Readers = number | Set<number>;

/** Heap memory of a key's entry besides its name, of a set of readers, and of one reader in a set. */
const KEY_BYTES = 80;
const SET_BYTES = 160;
const READER_BYTES = 32;

function bytesOf(key: string, readers: Readers): number {
  const setBytes = typeof readers === 'number' ? 0 : SET_BYTES + readers.size * READER_BYTES;
  return key.length + KEY_BYTES + setBytes;
}

export class TrackedKeys {
  /** The maximum number of keys. */
  limit = 1_000_000;
  /** The table's approximate memory, and its limit. */
  bytes = 0;
  limitBytes = Number.POSITIVE_INFINITY;
  readonly #readers = new Map<string, Readers>();
  /** Cycles through the keys, oldest first, to pick the keys to evict. */
  #round = this.#readers.keys();

  get size(): number {
    return this.#readers.size;
  }

  /** The number of (key, connection) pairs. */
  get items(): number {
    let items = 0;
    for (const readers of this.#readers.values()) {
      items += typeof readers === 'number' ? 1 : readers.size;
    }
    return items;
  }

  /** The connection `id` has read the key. */
  add(key: string, id: number): void {
    const readers = this.#readers.get(key);
    if (readers === id) return;
    let next: Readers = id;
    if (readers !== undefined) {
      this.bytes -= bytesOf(key, readers);
      next = (typeof readers === 'number' ? new Set([readers]) : readers).add(id);
    }
    if (next !== readers) this.#readers.set(key, next);
    this.bytes += bytesOf(key, next);
  }

  /** Removes a key and returns its readers, or null if it is not tracked. */
  take(key: string): Iterable<number> | null {
    const readers = this.#readers.get(key);
    if (readers === undefined) return null;
    this.#readers.delete(key);
    this.bytes -= bytesOf(key, readers);
    return typeof readers === 'number' ? [readers] : readers;
  }

  /** A key to evict if the table exceeds a limit; otherwise null. */
  get surplus(): string | null {
    if (this.#readers.size <= this.limit && this.bytes <= this.limitBytes) return null;
    let next = this.#round.next();
    if (next.done === true) {
      this.#round = this.#readers.keys();
      next = this.#round.next();
    }
    return next.value ?? null;
  }

  clear(): void {
    this.#readers.clear();
    // An iterator keeps the old table, with all its keys, until it is advanced.
    this.#round = this.#readers.keys();
    this.bytes = 0;
  }
}
