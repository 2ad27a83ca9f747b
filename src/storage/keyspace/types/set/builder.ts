/** Builds a set from a snapshot or a RESTORE payload. */
import type { ByteRange } from '#base/byte-range.ts';
import { setEncodingAfterAdd } from '#storage/keyspace/encodings.ts';
import { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';

export class SetBuilder extends ValueBuilder {
  override addMember({ bytes, start, end }: ByteRange): boolean {
    const { values, limits } = this.store;
    if (!values.set.add(this.root, bytes, start, end)) return false;
    this.count(values.set.root);
    this.encoding = setEncodingAfterAdd(this.encoding, limits, this.added, bytes, start, end);
    return true;
  }
}
