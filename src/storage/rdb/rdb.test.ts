import { expect, test } from 'vitest';
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, fromLatin1, latin1, utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import { Crc64 } from './crc64.ts';
import { DamagedError, TooLargeError, UnsupportedValueError } from './damage.ts';
import { RdbInput } from './input.ts';
import { isPayload, readPayload } from './payload.ts';
import { drawSamples, payloadOf, type Sample, sealed, string } from './testing/forms.ts';
import { readValue, type ValueVisitor } from './value-reader.ts';
import { RDB_TYPE } from './value-types.ts';

function text({ bytes, start, end }: ByteRange): string {
  return latin1(bytes, start, end);
}

/** Records the elements that it receives and rejects duplicates, as a keyspace does. */
class RecordingVisitor implements ValueVisitor {
  readonly seen = new Set<string>();
  readonly elements: string[] = [];
  type = 'string';

  begin(type: string): void {
    this.type = type;
  }

  addString(value: ByteRange): void {
    this.elements.push(text(value));
  }

  addElement(element: ByteRange): void {
    this.elements.push(text(element));
  }

  addMember(member: ByteRange): boolean {
    return this.#add(text(member));
  }

  addPart(part: ByteRange): boolean {
    return this.#add(text(part));
  }

  addField(field: ByteRange, value: ByteRange): boolean {
    return this.#add(text(field), `=${text(value)}`);
  }

  addScored(score: number, member: ByteRange): boolean {
    return this.#add(text(member), `:${score}`);
  }

  #add(name: string, rest = ''): boolean {
    if (this.seen.has(name)) return false;
    this.seen.add(name);
    this.elements.push(name + rest);
    return true;
  }
}

function read(payload: Uint8Array): RecordingVisitor {
  const noted = new RecordingVisitor();
  readPayload(payload, 0, payload.length, noted);
  return noted;
}

test('the checksum of "123456789" is the standard check value', () => {
  const crc = new Crc64();
  crc.add(utf8('123456789'), 0, 9);
  expect([crc.high >>> 0, crc.low >>> 0]).toEqual([0xe9c6d914, 0xc4b8d9ca]);
});

test('the checksum does not depend on how the input is split', () => {
  const random = new Prng(64);
  const bytes = Uint8Array.from({ length: 300 }, () => random.below(256));
  const whole = new Crc64();
  whole.add(bytes, 0, bytes.length);
  for (let cut = 0; cut < bytes.length; cut += 7) {
    const parts = new Crc64();
    parts.add(bytes, 0, cut);
    parts.add(bytes, cut, bytes.length);
    expect([parts.high, parts.low]).toEqual([whole.high, whole.low]);
  }
});

test('all encodings of a type produce the same value', () => {
  for (const seed of seeds(30)) {
    const values = new Map<string, string[]>();
    for (const { type, payload } of drawSamples(new Prng(seed))) {
      expect(isPayload(payload, 0, payload.length)).toBe(true);
      const value = read(payload);
      const same = type === RDB_TYPE.setIntset ? 'integers' : value.type;
      expect({ seed, type, value: value.elements }).toEqual({
        seed,
        type,
        value: values.get(same) ?? value.elements,
      });
      values.set(same, value.elements);
    }
  }
});

/** Returns the payload with some bytes changed and possibly truncated, but with a valid checksum. */
function damaged({ payload }: Sample, random: Prng): Uint8Array {
  const body = payload.slice(0, -8);
  for (let changes = 1 + random.below(3); changes > 0; changes--) {
    const at = random.below(body.length - 2);
    body[at] = random.chance(0.5)
      ? random.below(256)
      : [0, 0x7f, 0x80, 0xfe, 0xff][random.below(5)];
  }
  const cut = random.chance(0.3) ? random.below(body.length - 2) : body.length - 2;
  const out = new ByteWriter();
  out.raw(body, 0, cut);
  out.raw(body, body.length - 2);
  return sealed(out.copy());
}

test('a corrupt payload is rejected or parsed, and is never read past its end', () => {
  let refused = 0;
  const others: string[] = [];
  for (const seed of seeds(60)) {
    const random = new Prng(seed);
    for (const sample of drawSamples(random)) {
      const payload = damaged(sample, random);
      try {
        read(payload);
      } catch (error) {
        refused++;
        if (error instanceof DamagedError || error instanceof TooLargeError) continue;
        if (error instanceof UnsupportedValueError && payload[0] !== sample.type) continue;
        others.push(`seed ${seed}, type ${sample.type}: ${String(error)}`);
      }
    }
  }
  expect(others).toEqual([]);
  expect(refused).toBeGreaterThan(200);
});

test('no memory is allocated for a length that is only declared', () => {
  // Four compressed bytes that declare a string of 500 MB.
  const oversized = payloadOf(RDB_TYPE.string, 6, [
    (out) => out.raw(Uint8Array.of(0xc3, 4, 0x80, 0x1d, 0xcd, 0x65, 0, 0, 0x61, 0xe0, 0xff)),
  ]);
  expect(() => read(oversized)).toThrow(DamagedError);
  // A set that declares 2^63 members.
  const many = payloadOf(RDB_TYPE.set, 6, [
    (out) => out.raw(Uint8Array.of(0x81, 0x7f, 255, 255, 255, 255, 255, 255, 255, 1, 0x61)),
  ]);
  expect(() => read(many)).toThrow(DamagedError);
});

test('a small payload that expands beyond the size limit is rejected', () => {
  const zeros = string('\0'.repeat(10_000));
  const payload = payloadOf(RDB_TYPE.list, 6, [(out) => out.uint8(50), ...Array(50).fill(zeros)]);
  expect(payload.length).toBeLessThan(10_000);
  const readWithin = (maxBytes: number): void => {
    const input = new RdbInput(payload, 1, payload.length);
    readValue(input, RDB_TYPE.list, new RecordingVisitor(), maxBytes);
  };
  readWithin(501_000);
  expect(() => readWithin(499_000)).toThrow(TooLargeError);
});

test('a payload with a valid checksum is accepted with any version', () => {
  const isKnown = (payload: Uint8Array): boolean => isPayload(payload, 0, payload.length);
  for (const version of [6, 11, 80]) {
    expect(isKnown(payloadOf(RDB_TYPE.string, version, [string('v')]))).toBe(true);
  }
  const changed = payloadOf(RDB_TYPE.string, 6, [string('v')]);
  changed[2] ^= 1;
  expect(isKnown(changed)).toBe(false);
  for (const short of ['', '\x00', '\x00\x00\x00\x00\x00\x00\x00\x00\x00']) {
    expect(isKnown(fromLatin1(short))).toBe(false);
  }
});
