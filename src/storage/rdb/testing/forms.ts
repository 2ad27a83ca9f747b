/**
 * Writes values in every encoding that Redis has used, including obsolete ones, for tests. The output can be verified
 * by restoring it on a real server. Strings have one character per byte.
 */
import { ByteWriter, fromLatin1, latin1 } from '#base/bytes.ts';
import type { Prng } from '#base/prng.ts';
import { Crc64 } from '#storage/rdb/crc64.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';

/** Writes one string or one sequence of strings. */
type Put = (out: ByteWriter) => void;

const INTEGER = /^(?:0|-?[1-9]\d{0,18})$/;

/** Returns the text as an integer if Redis would store it as one, otherwise null. */
function integerOf(text: string): bigint | null {
  if (!INTEGER.test(text)) return null;
  const value = BigInt(text);
  return BigInt.asIntN(64, value) === value ? value : null;
}

/** Writes an integer in little-endian order. */
function putInteger(out: ByteWriter, value: bigint, bytes: number): void {
  let rest = BigInt.asUintN(8 * bytes, value);
  for (let i = 0; i < bytes; i++, rest >>= 8n) out.uint8(Number(rest & 0xffn));
}

function fits(value: bigint, bits: number): boolean {
  return BigInt.asIntN(bits, value) === value;
}

function putLength(out: ByteWriter, length: number): void {
  if (length < 64) out.uint8(length);
  else if (length < 16384) out.raw(Uint8Array.of(0x40 | (length >> 8), length & 0xff));
  else out.raw(Uint8Array.of(0x80, length >>> 24, length >>> 16, length >>> 8, length));
}

/** Writes a string. With `squeeze`, it is encoded as an integer if possible, or compressed if that is shorter. */
export function string(text: string, squeeze = true): Put {
  return (out) => {
    const value = squeeze ? integerOf(text) : null;
    const width = value === null ? -1 : [8, 16, 32].findIndex((bits) => fits(value, bits));
    if (value !== null && width >= 0) {
      out.uint8(0xc0 | width);
      putInteger(out, value, 1 << width);
      return;
    }
    const bytes = fromLatin1(text);
    const compressed = squeeze && bytes.length > 20 ? compress(bytes) : bytes;
    const isShorter = compressed.length < bytes.length;
    if (isShorter) {
      out.uint8(0xc3);
      putLength(out, compressed.length);
    }
    putLength(out, bytes.length);
    out.raw(isShorter ? compressed : bytes);
  };
}

/** Compresses with LZF: literal runs, and back references to the last occurrence of the same three bytes. */
function compress(from: Uint8Array): Uint8Array {
  const out = new ByteWriter();
  const seen = new Map<number, number>();
  let literals = 0;
  const flush = (end: number): void => {
    while (literals > 0) {
      const count = Math.min(literals, 32);
      out.uint8(count - 1);
      out.raw(from, end - literals, end - literals + count);
      literals -= count;
    }
  };
  let at = 0;
  while (at < from.length) {
    const next = from[at] | (from[at + 1] << 8) | (from[at + 2] << 16);
    const distance = at - (seen.get(next) ?? -Infinity) - 1;
    if (at + 2 < from.length) seen.set(next, at);
    let length = 0;
    if (distance < 8192 && at + 2 < from.length) {
      while (length < 264 && from[at + length] === from[at + length - distance - 1]) length++;
    }
    if (length < 3) {
      literals++;
      at++;
      continue;
    }
    flush(at);
    const count = length - 2;
    out.uint8((Math.min(count, 7) << 5) | (distance >> 8));
    if (count >= 7) out.uint8(count - 7);
    out.uint8(distance & 0xff);
    at += length;
  }
  flush(at);
  return out.copy();
}

function putZiplistEntry(out: ByteWriter, text: string): void {
  const value = text.length < 32 ? integerOf(text) : null;
  if (value !== null) {
    if (value >= 0n && value <= 12n) {
      out.uint8(0xf1 + Number(value));
      return;
    }
    const [mark, bytes] = (
      [
        [0xfe, 1],
        [0xc0, 2],
        [0xf0, 3],
        [0xd0, 4],
        [0xe0, 8],
      ] as const
    ).find(([, width]) => fits(value, width * 8)) ?? [0xe0, 8];
    out.uint8(mark);
    putInteger(out, value, bytes);
    return;
  }
  const { length } = text;
  if (length < 64) out.uint8(length);
  else if (length < 16384) out.raw(Uint8Array.of(0x40 | (length >> 8), length & 0xff));
  else out.raw(Uint8Array.of(0x80, length >>> 24, length >>> 16, length >>> 8, length));
  out.raw(fromLatin1(text));
}

export function ziplist(texts: readonly string[]): Uint8Array {
  const entries = new ByteWriter();
  let before = 0;
  let tail = 0;
  for (const text of texts) {
    tail = entries.length;
    if (before < 254) {
      entries.uint8(before);
    } else {
      entries.uint8(254);
      entries.uint32(before);
    }
    putZiplistEntry(entries, text);
    before = entries.length - tail;
  }
  const out = new ByteWriter();
  out.uint32(10 + entries.length + 1);
  out.uint32(10 + tail);
  out.uint16(texts.length);
  out.raw(entries.written);
  out.uint8(0xff);
  return out.copy();
}

function putListpackEntry(out: ByteWriter, text: string): void {
  const value = integerOf(text);
  if (value !== null) {
    if (value >= 0n && value < 128n) {
      out.uint8(Number(value));
    } else if (fits(value, 13)) {
      const bits = Number(BigInt.asUintN(13, value));
      out.raw(Uint8Array.of(0xc0 | (bits >> 8), bits & 0xff));
    } else {
      const bytes = [2, 3, 4, 8].find((width) => fits(value, width * 8)) ?? 8;
      out.uint8(bytes === 8 ? 0xf4 : 0xef + bytes);
      putInteger(out, value, bytes);
    }
    return;
  }
  const { length } = text;
  if (length < 64) {
    out.uint8(0x80 | length);
  } else if (length < 4096) {
    out.raw(Uint8Array.of(0xe0 | (length >> 8), length & 0xff));
  } else {
    out.uint8(0xf0);
    out.uint32(length);
  }
  out.raw(fromLatin1(text));
}

export function listpack(texts: readonly string[]): Uint8Array {
  const entries = new ByteWriter();
  for (const text of texts) {
    const start = entries.length;
    putListpackEntry(entries, text);
    const length = entries.length - start;
    const limits = [127, 16382, 2097150, 268435454];
    const last = limits.findIndex((most) => length <= most);
    for (let i = last; i >= 0; i--) {
      entries.uint8(((length >>> (7 * i)) & 0x7f) | (i === last ? 0 : 0x80));
    }
  }
  const out = new ByteWriter();
  out.uint32(6 + entries.length + 1);
  out.uint16(texts.length);
  out.raw(entries.written);
  out.uint8(0xff);
  return out.copy();
}

function zipmap(texts: readonly string[], random: Prng): Uint8Array {
  const out = new ByteWriter();
  out.uint8(Math.min(254, texts.length / 2));
  for (const [i, text] of texts.entries()) {
    if (text.length < 254) {
      out.uint8(text.length);
    } else {
      out.uint8(254);
      out.uint32(text.length);
    }
    const free = i % 2 === 1 ? random.below(4) : 0;
    if (i % 2 === 1) out.uint8(free);
    out.raw(fromLatin1(text));
    out.raw(new Uint8Array(free));
  }
  out.uint8(0xff);
  return out.copy();
}

function intset(texts: readonly string[]): Uint8Array {
  const values = texts.map(BigInt).sort((a, b) => Number(a > b) - Number(a < b));
  const bytes = [2, 4, 8].find((width) => values.every((value) => fits(value, width * 8))) ?? 8;
  const out = new ByteWriter();
  out.uint32(bytes);
  out.uint32(values.length);
  for (const value of values) putInteger(out, value, bytes);
  return out.copy();
}

/** Returns a DUMP payload with the given RDB version. */
export function payloadOf(type: number, version: number, parts: readonly Put[]): Uint8Array {
  const out = new ByteWriter();
  out.uint8(type);
  for (const put of parts) put(out);
  out.uint16(version);
  return sealed(out.copy());
}

/** Appends the checksum to a payload that ends with its version. */
export function sealed(body: Uint8Array): Uint8Array {
  const crc = new Crc64();
  crc.add(body, 0, body.length);
  const out = new ByteWriter();
  out.raw(body);
  out.uint32(crc.low >>> 0);
  out.uint32(crc.high >>> 0);
  return out.copy();
}

export const length =
  (count: number): Put =>
  (out) =>
    putLength(out, count);

/** Writes a score as text, as the oldest sorted set encoding does. */
function textScore(score: string): Put {
  const special = { inf: 254, '-inf': 255 }[score];
  return (out) => {
    out.uint8(special ?? score.length);
    if (special === undefined) out.raw(fromLatin1(score));
  };
}

const binaryScore =
  (score: string): Put =>
  (out) =>
    out.float64(Number(score.replace('inf', 'Infinity')));

/** The elements of a sample: (member, score) or (field, value) pairs with distinct first items. */
export type Pairs = readonly (readonly [string, string])[];

const strings = (texts: readonly string[]): Put[] => texts.map((text) => string(text));
export const row = (bytes: Uint8Array): Put => string(latin1(bytes));

/** Splits a list into nodes. */
function nodes(texts: readonly string[], random: Prng): string[][] {
  const out: string[][] = [];
  for (let at = 0; at < texts.length;) {
    const count = 1 + random.below(5);
    out.push(texts.slice(at, at + count));
    at += count;
  }
  return out;
}

type Form = (pairs: Pairs, random: Prng) => Put[];
const names = (pairs: Pairs): string[] => pairs.map(([name]) => name);

/** For each RDB type, the first RDB version that has it and a function that encodes the elements. */
const FORMS: readonly (readonly [type: number, version: number, form: Form])[] = [
  [RDB_TYPE.string, 6, ([[name]]) => [string(name)]],
  [RDB_TYPE.list, 6, (pairs) => [length(pairs.length), ...strings(names(pairs))]],
  [RDB_TYPE.listZiplist, 6, (pairs) => [row(ziplist(names(pairs)))]],
  [
    RDB_TYPE.listQuicklist,
    7,
    (pairs, random) => {
      const rows = nodes(names(pairs), random);
      return [length(rows.length), ...rows.map((texts) => row(ziplist(texts)))];
    },
  ],
  [
    RDB_TYPE.listQuicklist2,
    10,
    (pairs, random) => {
      const rows = nodes(names(pairs), random);
      const put = rows.flatMap((texts) =>
        texts.length === 1 && texts[0] !== '' && random.chance(0.5)
          ? [length(1), string(texts[0], false)]
          : [length(2), row(listpack(texts))],
      );
      return [length(rows.length), ...put];
    },
  ],
  [RDB_TYPE.set, 6, (pairs) => [length(pairs.length), ...strings(names(pairs))]],
  [RDB_TYPE.setListpack, 11, (pairs) => [row(listpack(names(pairs)))]],
  [RDB_TYPE.hash, 6, (pairs) => [length(pairs.length), ...strings(pairs.flat())]],
  [RDB_TYPE.hashZipmap, 6, (pairs, random) => [row(zipmap(pairs.flat(), random))]],
  [RDB_TYPE.hashZiplist, 6, (pairs) => [row(ziplist(pairs.flat()))]],
  [RDB_TYPE.hashListpack, 10, (pairs) => [row(listpack(pairs.flat()))]],
];

const SCORED_FORMS: typeof FORMS = [
  [
    RDB_TYPE.zset,
    6,
    (pairs) => [length(pairs.length), ...pairs.flatMap(([m, s]) => [string(m), textScore(s)])],
  ],
  [
    RDB_TYPE.zset2,
    8,
    (pairs) => [length(pairs.length), ...pairs.flatMap(([m, s]) => [string(m), binaryScore(s)])],
  ],
  [RDB_TYPE.zsetZiplist, 6, (pairs) => [row(ziplist(pairs.flat()))]],
  [RDB_TYPE.zsetListpack, 10, (pairs) => [row(listpack(pairs.flat()))]],
];

/** A payload and the oldest RDB version that has its encoding. */
export interface Sample {
  readonly type: number;
  readonly version: number;
  readonly payload: Uint8Array;
}

/** The string lengths and integer widths at which an encoding changes. */
const LENGTHS = [0, 1, 5, 20, 21, 63, 64, 125, 126, 251, 252, 253, 254, 255, 300, 4095, 4096];
const LONG_LENGTHS = [16380, 16383, 16384, 20_000];
const BITS = [3, 4, 7, 8, 12, 13, 15, 16, 23, 24, 31, 32, 53, 62, 63];

function drawInteger(random: Prng): string {
  const edge = 2n ** BigInt(BITS[random.below(BITS.length)]) + BigInt(random.below(5) - 2);
  return String(random.chance(0.5) ? edge : -edge);
}

function drawText(random: Prng): string {
  if (random.chance(0.5)) return drawInteger(random);
  const lengths = random.chance(0.05) ? LONG_LENGTHS : LENGTHS;
  const size = lengths[random.below(lengths.length)];
  const letters = random.chance(0.5) ? 'ab' : 'abcdefghijklmnopqrstuvwxyz\x00\xff\r\n0123';
  const draw = (): string => letters[random.below(letters.length)];
  const start = Array.from({ length: Math.min(size, 150) }, draw).join('');
  return start.repeat(Math.ceil(size / 150)).slice(0, size);
}

const SCORES = ['0', '1', '-3.5', '1e+30', '0.1', 'inf', '-inf', '17', '123456789', '-1e-300'];

/** Returns the same random elements in every encoding. */
export function drawSamples(random: Prng): Sample[] {
  const texts = new Set(Array.from({ length: 1 + random.below(30) }, () => drawText(random)));
  const pairs = [...texts].map((text) => [text, drawText(random)] as const);
  const scored = [...texts].map((text) => [text, SCORES[random.below(SCORES.length)]] as const);
  // Packed sorted sets are ordered by score, then by member.
  scored.sort(([a, x], [b, y]) => numberOf(x) - numberOf(y) || (a < b ? -1 : 1));
  const drawn = Array.from({ length: random.below(30) }, () => drawInteger(random));
  const draw = (forms: typeof FORMS, elements: Pairs): Sample[] =>
    forms.map(([type, version, form]) => ({
      type,
      version,
      payload: payloadOf(type, version, form(elements, random)),
    }));
  const members = [...new Set(['7', ...drawn])].filter((text) => integerOf(text) !== null);
  const set = [row(intset(members))];
  return [
    ...draw(FORMS, pairs),
    ...draw(SCORED_FORMS, scored),
    { type: RDB_TYPE.setIntset, version: 6, payload: payloadOf(RDB_TYPE.setIntset, 6, set) },
  ];
}

function numberOf(score: string): number {
  // Clamp the infinities so that subtracting two scores never gives NaN.
  return Math.max(-1e307, Math.min(1e307, Number(score.replace('inf', 'Infinity'))));
}
