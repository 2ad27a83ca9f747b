/**
 * Parses an encryption key file. Each key is a line `<keyId> <64 hexadecimal digits>`. Empty lines and lines that begin
 * with `#` are ignored. The first key encrypts new data; all keys can decrypt.
 */

export const KEY_ID_MAX_BYTES = 64;
const LINE = /^([A-Za-z0-9._-]+)[ \t]+([0-9a-fA-F]{64})$/;

export interface KeyLine {
  readonly id: string;
  /** Hexadecimal, 32 bytes. */
  readonly digits: string;
}

/** Returns the keys (at least one) or an error message. The message never contains key material. */
export function readKeyLines(content: string): readonly KeyLine[] | string {
  const keys: KeyLine[] = [];
  for (const [i, line] of content.split('\n').entries()) {
    const trimmed = line.trim();
    if (trimmed === '' || trimmed.startsWith('#')) continue;
    const match = LINE.exec(trimmed);
    if (match === null || match[1].length > KEY_ID_MAX_BYTES) {
      return `line ${i + 1} must be a key id followed by 64 hexadecimal digits`;
    }
    const [, id, digits] = match;
    if (keys.some((key) => key.id === id)) return `line ${i + 1} repeats the key id ${id}`;
    keys.push({ id, digits });
  }
  return keys.length === 0 ? 'the file contains no key' : keys;
}
