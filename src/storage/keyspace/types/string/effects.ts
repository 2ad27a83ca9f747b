/** Checks and applies effects on strings, and applies the undo log's inverse changes, which revert uncommitted ones. */
import type { ByteReader } from '#base/bytes.ts';
import { EFFECT, UNDO } from '#storage/keyspace/effects/effects.ts';
import { LONGEST_BYTES, STRING_RAW } from '#storage/keyspace/record.ts';
import {
  type EffectHandler,
  type EffectKinds,
  readsFinite,
  unknownOp,
} from '#storage/keyspace/types/effect-handler.ts';
import type { Strings } from './api.ts';

/** The applier handles `set` itself, with {@link setFits} and {@link applySet}, because its key may have any type. */
export const STRING_EFFECTS: EffectKinds = {
  [EFFECT.overwrite]: 'creates',
  [UNDO.unwrite]: 'undo',
};

export class StringEffects implements EffectHandler {
  readonly #api: Strings;

  constructor(api: Strings) {
    this.#api = api;
  }

  fits(_op: number, reader: ByteReader): boolean {
    return reader.leb128() + reader.leb128() <= LONGEST_BYTES;
  }

  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    const { bytes } = reader;
    switch (op) {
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

/** Checks the operands of a `set` effect. */
export function setFits(reader: ByteReader): boolean {
  const flags = reader.uint8();
  return flags >> 1 <= STRING_RAW && ((flags & 1) === 0 || readsFinite(reader));
}

/** Applies a `set` effect to the key reader.bytes[keyStart, keyEnd). */
export function applySet(
  strings: Strings,
  reader: ByteReader,
  keyStart: number,
  keyEnd: number,
): void {
  const { bytes } = reader;
  const flags = reader.uint8();
  const expiresAtMs = (flags & 1) === 1 ? reader.float64() : 0;
  const start = reader.skipShortBlock();
  strings.set(bytes, keyStart, keyEnd, bytes, start, reader.at, flags >> 1, expiresAtMs);
}
