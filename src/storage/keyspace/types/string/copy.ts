/**
 * Copies a large string to another shard for a slot migration, in steps, while commands change it. The copy gets its
 * full length first, so a write at any offset (such as SETRANGE or APPEND) can be forwarded to that shard unchanged.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { PartCopy } from '#storage/keyspace/transfer/part-copy.ts';

const PART_BYTES = 64 * 1024;

export class StringCopy extends PartCopy {
  #copied = 0;

  override step(maxLength: number): boolean {
    const { store, out } = this.copying;
    const { length } = store.reader.value;
    if (this.#copied === 0) this.#write(length - 1, length);
    while (this.#copied < length && out.length < maxLength) {
      const end = Math.min(this.#copied + PART_BYTES, length);
      this.#write(this.#copied, end);
      this.#copied = end;
    }
    return this.#copied >= length;
  }

  override forward(effect: EffectReader): boolean {
    if (effect.op !== EFFECT.overwrite) return false;
    this.forwardWhole(effect);
    return true;
  }

  #write(from: number, to: number): void {
    const { store, recorder, key } = this.copying;
    const { view, start } = store.reader.value;
    recorder.begin(EFFECT.overwrite, key, 0, key.length);
    recorder.integer(from);
    recorder.view(view, start + from, start + to);
  }
}

/** Records a whole string as one effect, which includes the expiry. */
export class StringRecorder extends ElementRecorder {
  override addString(value: ByteRange): void {
    const { recorder, encoding, expiresAtMs } = this;
    this.beginEffect(EFFECT.set);
    recorder.uint8((encoding << 1) | (expiresAtMs === 0 ? 0 : 1));
    if (expiresAtMs !== 0) recorder.float64(expiresAtMs);
    this.writeBytes(value);
    this.expiresAtMs = 0;
  }
}
