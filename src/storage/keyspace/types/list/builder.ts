/** Builds a list from a snapshot or a RESTORE payload. */
import type { ByteRange } from '#base/byte-range.ts';
import { EMPTY_LISTPACK_BYTES, listpackEntryBytes } from '#storage/data/list/listpack-bytes.ts';
import { listEncodingAfterGrowing } from '#storage/keyspace/encodings.ts';
import { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';

export class ListBuilder extends ValueBuilder {
  /** Size that the added elements would have in a Redis listpack (record.ts). */
  #listpackBytes = 0;

  override open(root: number, encoding: number): void {
    super.open(root, encoding);
    this.#listpackBytes = 0;
  }

  override shrinkToFit(): void {
    this.root = this.store.values.list.shrinkToFit(this.root);
  }

  override close(record: number): void {
    super.close(record);
    const { records } = this.store;
    records.setExtraWordOf(record, 0, records.extraWordOf(record, 0) + this.#listpackBytes);
  }

  override addElement({ bytes, start, end }: ByteRange): void {
    const { values, limits } = this.store;
    values.list.push(this.root, false, bytes, start, end);
    this.count(values.list.root);
    this.#listpackBytes += listpackEntryBytes(bytes, start, end);
    const total = EMPTY_LISTPACK_BYTES + this.#listpackBytes;
    this.encoding = listEncodingAfterGrowing(this.encoding, limits, total, this.added);
  }
}
