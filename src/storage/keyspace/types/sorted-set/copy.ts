/**
 * Writes the effects that recreate a sorted set, for slot migration and RESTORE. A migration copies a large one in
 * steps.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { EffectReader } from '#storage/keyspace/effects/reader.ts';
import type { Copying } from '#storage/keyspace/transfer/part-copy.ts';
import { TableCopy, type ElementOffsets } from '#storage/keyspace/types/table-copy.ts';

const SCORE_BYTES = 8;
const OFFSETS: ElementOffsets = { [EFFECT.sortedSetAdd]: SCORE_BYTES, [EFFECT.sortedSetRemove]: 0 };

export class SortedSetCopy extends TableCopy {
  constructor(copying: Copying) {
    const { sortedSet: set } = copying.store.reader.values;
    super(copying, set, OFFSETS, () => copying.elements.addScored(set.score, set.member));
  }

  override forward(effect: EffectReader): boolean {
    if (effect.op !== EFFECT.sortedSetRemoveRange) return super.forward(effect);
    this.forwardWhole(effect);
    return true;
  }
}

export class SortedSetRecorder extends ElementRecorder {
  override addScored(score: number, member: ByteRange): void {
    this.beginEffect(EFFECT.sortedSetAdd);
    this.recorder.float64(score);
    this.writeBytes(member);
  }
}
