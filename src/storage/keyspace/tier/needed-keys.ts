/** Iterates over the keys whose values a run of effects needs. It stops at a malformed effect. */
import { LebReader } from '#base/leb.ts';
import { EFFECT, isEffect, skipOperands } from '#storage/keyspace/effects/effects.ts';

export class NeededKeys {
  /** The position of the current key. */
  start = 0;
  end = 0;
  readonly #reader = new LebReader();

  /** The effects extend from `start` to the end of `bytes`. */
  constructor(bytes: Uint8Array, start: number) {
    this.#reader.bytes = bytes;
    this.#reader.at = start;
  }

  next(): boolean {
    const reader = this.#reader;
    const { bytes } = reader;
    while (reader.at < bytes.length) {
      const op = bytes[reader.at++];
      if (!isEffect(op)) break;
      const length = op === EFFECT.flushAll ? 0 : reader.read();
      if (op === EFFECT.flushAll || op === EFFECT.dropSlot) continue;
      this.start = reader.at;
      reader.at += length;
      this.end = reader.at;
      skipOperands(reader, op);
      // The negated comparison also catches NaN.
      if (!(reader.at <= bytes.length)) break;
      if (op !== EFFECT.set && op !== EFFECT.delete && op !== EFFECT.expired) return true;
    }
    return false;
  }
}
