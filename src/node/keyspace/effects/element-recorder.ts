/** Writes what makes a value out of its elements: for each the effect that adds it to a key. */
import { ByteRange } from '#base/byte-range.ts';
import { invariant } from '#base/invariant.ts';
import { EFFECT, type EffectWriter } from './effects.ts';
import { recordPart } from '#node/keyspace/types/stream/part-effects.ts';
import { FIELD_PREFIX_BYTES } from '#node/keyspace/record.ts';
import type { ElementTaker } from '#node/keyspace/types/element-visitor.ts';

export class ElementRecorder implements ElementTaker {
  readonly #recorder: EffectWriter;
  readonly #key = new ByteRange();
  #isTimed = false;

  constructor(recorder: EffectWriter) {
    this.#recorder = recorder;
  }

  /**
   * What is given from now on is added to this key.
   * @param isTimed it is a hash whose fields may expire: values begin with the time (record.ts), and it becomes such a
   *   hash again, even if no field has one.
   */
  begin({ bytes, view, start, end }: ByteRange, isTimed: boolean): void {
    this.#key.set(bytes, view, start, end);
    this.#isTimed = isTimed;
  }

  addString(): void {
    invariant(false, 'a string is recorded whole');
  }

  addSize(): void {
    // whoever adds the elements counts them
  }

  addField(field: ByteRange, value: ByteRange): void {
    const recorder = this.#recorder;
    const { view, start, end } = value;
    this.#begin(this.#isTimed ? EFFECT.hashSetUntil : EFFECT.hashSet);
    this.#bytes(field);
    const from = this.#isTimed ? start + FIELD_PREFIX_BYTES : start;
    recorder.writer.view(view, start, from);
    recorder.view(view, from, end);
  }

  addMember(member: ByteRange): void {
    this.#begin(EFFECT.setAdd);
    this.#bytes(member);
  }

  addScored(score: number, member: ByteRange): void {
    this.#begin(EFFECT.sortedSetAdd);
    this.#recorder.float64(score);
    this.#bytes(member);
  }

  addElement(_index: number, element: ByteRange): void {
    this.#begin(EFFECT.listPush);
    this.#recorder.uint8(0);
    this.#bytes(element);
  }

  addPart(part: ByteRange): void {
    const { bytes, start, end } = this.#key;
    recordPart(this.#recorder, bytes, start, end, part);
  }

  #begin(op: number): void {
    this.#recorder.beginRange(op, this.#key);
  }

  #bytes({ view, start, end }: ByteRange): void {
    this.#recorder.view(view, start, end);
  }
}
