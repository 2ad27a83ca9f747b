/** Builds a Bloom filter from its pages, which arrive in any order, for a snapshot or a RESTORE payload. */
import type { ByteRange } from '#base/byte-range.ts';
import { isPage } from '#storage/data/bloom/pages.ts';
import { PAGE_NAME_BYTES, pageNumber } from '#storage/data/json/page-map.ts';
import { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';
import { pagesIn } from './api.ts';

export class BloomBuilder extends ValueBuilder {
  override addField(name: ByteRange, { bytes, start, end }: ByteRange): boolean {
    if (name.length !== PAGE_NAME_BYTES) return false;
    if (!isPage(pageNumber(name), bytes.subarray(start, end))) return false;
    const pages = pagesIn(this.store.values);
    if (pages.seek(this.root, name.bytes, name.start, name.end)) return false;
    pages.put(name.bytes, name.start, name.end, bytes, start, end);
    this.count(pages.root);
    return true;
  }
}
