/**
 * Loads the keys of effects that are about to be applied into the CPU cache, as keyspace/prefetch.ts does for commands.
 * It parses only the key of each effect and skips the operands.
 */
import { LebReader } from '#base/leb.ts';
import { MAX_PREFETCH_KEYS } from '#storage/keyspace/prefetch.ts';
import type { Store } from '#storage/keyspace/store.ts';
import { EFFECT, isEffect, skipOperands } from './effects.ts';

type PrefetchStore = Pick<Store, 'prefetcher' | 'index'>;

export class EffectPrefetcher {
  readonly #store: PrefetchStore;
  readonly #reader = new LebReader();

  constructor(store: PrefetchStore) {
    this.#store = store;
  }

  /**
   * Prefetches the keys of the next effects in bytes[at, end) and returns where those effects end. It stops before an
   * effect that is unknown or truncated, so all effects up to the returned position are complete.
   */
  read(bytes: Uint8Array, at: number, end: number): number {
    const { prefetcher, index } = this.#store;
    const reader = this.#reader;
    reader.bytes = bytes;
    reader.at = at;
    prefetcher.begin(bytes);
    let completeTo = at;
    for (let left = MAX_PREFETCH_KEYS; left > 0 && reader.at < end; left--) {
      const op = bytes[reader.at++];
      if (!isEffect(op)) break;
      const length = op === EFFECT.flushAll ? 0 : reader.read();
      const hasKey = op !== EFFECT.flushAll && op !== EFFECT.dropSlot;
      const start = reader.at;
      if (hasKey) {
        reader.at += length;
        skipOperands(reader, op);
      }
      // The negated comparison also catches NaN.
      if (!(reader.at <= end)) break;
      if (hasKey) prefetcher.add(index, start, start + length);
      completeTo = reader.at;
    }
    prefetcher.read();
    return completeTo;
  }
}
