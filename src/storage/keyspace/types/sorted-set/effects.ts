/**
 * Checks and applies effects on sorted sets, and applies the undo log's inverse changes, which revert uncommitted ones.
 */
import type { ByteReader } from '#base/bytes.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import type { EffectHandler, EffectKinds } from '#storage/keyspace/types/effect-handler.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import type { SortedSets } from './api.ts';

export const SORTED_SET_EFFECTS: EffectKinds = {
  [EFFECT.sortedSetAdd]: 'creates',
  [EFFECT.sortedSetRemove]: 'changes',
  [EFFECT.sortedSetRemoveRange]: 'creates',
};

export class SortedSetEffects implements EffectHandler {
  readonly #store: TypeStore;
  readonly #api: SortedSets;

  constructor(store: TypeStore, api: SortedSets) {
    this.#store = store;
    this.#api = api;
  }

  fits(op: number, reader: ByteReader): boolean {
    if (op === EFFECT.sortedSetRemove) return true;
    if (Number.isNaN(reader.float64())) return false;
    if (op === EFFECT.sortedSetAdd) return true;
    reader.skipShortBlock();
    return !Number.isNaN(reader.float64());
  }

  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    const { bytes } = reader;
    if (op === EFFECT.sortedSetRemove) {
      const start = reader.skipShortBlock();
      return this.#api.remove(bytes, keyStart, keyEnd, bytes, start, reader.at);
    }
    if (op === EFFECT.sortedSetRemoveRange) {
      const record = this.#store.locate(bytes, keyStart, keyEnd);
      const first = this.#readBound(reader, record, false);
      const count = this.#readBound(reader, record, true) - first;
      this.#api.removeRanks(bytes, keyStart, keyEnd, first, count);
      return true;
    }
    const score = reader.float64();
    const start = reader.skipShortBlock();
    this.#api.add(bytes, keyStart, keyEnd, score, bytes, start, reader.at);
    return true;
  }

  /** Reads a score and a member, and returns their rank in the record's sorted set, which it opens. */
  #readBound(reader: ByteReader, record: number, inclusive: boolean): number {
    const score = reader.float64();
    const start = reader.skipShortBlock();
    if (record === 0) return 0;
    this.#api.open(record);
    return this.#api.countBefore(score, reader.bytes, start, reader.at, inclusive);
  }
}
