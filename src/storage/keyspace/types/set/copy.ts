/** Writes the effects that recreate a set, for slot migration and RESTORE. A migration copies a large one in steps. */
import type { ByteRange } from '#base/byte-range.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { Copying } from '#storage/keyspace/transfer/part-copy.ts';
import { TableCopy, type ElementOffsets } from '#storage/keyspace/types/table-copy.ts';

const OFFSETS: ElementOffsets = { [EFFECT.setAdd]: 0, [EFFECT.setRemove]: 0 };

export class SetCopy extends TableCopy {
  constructor(copying: Copying) {
    const { set } = copying.store.reader.values;
    super(copying, set, OFFSETS, () => copying.elements.addMember(set.member));
  }
}

export class SetRecorder extends ElementRecorder {
  override addMember(member: ByteRange): void {
    this.beginEffect(EFFECT.setAdd);
    this.writeBytes(member);
  }
}
