/** Writes a JSON document as a module value that contains its text, which Redis, Valkey and MemoryDB read. */
import type { ByteRange } from '#base/byte-range.ts';
import type { ByteWriter } from '#base/bytes.ts';
import { pageNumber } from '#storage/data/json/page-map.ts';
import { NO_BYTES } from '#storage/json/buffers.ts';
import { JsonDocument } from '#storage/json/document/document.ts';
import { Budget } from '#storage/json/limits.ts';
import { writeLength } from '#storage/rdb/lengths.ts';
import { ITEM, JSON_MODULE, writeModuleType } from './framing.ts';

const WRITTEN_VERSION = 3;

export class JsonWriter {
  readonly #pages = new Map<number, Uint8Array>();

  /** Pages may arrive in any order. Their bytes must stay unchanged until {@link finish}. */
  add(name: ByteRange, page: Uint8Array): void {
    this.#pages.set(pageNumber(name), page);
  }

  /** Throws a JsonError if the pages do not form a document. */
  finish(out: ByteWriter): void {
    const document = new JsonDocument(
      { page: (id) => this.#pages.get(id) ?? NO_BYTES },
      new Budget(),
    );
    const text = document.text(document.root);
    writeModuleType(out, { name: JSON_MODULE, version: WRITTEN_VERSION });
    writeLength(out, ITEM.string);
    writeLength(out, text.length);
    out.raw(text);
    writeLength(out, ITEM.end);
  }
}
