/** Checks and applies the effect that patches a page of a JSON document. Undo rows use the same operation. */
import type { ByteReader } from '#base/bytes.ts';
import { PAGE_NAME_BYTES } from '#storage/data/json/page-map.ts';
import { readInt32 } from '#storage/json/buffers.ts';
import { NO_PAGES, type Patch } from '#storage/json/document/pages.ts';
import { MAX_DOCUMENT_BYTES } from '#storage/json/limits.ts';
import type { EffectHandler } from '#storage/keyspace/types/effect-handler.ts';
import type { JsonDocuments } from './api.ts';

export class JsonEffects implements EffectHandler {
  readonly #api: JsonDocuments;

  constructor(api: JsonDocuments) {
    this.#api = api;
  }

  fits(_op: number, reader: ByteReader, record: number): boolean {
    if (reader.bytes[reader.at] !== PAGE_NAME_BYTES) return false;
    const { page, start, end, bytes } = readPatch(reader);
    const { length } = (record === 0 ? NO_PAGES : this.#api.pagesOf(record)).page(page);
    const newLength = length - (end - start) + bytes.length;
    return end <= length && length + newLength > 0 && newLength <= MAX_DOCUMENT_BYTES;
  }

  apply(_op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    this.#api.patch(reader.bytes, keyStart, keyEnd, readPatch(reader));
    return true;
  }
}

function readPatch(reader: ByteReader): Patch {
  const page = readInt32(reader.bytes, reader.skipShortBlock());
  const start = reader.leb128();
  const end = start + reader.leb128();
  return { page, start, end, bytes: reader.bytes.subarray(reader.skipShortBlock(), reader.at) };
}
