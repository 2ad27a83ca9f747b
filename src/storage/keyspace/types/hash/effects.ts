/** Checks and applies effects on hashes, and applies the undo log's inverse changes, which revert uncommitted ones. */
import type { ByteReader } from '#base/bytes.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import {
  type EffectHandler,
  type EffectKinds,
  readsFinite,
  unknownOp,
} from '#storage/keyspace/types/effect-handler.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import type { Hashes } from './api.ts';

export const HASH_EFFECTS: EffectKinds = {
  [EFFECT.hashSet]: 'creates',
  [EFFECT.hashSetUntil]: 'creates',
  [EFFECT.hashDelete]: 'changes',
  [EFFECT.hashExpire]: 'changes',
};

export class HashEffects implements EffectHandler {
  readonly #store: TypeStore;
  readonly #api: Hashes;

  constructor(store: TypeStore, api: Hashes) {
    this.#store = store;
    this.#api = api;
  }

  fits(op: number, reader: ByteReader, record: number): boolean {
    if (op === EFFECT.hashSet || op === EFFECT.hashDelete) return true;
    const start = reader.skipShortBlock();
    if (op === EFFECT.hashSetUntil) return readsFinite(reader);
    const { records, values } = this.#store;
    return (
      values.hash.seek(records.rootOf(record), reader.bytes, start, reader.at) &&
      readsFinite(reader)
    );
  }

  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    const { bytes } = reader;
    const hashes = this.#api;
    const start = reader.skipShortBlock();
    const end = reader.at;
    switch (op) {
      case EFFECT.hashSet: {
        const valueStart = reader.skipShortBlock();
        hashes.set(bytes, keyStart, keyEnd, bytes, start, end, bytes, valueStart, reader.at);
        return true;
      }
      case EFFECT.hashSetUntil: {
        const time = reader.float64();
        const from = reader.skipShortBlock();
        hashes.setUntil(bytes, keyStart, keyEnd, bytes, start, end, time, bytes, from, reader.at);
        return true;
      }
      case EFFECT.hashDelete:
        return hashes.delete(bytes, keyStart, keyEnd, bytes, start, end);
      case EFFECT.hashExpire:
        hashes.expire(bytes, keyStart, keyEnd, bytes, start, end, reader.float64());
        return true;
      default:
        return unknownOp(op);
    }
  }
}
