/** Writes the effects that recreate a JSON document, for slot migration and RESTORE. */
import type { ByteRange } from '#base/byte-range.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { Copying } from '#storage/keyspace/transfer/part-copy.ts';
import { type ElementOffsets, TableCopy } from '#storage/keyspace/types/table-copy.ts';
import { pageMapIn } from './api.ts';

const OFFSETS: ElementOffsets = { [EFFECT.jsonPatch]: 0 };

export class JsonCopy extends TableCopy {
  constructor(copying: Copying) {
    const { hash } = pageMapIn(copying.store.reader.values);
    super(copying, hash, OFFSETS, () => copying.elements.addField(hash.field, hash.value));
  }
}

export class JsonRecorder extends ElementRecorder {
  override addField(name: ByteRange, page: ByteRange): void {
    this.beginEffect(EFFECT.jsonPatch);
    this.writeBytes(name);
    this.recorder.integer(0);
    this.recorder.integer(0);
    this.writeBytes(page);
  }
}
