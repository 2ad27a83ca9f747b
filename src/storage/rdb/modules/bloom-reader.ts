/**
 * Reads the Bloom filters of Redis, and converts them to pages. The items of encoding version 4 are the number of
 * items, the number of layers, the options and the expansion. Each layer then has its capacity, error rate, hashes,
 * bits per item, bits, binary logarithm of the bits (0 if they are not rounded), bit array and number of items.
 *
 * A filter with another hash function or layout is refused, because its items would appear to be absent.
 */
import type { ByteRange } from '#base/byte-range.ts';
import {
  encodeHeader,
  type Header,
  isValid,
  type Layer,
  MAX_FILTER_BYTES,
  MAX_HASHES,
  scalesWith,
  totalOf,
} from '#storage/data/bloom/header.ts';
import { extentsOf, HEADER_PAGE, isZero, partsOf } from '#storage/data/bloom/pages.ts';
import { pageName } from '#storage/data/json/page-map.ts';
import { ensure, TooLargeError, UnsupportedValueError } from '#storage/rdb/damage.ts';
import type { RdbInput } from '#storage/rdb/input.ts';
import { Piece } from '#storage/rdb/piece.ts';
import { BLOOM_VERSION, ITEM } from './framing.ts';

const UNEXPECTED = 'a Bloom filter has an unexpected item';
const OLD_LAYOUT = 'a Bloom filter with the hash function or sizes of an early RedisBloom release';

interface PageVisitor {
  addField(name: ByteRange, page: ByteRange): boolean;
}

export class BloomReader {
  readonly #input: RdbInput;
  readonly #header: Header;
  /** The input position of each layer's bit array. */
  readonly #positions: number[] = [];

  /** Reads the items after the module ID, but skips the bit arrays. */
  constructor(input: RdbInput, version: number, maxBytes = MAX_FILTER_BYTES) {
    this.#input = input;
    if (version !== BLOOM_VERSION)
      throw new UnsupportedValueError(`a Bloom filter of encoding version ${version}`);
    const items = this.#integer();
    const count = this.#integer();
    const isScaling = scalesWith(this.#integer());
    if (isScaling === null) throw new UnsupportedValueError(OLD_LAYOUT);
    const expansion = this.#integer();
    ensure(count <= MAX_HASHES, 'a Bloom filter has too many layers');
    const layers = Array.from({ length: count }, () => this.#layer());
    ensure(input.length() === ITEM.end, UNEXPECTED);
    const header = { isScaling, expansion, layers };
    const bytes = totalOf(header, 'bytes');
    if (bytes > MAX_FILTER_BYTES) throw new UnsupportedValueError('a Bloom filter above 2 GiB');
    ensure(isValid(header) && totalOf(header, 'items') === items, 'a Bloom filter is inconsistent');
    if (bytes > maxBytes) throw new TooLargeError('a Bloom filter exceeds the size limit');
    this.#header = header;
  }

  countPages(): number {
    let count = 0;
    this.visitPages({ addField: () => ++count > 0 });
    return count;
  }

  /** The input must still hold the bytes that the constructor has read. */
  visitPages(visitor: PageVisitor): void {
    const input = this.#input;
    const { at: endAt } = input;
    const [bits, content] = [new Piece(), new Piece()];
    const header = encodeHeader(this.#header);
    content.bytesAt(header, 0, header.length);
    visitor.addField(pageName(HEADER_PAGE), content);
    for (const [layer, extent] of extentsOf(this.#header).entries()) {
      input.at = this.#positions[layer];
      input.string(bits);
      ensure(bits.length === extent.end - extent.start, 'a Bloom filter has the wrong size');
      for (const { page, pageBytes, at } of partsOf(extent, extent.start, bits.length)) {
        content.set(bits.bytes, bits.view, bits.start + at, bits.start + at + pageBytes);
        if (!isZero(content.bytes, content.start, content.end))
          visitor.addField(pageName(page), content);
      }
    }
    input.at = endAt;
  }

  #layer(): Layer {
    const input = this.#input;
    const capacity = this.#integer();
    const errorRate = this.#double();
    const hashes = this.#integer();
    const bitsPerItem = this.#double();
    const bytes = this.#integer() / 8;
    if (this.#integer() !== 0 || !Number.isInteger(bytes))
      throw new UnsupportedValueError(OLD_LAYOUT);
    ensure(input.length() === ITEM.string, UNEXPECTED);
    this.#positions.push(input.at);
    input.skipString();
    return { capacity, errorRate, hashes, bitsPerItem, bytes, items: this.#integer() };
  }

  #integer(): number {
    ensure(this.#input.length() === ITEM.unsigned, UNEXPECTED);
    return this.#input.length();
  }

  #double(): number {
    ensure(this.#input.length() === ITEM.double, UNEXPECTED);
    return this.#input.float64();
  }
}
