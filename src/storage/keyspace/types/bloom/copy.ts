/** Writes the effects that recreate a Bloom filter, for slot migration and RESTORE. The header always comes first. */
import type { ByteRange } from '#base/byte-range.ts';
import { HEADER_PAGE } from '#storage/data/bloom/pages.ts';
import type { Hash } from '#storage/data/hash/hash.ts';
import { PAGE_NAME_BYTES, pageName, pageNumber } from '#storage/data/json/page-map.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { EffectReader } from '#storage/keyspace/effects/reader.ts';
import type { Copying } from '#storage/keyspace/transfer/part-copy.ts';
import type { ElementSink } from '#storage/keyspace/types/element-visitor.ts';
import { TableCopy } from '#storage/keyspace/types/table-copy.ts';
import { pagesIn } from './api.ts';

export function visitHeader(pages: Hash, sink: ElementSink): void {
  if (pages.find(pageName(HEADER_PAGE).bytes, 0, PAGE_NAME_BYTES))
    sink.addField(pages.field, pages.value);
}

/**
 * The receiver has the header from the start, so every effect fits its partial copy. A page that is copied later
 * replaces the bits that forwarded additions have set in it, and includes them.
 */
export class BloomCopy extends TableCopy {
  constructor(copying: Copying) {
    const pages = pagesIn(copying.store.reader.values);
    super(copying, pages, {}, () => copying.elements.addField(pages.field, pages.value));
    visitHeader(pages, copying.elements);
  }

  override forward(effect: EffectReader): boolean {
    if (effect.op !== EFFECT.bloomAdd && effect.op !== EFFECT.bloomPage) return false;
    this.forwardWhole(effect);
    return true;
  }
}

export class BloomRecorder extends ElementRecorder {
  override addField(name: ByteRange, page: ByteRange): void {
    this.beginEffect(EFFECT.bloomPage);
    this.recorder.integer(pageNumber(name));
    this.writeBytes(page);
  }
}
