/** Builds a JSON document from its pages, for a snapshot or a RESTORE payload. */
import type { ByteRange } from '#base/byte-range.ts';
import { PAGE_NAME_BYTES, pageNumber } from '#storage/data/json/page-map.ts';
import { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';
import { pageMapIn } from './api.ts';

export class JsonBuilder extends ValueBuilder {
  override addField(name: ByteRange, { bytes, start, end }: ByteRange): boolean {
    if (name.length !== PAGE_NAME_BYTES || start === end) return false;
    const map = pageMapIn(this.store.values);
    const page = pageNumber(name);
    if (map.get(this.root, page).length > 0) return false;
    map.set(this.root, page, bytes.subarray(start, end));
    this.count(map.root);
    return true;
  }
}
