/**
 * Iterates over encoded effects without applying them, for code that forwards effects, such as a slot migration. It
 * decodes the operation and key of each effect, and the operands only on request.
 */
import { invariant } from '#base/invariant.ts';
import { LebReader } from '#base/leb.ts';
import { EFFECT, type EffectOp, isEffect, skipOperands } from './effects.ts';

export class EffectReader {
  bytes: Uint8Array = new Uint8Array(0);
  /** Start and end offsets of the current effect. */
  start = 0;
  end = 0;
  op: EffectOp = EFFECT.delete;
  /** The operand of {@link EFFECT.dropSlot}. */
  slot = 0;
  /** The current effect's key is bytes[keyStart, keyEnd). FLUSHALL and dropped slots have no key. */
  keyStart = 0;
  keyEnd = 0;
  /** The range of the byte string that {@link readBytes} read last. */
  valueStart = 0;
  valueEnd = 0;
  /** The operands are bytes[operandsStart, end). */
  operandsStart = 0;
  #last = 0;
  /** The effects that remain in the series that was entered. */
  #leftInSeries = 0;
  readonly #reader = new LebReader();

  /** Starts iterating over bytes[start, end) with {@link next}. */
  open(bytes: Uint8Array, start: number, end: number): void {
    this.bytes = bytes;
    this.end = start;
    this.#last = end;
    this.#leftInSeries = 0;
    this.#reader.bytes = bytes;
  }

  /** Advances to the next effect. Returns false at the end. */
  next(): boolean {
    if (this.end >= this.#last) return false;
    const reader = this.#reader;
    const { bytes } = this;
    this.start = this.end;
    reader.at = this.start + 1;
    const op = bytes[this.start];
    invariant(isEffect(op), 'a forwarded effect has a known op');
    this.op = op;
    if (this.#leftInSeries > 0) {
      this.#leftInSeries--;
      this.operandsStart = reader.at;
      skipOperands(reader, op);
    } else if (op === EFFECT.dropSlot) {
      this.slot = reader.read();
    } else if (op !== EFFECT.flushAll) {
      const length = reader.read();
      this.keyStart = reader.at;
      this.keyEnd = reader.at + length;
      this.operandsStart = this.keyEnd;
      reader.at = this.keyEnd;
      skipOperands(reader, op);
    }
    this.end = reader.at;
    return true;
  }

  /**
   * Makes {@link next} continue with the effects inside the current series. They have its key, which is then not
   * between `start` and `end`.
   */
  enterSeries(): void {
    const { bytes, keyEnd } = this;
    this.#leftInSeries = bytes[keyEnd] | (bytes[keyEnd + 1] << 8);
    this.end = keyEnd + 2;
  }

  // The following methods read the operands after the key, in order (effects.ts).

  openOperands(): void {
    this.#reader.at = this.operandsStart;
  }

  integer(): number {
    return this.#reader.read();
  }

  uint8(): number {
    return this.bytes[this.#reader.at++];
  }

  /** Reads a byte string into `valueStart` and `valueEnd`. */
  readBytes(): void {
    const reader = this.#reader;
    const length = reader.read();
    this.valueStart = reader.at;
    this.valueEnd = reader.at + length;
    reader.at = this.valueEnd;
  }

  skip(count: number): void {
    this.#reader.at += count;
  }
}
