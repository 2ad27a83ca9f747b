/**
 * Copies a large stream for a slot migration. Its entries are copied first, in ID order. Its groups and their pending
 * entries change constantly, so they are copied last and in one step.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { viewOf } from '#base/copy.ts';
import { LOWEST, StreamId } from '#storage/data/stream/id.ts';
import { StreamPartWriter } from '#storage/data/stream/parts.ts';
import { ANY_CONSUMER } from '#storage/data/stream/pending-entries.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { PartCopy } from '#storage/keyspace/transfer/part-copy.ts';
import { STREAM_EFFECTS } from './effects.ts';
import { recordPart } from './part-effects.ts';

export class StreamCopy extends PartCopy {
  readonly #parts = new StreamPartWriter();
  /** Number of entries in the copy. All entries below `#next` were copied, including any that were deleted since. */
  #count = 0;
  readonly #next = new StreamId();
  readonly #id = new StreamId();

  override step(maxLength: number): boolean {
    const { store, out, elements } = this.copying;
    const { stream } = store.reader.values;
    const { entries } = stream;
    let more = entries.seek(this.#next);
    while (more) {
      if (out.length >= maxLength) return false;
      this.#next.copyFrom(entries.id);
      elements.addPart(this.#parts.entry(stream));
      this.#count++;
      // No entry can follow the highest possible ID.
      more = this.#next.increment() && entries.next();
    }
    this.#copyRest();
    return true;
  }

  #copyRest(): void {
    const { store, elements } = this.copying;
    const { stream } = store.reader.values;
    const { groups } = stream;
    const { pending } = groups;
    const parts = this.#parts;
    parts.emitHead(stream, (part) => elements.addPart(part), elements.keepsConsumerTimes);
    for (let more = groups.goTo(0); more; more = groups.next()) {
      for (let is = pending.seek(LOWEST, ANY_CONSUMER); is; is = pending.next(ANY_CONSUMER)) {
        elements.addPart(parts.pending(stream));
      }
    }
  }

  override forward(effect: EffectReader): boolean {
    if (effect.op === EFFECT.streamTrim) {
      this.#trim(effect);
    } else if (effect.op === EFFECT.streamDelete) {
      effect.openOperands();
      effect.readBytes();
      this.#id.readFrom(viewOf(effect.bytes), effect.valueStart);
      if (this.#id.compare(this.#next) < 0) {
        this.forwardWhole(effect);
        this.#count--;
      }
    }
    // Other effects need no forwarding: new entries follow all copied ones, and groups and metadata are not copied yet.
    return effect.op in STREAM_EFFECTS;
  }

  #trim(effect: EffectReader): void {
    const { recorder, key } = this.copying;
    effect.openOperands();
    const count = Math.min(effect.integer(), this.#count);
    if (count === 0) return;
    this.#count -= count;
    recorder.begin(EFFECT.streamTrim, key, 0, key.length);
    recorder.integer(count);
  }
}

export class StreamRecorder extends ElementRecorder {
  override addPart(part: ByteRange): void {
    const { bytes, start, end } = this.key;
    recordPart(this.recorder, bytes, start, end, part);
  }
}
