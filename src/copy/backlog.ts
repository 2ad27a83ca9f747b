/** Holds the names of changed keys until they are copied, each once and in bounded memory. */
import type { Key } from './client/client.ts';
import { PAGE_KEYS } from './scan.ts';

const MAX_BYTES = 64 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 150;

export function idOf({ database, name }: Key): string {
  return `${database}/${name}`;
}

export class Backlog {
  readonly #keys = new Map<string, Key>();
  #bytes = 0;

  get size(): number {
    return this.#keys.size;
  }

  get isFull(): boolean {
    return this.#bytes > MAX_BYTES;
  }

  has(key: Key): boolean {
    return this.#keys.has(idOf(key));
  }

  add({ database, name }: Key): void {
    if (this.has({ database, name })) return;
    // A substring would keep the whole received chunk in memory.
    const key = { database, name: Buffer.from(name, 'latin1').toString('latin1') };
    const id = idOf(key);
    this.#keys.set(id, key);
    this.#bytes += id.length + ENTRY_OVERHEAD_BYTES;
  }

  /** Removes and returns the oldest keys. */
  take(): Key[] {
    const oldest = this.#keys.entries().take(PAGE_KEYS).toArray();
    for (const [id] of oldest) {
      this.#keys.delete(id);
      this.#bytes -= id.length + ENTRY_OVERHEAD_BYTES;
    }
    return oldest.map(([, key]) => key);
  }
}
