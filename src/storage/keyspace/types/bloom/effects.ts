/** Checks and applies the effects and undo rows of Bloom filters. */
import type { ByteReader } from '#base/bytes.ts';
import { ITEM_HASH_BYTES } from '#storage/data/bloom/filter.ts';
import { MAX_ITEMS } from '#storage/data/bloom/header.ts';
import { HEADER_PAGE, isPage } from '#storage/data/bloom/pages.ts';
import { EFFECT, UNDO } from '#storage/keyspace/effects/effects.ts';
import type { EffectHandler, EffectKinds } from '#storage/keyspace/types/effect-handler.ts';
import type { BloomFilters } from './api.ts';

export const BLOOM_EFFECTS: EffectKinds = {
  [EFFECT.bloomPage]: 'creates',
  [EFFECT.bloomAdd]: 'changes',
  [UNDO.bloomUnadd]: 'undo',
};

const PAGE_COUNT = 2 ** 31;

function readBytes(reader: ByteReader): Uint8Array {
  return reader.bytes.subarray(reader.skipShortBlock(), reader.at);
}

export class BloomEffects implements EffectHandler {
  readonly #api: BloomFilters;

  constructor(api: BloomFilters) {
    this.#api = api;
  }

  fits(op: number, reader: ByteReader, record: number): boolean {
    if (op === EFFECT.bloomAdd) {
      const filter = this.#api.open(record);
      const start = reader.skipShortBlock();
      return reader.at - start === ITEM_HASH_BYTES && filter.hasHeader && filter.items < MAX_ITEMS;
    }
    const page = reader.leb128();
    const content = readBytes(reader);
    if (page === HEADER_PAGE) return isPage(page, content);
    return record !== 0 && page < PAGE_COUNT && (content.length === 0 || isPage(page, content));
  }

  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    const api = this.#api;
    const { bytes } = reader;
    if (op === EFFECT.bloomPage) {
      api.setPage(bytes, keyStart, keyEnd, reader.leb128(), readBytes(reader));
      return true;
    }
    const start = reader.skipShortBlock();
    for (let i = 0; i < ITEM_HASH_BYTES; i++) api.filter.item[i] = bytes[start + i];
    if (op === EFFECT.bloomAdd) api.add(bytes, keyStart, keyEnd);
    else api.undoAdd(bytes, keyStart, keyEnd, readBytes(reader));
    return true;
  }
}
