/** Builds a sorted set from a snapshot or a RESTORE payload. */
import type { ByteRange } from '#base/byte-range.ts';
import { ENCODING_LARGE } from '#storage/keyspace/record.ts';
import { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';

export class SortedSetBuilder extends ValueBuilder {
  override shrinkToFit(): void {
    this.root = this.store.values.sortedSet.shrinkToFit(this.root);
  }

  override addScored(score: number, { bytes, start, end }: ByteRange): boolean {
    const { values, limits } = this.store;
    const { sortedSet } = values;
    if (sortedSet.add(this.root, score, bytes, start, end) !== 'added') return false;
    this.count(sortedSet.root);
    if (end - start > limits.zsetMaxListpackValue || this.added > limits.zsetMaxListpackEntries) {
      this.encoding = ENCODING_LARGE;
    }
    return true;
  }
}
