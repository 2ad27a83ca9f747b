/**
 * Which connections have read which keys since they last heard of a change of them: a table of bounded size. A key that
 * changes is taken out, since whoever is told reads it anew.
 */

/** Connections, by their ids: one alone, which is the most frequent case, takes no set. */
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
  /** Keys in here, at most. */
  limit = 1_000_000;
  /** The table's approximate memory, and its limit. */
  bytes = 0;
  limitBytes = Number.POSITIVE_INFINITY;
  readonly #readers = new Map<string, Readers>();
  /** Goes round over all keys, the longest in here first. */
  #round = this.#readers.keys();

  get size(): number {
    return this.#readers.size;
  }

  /** Pairs of a key and a connection. */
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

  /** Takes the key out; who had read it, null for nobody. */
  take(key: string): Iterable<number> | null {
    const readers = this.#readers.get(key);
    if (readers === undefined) return null;
    this.#readers.delete(key);
    this.bytes -= bytesOf(key, readers);
    return typeof readers === 'number' ? [readers] : readers;
  }

  /** Some key, when there are more than may be; null when there are not. */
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
