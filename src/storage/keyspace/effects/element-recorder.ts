/**
 * Base class for writing the effects that recreate a value from its elements, for slot migration and for RESTORE. Each
 * value type has a subclass that overrides the one `add…` method for its kind of element, such as `addField` for
 * hashes.
 */
import { ByteRange } from '#base/byte-range.ts';
import { invariant } from '#base/invariant.ts';
import type { ElementVisitor } from '#storage/keyspace/types/element-visitor.ts';
import { EFFECT, type EffectWriter } from './effects.ts';

const WRONG_FORM = 'a value is recorded in the element form of its type';

export abstract class ElementRecorder implements ElementVisitor {
  keepsConsumerTimes = false;
  protected readonly recorder: EffectWriter;
  protected readonly key = new ByteRange();
  protected encoding = 0;
  /** The expiry that {@link end} still has to record; 0 for none. */
  protected expiresAtMs = 0;

  constructor(recorder: EffectWriter) {
    this.recorder = recorder;
  }

  /** The following elements belong to this key. */
  begin({ bytes, view, start, end }: ByteRange, encoding: number, expiresAtMs: number): void {
    this.key.set(bytes, view, start, end);
    this.encoding = encoding;
    this.expiresAtMs = expiresAtMs;
  }

  /** Records the expiry of the key, after its last element. */
  end(): void {
    if (this.expiresAtMs === 0) return;
    this.beginEffect(EFFECT.setExpiry);
    this.recorder.float64(this.expiresAtMs);
  }

  addSize(): void {
    // The size follows from the effects.
  }

  addString(_value: ByteRange): void {
    invariant(false, WRONG_FORM);
  }

  addField(_field: ByteRange, _value: ByteRange): void {
    invariant(false, WRONG_FORM);
  }

  addMember(_member: ByteRange): void {
    invariant(false, WRONG_FORM);
  }

  addScored(_score: number, _member: ByteRange): void {
    invariant(false, WRONG_FORM);
  }

  addElement(_index: number, _element: ByteRange): void {
    invariant(false, WRONG_FORM);
  }

  addPart(_part: ByteRange): void {
    invariant(false, WRONG_FORM);
  }

  protected beginEffect(op: number): void {
    this.recorder.beginRange(op, this.key);
  }

  protected writeBytes({ view, start, end }: ByteRange): void {
    this.recorder.view(view, start, end);
  }
}
