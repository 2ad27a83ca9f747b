/** Writes the effects that recreate a hash, for slot migration and RESTORE. A migration copies a large one in steps. */
import type { ByteRange } from '#base/byte-range.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import { ENCODING_TIMED, FIELD_PREFIX_BYTES } from '#storage/keyspace/record.ts';
import type { Copying } from '#storage/keyspace/transfer/part-copy.ts';
import { TableCopy, type ElementOffsets } from '#storage/keyspace/types/table-copy.ts';

const OFFSETS: ElementOffsets = {
  [EFFECT.hashSet]: 0,
  [EFFECT.hashSetUntil]: 0,
  [EFFECT.hashExpire]: 0,
  [EFFECT.hashDelete]: 0,
};

export class HashCopy extends TableCopy {
  constructor(copying: Copying) {
    const { hash } = copying.store.reader.values;
    super(copying, hash, OFFSETS, () => copying.elements.addField(hash.field, hash.value));
  }

  override step(maxLength: number): boolean {
    if (!super.step(maxLength)) return false;
    const { store, elements } = this.copying;
    if ((store.reader.encoding & ENCODING_TIMED) !== 0) {
      // The field that enabled expiry may be gone. Repeating one field enables expiry in the copy too.
      const { hash } = store.reader.values;
      hash.first();
      elements.addField(hash.field, hash.value);
    }
    return true;
  }
}

/** If fields can expire, each value starts with its time (record.ts). The copy keeps that form. */
export class HashRecorder extends ElementRecorder {
  override addField(field: ByteRange, { view, start, end }: ByteRange): void {
    const isTimed = (this.encoding & ENCODING_TIMED) !== 0;
    this.beginEffect(isTimed ? EFFECT.hashSetUntil : EFFECT.hashSet);
    this.writeBytes(field);
    const from = isTimed ? start + FIELD_PREFIX_BYTES : start;
    this.recorder.writer.view(view, start, from);
    this.recorder.view(view, from, end);
  }
}
