/**
 * Checks and applies effects on sorted sets, and applies the undo log's inverse changes, which revert uncommitted ones.
 */
import type { ByteReader } from '#base/bytes.ts';
import { EFFECT } from '#node/keyspace/effects/effects.ts';
import type { EffectHandler, EffectKinds } from '#node/keyspace/types/effect-handler.ts';
import type { SortedSets } from './api.ts';

export const SORTED_SET_EFFECTS: EffectKinds = {
  [EFFECT.sortedSetAdd]: 'creates',
  [EFFECT.sortedSetRemove]: 'changes',
};

export class SortedSetEffects implements EffectHandler {
  readonly #api: SortedSets;

  constructor(api: SortedSets) {
    this.#api = api;
  }

  fits(op: number, reader: ByteReader): boolean {
    return op !== EFFECT.sortedSetAdd || !Number.isNaN(reader.float64());
  }

  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    const { bytes } = reader;
    if (op === EFFECT.sortedSetRemove) {
      const start = reader.skipShortBlock();
      return this.#api.remove(bytes, keyStart, keyEnd, bytes, start, reader.at);
    }
    const score = reader.float64();
    const start = reader.skipShortBlock();
    this.#api.add(bytes, keyStart, keyEnd, score, bytes, start, reader.at);
    return true;
  }
}
