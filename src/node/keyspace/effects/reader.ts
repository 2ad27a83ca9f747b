/** Goes from effect to effect, and reads no more of each than its op and its key: for whoever passes them on. */
import { LebReader } from '#base/leb.ts';
import { EFFECT, type EffectOp, isEffect, skipOperands } from './effects.ts';
import { invariant } from '#base/invariant.ts';

export class EffectReader {
  bytes: Uint8Array = new Uint8Array(0);
  /** Where the effect begins that was gone to, and where it ends. */
  start = 0;
  end = 0;
  op: EffectOp = EFFECT.delete;
  /** Of {@link EFFECT.dropSlot}. */
  slot = 0;
  /** Its key is bytes[keyStart, keyEnd); FLUSHALL and dropped slots have none. */
  keyStart = 0;
  keyEnd = 0;
  /** The byte string that {@link readBytes} went to. */
  valueStart = 0;
  valueEnd = 0;
  #last = 0;
  readonly #reader = new LebReader();

  /** {@link next} goes over bytes[start, end). */
  open(bytes: Uint8Array, start: number, end: number): void {
    this.bytes = bytes;
    this.end = start;
    this.#last = end;
    this.#reader.bytes = bytes;
  }

  /** Goes to the next effect; false when there is none. */
  next(): boolean {
    if (this.end >= this.#last) return false;
    const reader = this.#reader;
    const { bytes } = this;
    this.start = this.end;
    reader.at = this.start + 1;
    const op = bytes[this.start];
    invariant(isEffect(op), 'an effect that is passed on is known');
    this.op = op;
    if (op === EFFECT.dropSlot) {
      this.slot = reader.read();
    } else if (op !== EFFECT.flushAll) {
      const length = reader.read();
      this.keyStart = reader.at;
      this.keyEnd = reader.at + length;
      reader.at = this.keyEnd;
      skipOperands(reader, op);
    }
    this.end = reader.at;
    return true;
  }

  // The operands after the key, in their order (effects.ts).

  openOperands(): void {
    this.#reader.at = this.keyEnd;
  }

  integer(): number {
    return this.#reader.read();
  }

  uint8(): number {
    return this.bytes[this.#reader.at++];
  }

  /** Goes to a byte string. */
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
