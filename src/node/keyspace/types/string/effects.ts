/** Checks and applies the effects and undo rows of strings. */
import type { ByteReader } from '#base/bytes.ts';
import { EFFECT, UNDO } from '#node/keyspace/effects/effects.ts';
import { LONGEST_BYTES, STRING_RAW } from '#node/keyspace/record.ts';
import {
  type EffectHandler,
  type EffectKinds,
  readsFinite,
  unknownOp,
} from '#node/keyspace/types/effect-handler.ts';
import type { Strings } from './api.ts';

export const STRING_EFFECTS: EffectKinds = {
  [EFFECT.set]: 'replaces',
  [EFFECT.overwrite]: 'creates',
  [UNDO.unwrite]: 'undo',
};

export class StringEffects implements EffectHandler {
  readonly #api: Strings;

  constructor(api: Strings) {
    this.#api = api;
  }

  fits(op: number, reader: ByteReader): boolean {
    if (op === EFFECT.overwrite) return reader.leb128() + reader.leb128() <= LONGEST_BYTES;
    const flags = reader.uint8();
    return flags >> 1 <= STRING_RAW && ((flags & 1) === 0 || readsFinite(reader));
  }

  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    const { bytes } = reader;
    switch (op) {
      case EFFECT.set: {
        const flags = reader.uint8();
        const expiresAtMs = (flags & 1) === 1 ? reader.float64() : 0;
        const start = reader.skipShortBlock();
        this.#api.set(bytes, keyStart, keyEnd, bytes, start, reader.at, flags >> 1, expiresAtMs);
        return true;
      }
      case EFFECT.overwrite: {
        const offset = reader.leb128();
        const start = reader.skipShortBlock();
        this.#api.overwrite(bytes, keyStart, keyEnd, offset, bytes, start, reader.at);
        return true;
      }
      case UNDO.unwrite: {
        const offset = reader.leb128();
        const oldLength = reader.leb128();
        const start = reader.skipShortBlock();
        this.#api.unwrite(bytes, keyStart, keyEnd, offset, oldLength, bytes, start, reader.at);
        return true;
      }
      default:
        return unknownOp(op);
    }
  }
}
