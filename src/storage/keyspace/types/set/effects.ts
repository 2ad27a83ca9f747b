/** Checks and applies effects on sets, and applies the undo log's inverse changes, which revert uncommitted ones. */
import type { ByteReader } from '#base/bytes.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import type { EffectHandler, EffectKinds } from '#storage/keyspace/types/effect-handler.ts';
import type { Sets } from './api.ts';

export const SET_EFFECTS: EffectKinds = {
  [EFFECT.setAdd]: 'creates',
  [EFFECT.setRemove]: 'changes',
};

export class SetEffects implements EffectHandler {
  readonly #api: Sets;

  constructor(api: Sets) {
    this.#api = api;
  }

  /** Any byte string is a valid member. */
  fits(): boolean {
    return true;
  }

  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    const { bytes } = reader;
    const start = reader.skipShortBlock();
    return op === EFFECT.setAdd
      ? this.#api.add(bytes, keyStart, keyEnd, bytes, start, reader.at)
      : this.#api.remove(bytes, keyStart, keyEnd, bytes, start, reader.at);
  }
}
