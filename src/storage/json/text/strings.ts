/** Converts between the content of a string, in UTF-8, and its quoted form in compact text. */
import { latin1 } from '#base/bytes.ts';
import { allocate } from '#storage/json/buffers.ts';
import { BACKSLASH, QUOTE } from './scan.ts';

export const UNICODE_ESCAPE = 0x75;

/** The escape sequences of the bytes that need one. */
const ESCAPES = Array.from({ length: 0x100 }, (_, byte): string | null => {
  const written = JSON.stringify(String.fromCharCode(byte)).slice(1, -1);
  return written.length > 1 ? written : null;
});

/** Maps the letter of a two-byte escape sequence to the byte that it denotes. */
export const ESCAPED_BYTES: ReadonlyMap<number, number> = new Map(
  Object.entries({ '"': 34, '\\': 92, '/': 47, b: 8, f: 12, n: 10, r: 13, t: 9 }).map(
    ([letter, byte]) => [letter.charCodeAt(0), byte],
  ),
);

/** Writes one byte of content, escaped if necessary. Returns the next position. */
export function writeEscaped(out: Uint8Array, at: number, byte: number): number {
  const sequence = ESCAPES[byte];
  if (sequence === null) {
    out[at] = byte;
    return at + 1;
  }
  for (let i = 0; i < sequence.length; i++) out[at + i] = sequence.charCodeAt(i);
  return at + sequence.length;
}

export function writeCodePoint(out: Uint8Array, at: number, point: number): number {
  if (point < 0x80) return writeEscaped(out, at, point);
  const trailing = 1 + Number(point >= 0x800) + Number(point >= 0x10000);
  out[at] = (0xff80 >> trailing) | (point >> (6 * trailing));
  for (let i = 1; i <= trailing; i++) out[at + i] = 0x80 | ((point >> (6 * (trailing - i))) & 0x3f);
  return at + trailing + 1;
}

/** Returns the length of the multi-byte UTF-8 sequence at `at`, or 0 if it is invalid. */
export function sequenceLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at];
  if (first < 0xc2 || first > 0xf4) return 0;
  const length = Math.clz32(~first << 24);
  for (let i = 1; i < length; i++) if ((bytes[at + i] & 0xc0) !== 0x80) return 0;
  const second = bytes[at + 1];
  const isOverlong = (first === 0xe0 && second < 0xa0) || (first === 0xf0 && second < 0x90);
  const isNoScalar = (first === 0xed && second > 0x9f) || (first === 0xf4 && second > 0x8f);
  return isOverlong || isNoScalar ? 0 : length;
}

export function quotedLength(content: Uint8Array): number {
  return content.reduce((sum, byte) => sum + (ESCAPES[byte]?.length ?? 1), 2);
}

export function quote(content: Uint8Array): Uint8Array {
  const out = allocate(quotedLength(content));
  let at = 1;
  for (const byte of content) at = writeEscaped(out, at, byte);
  out[0] = out[at] = QUOTE;
  return out;
}

/** The result is a view of `quoted` if the string has no escape sequences. */
export function unquote(quoted: Uint8Array): Uint8Array {
  const inner = quoted.subarray(1, -1);
  if (!inner.includes(BACKSLASH)) return inner;
  const out = allocate(inner.length);
  let length = 0;
  for (let at = 0; at < inner.length; at++) {
    if (inner[at] !== BACKSLASH) {
      out[length++] = inner[at];
    } else if (inner[++at] === UNICODE_ESCAPE) {
      // Compact text has such sequences only for control characters.
      out[length++] = Number.parseInt(latin1(inner, at + 3, at + 5), 16);
      at += 4;
    } else {
      out[length++] = ESCAPED_BYTES.get(inner[at]) ?? 0;
    }
  }
  return out.subarray(0, length);
}
