/**
 * Copies a large list to another shard for a slot migration, in steps from its first element, while commands change it.
 * Changes to the part that is already copied are forwarded to that shard. Changes to the rest only update the tracked
 * size. LREM can affect both parts, so it restarts the copy.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { PartCopy } from '#storage/keyspace/transfer/part-copy.ts';

export class ListCopy extends PartCopy {
  /** Number of elements that are copied, counted from the head. */
  #copied = 0;
  /** The size of the list after the effects that were processed so far. */
  #size = 0;

  override step(maxLength: number): boolean {
    const { store, out, elements } = this.copying;
    const { list } = store.reader.values;
    let more = list.seek(this.#copied);
    while (more && out.length < maxLength) {
      elements.addElement(this.#copied++, list.element);
      more = list.next();
    }
    this.#size = list.size;
    return this.#copied === this.#size;
  }

  override forward(effect: EffectReader): boolean {
    effect.openOperands();
    switch (effect.op) {
      case EFFECT.listPush:
        this.#insert(effect, effect.uint8() === 1);
        return true;
      case EFFECT.listInsert:
        this.#insert(effect, effect.integer() < this.#copied);
        return true;
      case EFFECT.listPop: {
        const isCopied = effect.uint8() === 1 ? this.#copied > 0 : this.#copied === this.#size;
        if (isCopied) {
          this.forwardWhole(effect);
          this.#copied--;
        }
        this.#size--;
        return true;
      }
      case EFFECT.listReplace:
        if (effect.integer() < this.#copied) this.forwardWhole(effect);
        return true;
      case EFFECT.listRemoveRange:
        this.#removeRange(effect.integer(), effect.integer());
        return true;
      default:
        // LREM may match elements in both the copied and the remaining part.
        return false;
    }
  }

  #insert(effect: EffectReader, isAmongCopied: boolean): void {
    if (isAmongCopied) {
      this.forwardWhole(effect);
      this.#copied++;
    }
    this.#size++;
  }

  #removeRange(index: number, count: number): void {
    const { recorder, key } = this.copying;
    const copied = Math.min(count, this.#copied - index);
    this.#size -= count;
    if (copied <= 0) return;
    this.#copied -= copied;
    recorder.begin(EFFECT.listRemoveRange, key, 0, key.length);
    recorder.integer(index);
    recorder.integer(copied);
  }
}

export class ListRecorder extends ElementRecorder {
  override addElement(_index: number, element: ByteRange): void {
    this.beginEffect(EFFECT.listPush);
    this.recorder.uint8(0);
    this.writeBytes(element);
  }
}
