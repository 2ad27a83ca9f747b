/** Writes a Bloom filter as a module value of Redis. bloom-reader.ts describes the items. */
import type { ByteRange } from '#base/byte-range.ts';
import type { ByteWriter } from '#base/bytes.ts';
import { decodeHeader, optionsOf, totalOf } from '#storage/data/bloom/header.ts';
import { extentsOf, HEADER_PAGE, partsOf } from '#storage/data/bloom/pages.ts';
import { pageNumber } from '#storage/data/json/page-map.ts';
import { ensure } from '#storage/rdb/damage.ts';
import { writeInteger64, writeLength } from '#storage/rdb/lengths.ts';
import { BLOOM_MODULE, BLOOM_VERSION, ITEM, writeModuleType } from './framing.ts';

const NO_BYTES = new Uint8Array(0);

function writeUnsigned(out: ByteWriter, value: number): void {
  writeLength(out, ITEM.unsigned);
  if (value < 2 ** 32) writeLength(out, value);
  else writeInteger64(out, BigInt(value));
}

function writeDouble(out: ByteWriter, value: number): void {
  writeLength(out, ITEM.double);
  out.float64(value);
}

export class BloomWriter {
  /** True if the bit arrays exceed the size limit. {@link finish} then writes nothing. */
  overflowed = false;
  readonly #maxBytes: number;
  readonly #pages = new Map<number, Uint8Array>();

  constructor(maxBytes = Infinity) {
    this.#maxBytes = maxBytes;
  }

  /** Pages may arrive in any order. Their bytes must stay unchanged until {@link finish}. */
  add(name: ByteRange, content: Uint8Array): void {
    const page = pageNumber(name);
    const header = page === HEADER_PAGE ? decodeHeader(content) : null;
    if (header !== null) this.overflowed = totalOf(header, 'bytes') > this.#maxBytes;
    if (!this.overflowed) this.#pages.set(page, content);
  }

  /** Throws a DamagedError if the filter has no header. */
  finish(out: ByteWriter): void {
    if (this.overflowed) return;
    const header = decodeHeader(this.#pages.get(HEADER_PAGE) ?? NO_BYTES);
    ensure(header !== null, 'a Bloom filter has no header');
    const { layers, expansion } = header;
    writeModuleType(out, { name: BLOOM_MODULE, version: BLOOM_VERSION });
    for (const value of [totalOf(header, 'items'), layers.length, optionsOf(header), expansion])
      writeUnsigned(out, value);
    for (const [index, extent] of extentsOf(header).entries()) {
      const layer = layers[index];
      writeUnsigned(out, layer.capacity);
      writeDouble(out, layer.errorRate);
      writeUnsigned(out, layer.hashes);
      writeDouble(out, layer.bitsPerItem);
      writeUnsigned(out, layer.bytes * 8);
      writeUnsigned(out, 0);
      writeLength(out, ITEM.string);
      writeLength(out, layer.bytes);
      out.reserve(layer.bytes);
      out.bytes.fill(0, out.length, out.length + layer.bytes);
      for (const { page, pageBytes, at } of partsOf(extent, extent.start, layer.bytes)) {
        const content = this.#pages.get(page);
        if (content !== undefined) out.bytes.set(content.subarray(0, pageBytes), out.length + at);
      }
      out.length += layer.bytes;
      writeUnsigned(out, layer.items);
    }
    writeLength(out, ITEM.end);
  }
}
