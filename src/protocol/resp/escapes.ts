/**
 * Converts between bytes and escaped text, which is safe to display and preserves every byte. Visible UTF-8 characters
 * stay unchanged. All other bytes, and the backslash, use the escapes of redis-cli.
 */
import { fromLatin1, hex, latin1, text, utf8 } from '#base/bytes.ts';

const ESCAPES = new Map([
  ['\\', '\\\\'],
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
]);
const CHARACTERS = new Map([...ESCAPES].map(([character, escape]) => [escape, character]));
const ESCAPE = /\\(?:x[\da-fA-F]{2}|[\\nrt])/g;

/** A multi-byte UTF-8 sequence, or a single byte that needs an escape. */
const SPECIAL =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]|\\/g;
/** Malformed sequences decode to U+FFFD, so that character does not count as visible. */
const VISIBLE = /^[^\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\ufffd]$/u;
const HEX_ROW_BYTES = 16;

export function escapeBytes(bytes: Uint8Array): string {
  return latin1(bytes).replace(
    SPECIAL,
    (sequence) => ESCAPES.get(sequence) ?? characterOrHex(fromLatin1(sequence)),
  );
}

function characterOrHex(sequence: Uint8Array): string {
  const character = text(sequence);
  return VISIBLE.test(character) ? character : hex(sequence).replace(/../g, '\\x$&');
}

/** Returns a double-quoted argument that the prompt and redis-cli parse back to the same bytes. */
export function quoteBytes(bytes: Uint8Array): string {
  return `"${escapeBytes(bytes).replaceAll('"', '\\"')}"`;
}

/** Reverses {@link escapeBytes}. A backslash that starts no escape is kept. */
export function unescapeBytes(escaped: string): Uint8Array {
  return fromLatin1(latin1(utf8(escaped)).replace(ESCAPE, characterOf));
}

/** Converts escaped text to a glob pattern in which each escaped byte matches only itself. */
export function unescapePattern(escaped: string): Uint8Array {
  return fromLatin1(latin1(utf8(escaped)).replace(ESCAPE, (escape) => `\\${characterOf(escape)}`));
}

function characterOf(escape: string): string {
  return CHARACTERS.get(escape) ?? String.fromCharCode(Number.parseInt(escape.slice(2), 16));
}

/** Formats rows of offset, hexadecimal bytes and ASCII. */
export function hexDump(bytes: Uint8Array, firstOffset: number): string {
  const rows: string[] = [];
  for (let at = 0; at < bytes.length; at += HEX_ROW_BYTES) {
    const row = bytes.subarray(at, at + HEX_ROW_BYTES);
    const offset = (firstOffset + at).toString(16).padStart(8, '0');
    const digits = hex(row)
      .replace(/../g, '$& ')
      .padEnd(3 * HEX_ROW_BYTES);
    rows.push(`${offset}  ${digits} ${latin1(row).replace(/[^ -~]/g, '.')}`);
  }
  return rows.join('\n');
}
