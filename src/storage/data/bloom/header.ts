/**
 * Defines the header of a Bloom filter, and the size of its layers. A filter is a sequence of layers (Redis calls them
 * sub-filters), each a bit array. New items go into the last layer.
 *
 * The sizes and the header's bytes are those of Redis, whose BF.SCANDUMP returns this header. It is little-endian:
 *
 *     [items u64][layers u32][options u32][expansion u32], and for each layer
 *     [bytes u64][bits u64][items u64][error rate f64][bits per item f64][hashes u32][capacity u64][0 u8]
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';

export interface Layer {
  readonly bytes: number;
  readonly items: number;
  readonly errorRate: number;
  readonly bitsPerItem: number;
  /** The number of bits that an item sets. */
  readonly hashes: number;
  readonly capacity: number;
}

export interface Header {
  readonly isScaling: boolean;
  /** The capacity of a new layer, as a multiple of the previous layer's. */
  readonly expansion: number;
  readonly layers: readonly Layer[];
}

export const FIXED_BYTES = 20;
export const LAYER_BYTES = 53;
/** Offsets within the description of a layer. */
export const LAYER_AT = { bytes: 0, items: 16, hashes: 40, capacity: 44 } as const;

/** The limit on the bit arrays of one filter together. */
export const MAX_FILTER_BYTES = 2 ** 31;
export const MAX_ITEMS = 2 ** 50;
/** The smallest positive error rate needs this many hashes, and halving a rate reaches zero within as many layers. */
export const MAX_HASHES = 1075;
const MAX_CAPACITY = 2 ** 40;

/** Redis' flags for 64-bit hashes and for sizes that are not rounded to a power of two. Its old filters lack them. */
const SCALING_OPTIONS = 5;
const NONSCALING_OPTIONS = 13;
/** Redis rounds ln 2 and its square to these digits, and the sizes depend on them. */
const LN_2 = 693_147_180_559_945 / 1e15;
const LN_2_SQUARED = 0.480453013918201;

export function optionsOf({ isScaling }: Header): number {
  return isScaling ? SCALING_OPTIONS : NONSCALING_OPTIONS;
}

/** Returns whether a filter with these options scales, or null if it has another hash function or layout. */
export function scalesWith(options: number): boolean | null {
  if (options === SCALING_OPTIONS) return true;
  return options === NONSCALING_OPTIONS ? false : null;
}

export function totalOf({ layers }: Header, field: 'bytes' | 'items' | 'capacity'): number {
  return layers.reduce((sum, layer) => sum + layer[field], 0);
}

function emptyLayer(capacity: number, errorRate: number): Layer {
  const bitsPerItem = -Math.log(errorRate) / LN_2_SQUARED;
  const bits = Math.max(1, Math.floor(capacity * bitsPerItem));
  const hashes = Math.ceil(LN_2 * bitsPerItem);
  return { bytes: Math.ceil(bits / 64) * 8, items: 0, errorRate, bitsPerItem, hashes, capacity };
}

/** Each layer of a scaling filter has half the error rate of the previous one, so their sum stays below `errorRate`. */
export function newHeader(
  capacity: number,
  errorRate: number,
  expansion: number,
  isScaling: boolean,
): Header {
  const first = emptyLayer(capacity, isScaling ? errorRate / 2 : errorRate);
  return { isScaling, expansion, layers: [first] };
}

export function withNextLayer(header: Header): Header {
  const { layers, expansion } = header;
  const { capacity, errorRate } = layers[layers.length - 1];
  return { ...header, layers: [...layers, emptyLayer(capacity * expansion, errorRate / 2)] };
}

/** True if the header is consistent and within the limits. Only such a header may be stored. */
export function isValid(header: Header): boolean {
  const { layers, expansion } = header;
  return (
    layers.length >= 1 &&
    layers.length <= MAX_HASHES &&
    expansion < 2 ** 32 &&
    layers.every(isValidLayer) &&
    totalOf(header, 'bytes') <= MAX_FILTER_BYTES &&
    totalOf(header, 'items') <= MAX_ITEMS
  );
}

function isValidLayer({ bytes, errorRate, bitsPerItem, hashes, capacity }: Layer): boolean {
  return (
    Number.isInteger(bytes) &&
    bytes >= 1 &&
    errorRate > 0 &&
    errorRate < 1 &&
    hashes >= 1 &&
    hashes <= MAX_HASHES &&
    hashes === Math.ceil(LN_2 * bitsPerItem) &&
    capacity >= 1 &&
    capacity <= MAX_CAPACITY
  );
}

export function encodeHeader(header: Header): Uint8Array {
  const out = new ByteWriter();
  out.uint53(totalOf(header, 'items'));
  out.uint32(header.layers.length);
  out.uint32(optionsOf(header));
  out.uint32(header.expansion);
  for (const layer of header.layers) {
    out.uint53(layer.bytes);
    out.uint53(layer.bytes * 8);
    out.uint53(layer.items);
    out.float64(layer.errorRate);
    out.float64(layer.bitsPerItem);
    out.uint32(layer.hashes);
    out.uint53(layer.capacity);
    out.uint8(0);
  }
  return out.copy();
}

/** Returns null unless the bytes are a valid header. */
export function decodeHeader(bytes: Uint8Array, start = 0, end = bytes.length): Header | null {
  if (end - start < FIXED_BYTES) return null;
  const reader = new ByteReader(bytes, start, end);
  const uint64 = (): number => reader.uint32() + reader.uint32() * 2 ** 32;
  const items = uint64();
  const count = reader.uint32();
  const isScaling = scalesWith(reader.uint32());
  const expansion = reader.uint32();
  if (isScaling === null || count > MAX_HASHES || reader.left !== count * LAYER_BYTES) return null;
  const layers: Layer[] = [];
  while (reader.left > 0) {
    const size = uint64();
    if (uint64() !== size * 8) return null;
    layers.push({
      bytes: size,
      items: uint64(),
      errorRate: reader.float64(),
      bitsPerItem: reader.float64(),
      hashes: reader.uint32(),
      capacity: uint64(),
    });
    if (reader.uint8() !== 0) return null;
  }
  const header = { isScaling, expansion, layers };
  return isValid(header) && totalOf(header, 'items') === items ? header : null;
}
