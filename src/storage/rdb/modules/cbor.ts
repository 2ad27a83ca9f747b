/** Decodes the CBOR (RFC 8949) in which Redis 8.8 stores documents: definite lengths, and typed arrays (RFC 8746). */
import { viewOf } from '#base/copy.ts';
import { ensure } from '#storage/rdb/damage.ts';
import type { TextBuilder } from './text-builder.ts';

const MAJOR = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6, simple: 7 };
const LITERALS: ReadonlyMap<number, boolean | null> = new Map([
  [20, false],
  [21, true],
  [22, null],
]);
/** The low five bits of a head from this value on announce an argument of 1, 2, 4 or 8 bytes. */
const ONE_BYTE = 24;
const INVALID = 'a JSON document has invalid CBOR';
/** The work of finding the shortest decimal form of a float. */
const ROUNDING_COST = 200;

type ElementForm = readonly [bytes: number, read: (view: DataView, at: number) => number | bigint];

const scratch = new DataView(new ArrayBuffer(4));

function float16(bits: number): number {
  const exponent = (bits >>> 10) & 0x1f;
  if (exponent === 0x1f) return Number.NaN;
  const significand = (bits & 0x3ff) + (exponent === 0 ? 0 : 0x400);
  return (bits >>> 15 === 0 ? 1 : -1) * significand * 2 ** (Math.max(exponent, 1) - 25);
}

function bfloat16(bits: number): number {
  scratch.setUint32(0, bits << 16);
  return scratch.getFloat32(0);
}

/** Returns the shortest decimal number that rounds to the same 32-bit float, such as 0.1 for 0.10000000149. */
function shortest(value: number): number {
  for (let digits = 6; digits <= 9; digits++) {
    const rounded = Number(value.toPrecision(digits));
    if (Object.is(Math.fround(rounded), value)) return rounded;
  }
  return value;
}

/** The little-endian typed arrays, by tag. The last tag is private to Redis. */
const TYPED_ARRAYS = new Map<number, ElementForm>([
  [64, [1, (view, at) => BigInt(view.getUint8(at))]],
  [69, [2, (view, at) => BigInt(view.getUint16(at, true))]],
  [70, [4, (view, at) => BigInt(view.getUint32(at, true))]],
  [71, [8, (view, at) => view.getBigUint64(at, true)]],
  [72, [1, (view, at) => BigInt(view.getInt8(at))]],
  [77, [2, (view, at) => BigInt(view.getInt16(at, true))]],
  [78, [4, (view, at) => BigInt(view.getInt32(at, true))]],
  [79, [8, (view, at) => view.getBigInt64(at, true)]],
  [84, [2, (view, at) => float16(view.getUint16(at, true))]],
  [85, [4, (view, at) => shortest(view.getFloat32(at, true))]],
  [86, [8, (view, at) => view.getFloat64(at, true)]],
  [0x10000, [2, (view, at) => bfloat16(view.getUint16(at, true))]],
]);

export class CborDecoder {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #builder: TextBuilder;
  #at = 0;

  constructor(bytes: Uint8Array, builder: TextBuilder) {
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
    this.#builder = builder;
  }

  decode(): void {
    this.#item();
    ensure(this.#at === this.#bytes.length, INVALID);
  }

  readonly #item = (): void => {
    const builder = this.#builder;
    const head = this.#bytes[this.#skip(1)];
    const major = head >>> 5;
    if (major === MAJOR.simple) {
      this.#simple(head & 0x1f);
      return;
    }
    ensure(major !== MAJOR.bytes, INVALID);
    const argument = this.#argument(head);
    const count = Number(argument);
    if (major === MAJOR.unsigned) builder.literal(argument);
    else if (major === MAJOR.negative) builder.literal(-1n - argument);
    else if (major === MAJOR.text)
      builder.string(this.#bytes.subarray(this.#skip(count), this.#at));
    else if (major === MAJOR.array) builder.array(count, this.#item);
    else if (major === MAJOR.map) builder.object(count, this.#item, this.#item);
    else this.#typedArray(count);
  };

  #simple(code: number): void {
    const builder = this.#builder;
    const literal = LITERALS.get(code);
    ensure(literal !== undefined || (code > ONE_BYTE && code <= ONE_BYTE + 3), INVALID);
    if (literal !== undefined) builder.literal(literal);
    else if (code === ONE_BYTE + 1) builder.float(float16(this.#view.getUint16(this.#skip(2))));
    else if (code === ONE_BYTE + 2) builder.float(this.#view.getFloat32(this.#skip(4)));
    else builder.float(this.#view.getFloat64(this.#skip(8)));
  }

  #typedArray(tag: number): void {
    const builder = this.#builder;
    const form = TYPED_ARRAYS.get(tag);
    const head = this.#bytes[this.#skip(1)];
    ensure(form !== undefined && head >>> 5 === MAJOR.bytes, INVALID);
    const [bytes, read] = form;
    const count = Number(this.#argument(head)) / bytes;
    ensure(Number.isInteger(count), INVALID);
    builder.array(count, () => {
      builder.budget.charge(ROUNDING_COST);
      const value = read(this.#view, this.#skip(bytes));
      if (typeof value === 'bigint') builder.literal(value);
      else builder.float(value);
    });
  }

  #argument(head: number): bigint {
    const code = head & 0x1f;
    if (code < ONE_BYTE) return BigInt(code);
    ensure(code <= ONE_BYTE + 3, INVALID);
    let value = 0n;
    for (let at = this.#skip(1 << (code - ONE_BYTE)); at < this.#at; at++) {
      value = (value << 8n) | BigInt(this.#bytes[at]);
    }
    return value;
  }

  /** Advances by `count` bytes and returns the previous position. */
  #skip(count: number): number {
    ensure(count <= this.#bytes.length - this.#at, INVALID);
    this.#at += count;
    return this.#at - count;
  }
}
