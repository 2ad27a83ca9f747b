/**
 * What a key file says: a line `<keyId> <64 hexadecimal digits>` for each key; empty lines and lines that begin with
 * `#` do not count. The first key encrypts what is new, all of them read.
 */

export const KEY_ID_MAX_BYTES = 64;
const LINE = /^([A-Za-z0-9._-]+)[ \t]+([0-9a-fA-F]{64})$/;

export interface KeyLine {
  readonly id: string;
  /** Hexadecimal, 32 bytes. */
  readonly digits: string;
}

/** The keys, at least one, or what is wrong with the file: never with key material. */
export function readKeyLines(content: string): readonly KeyLine[] | string {
  const keys: KeyLine[] = [];
  for (const [i, line] of content.split('\n').entries()) {
    const trimmed = line.trim();
    if (trimmed === '' || trimmed.startsWith('#')) continue;
    const match = LINE.exec(trimmed);
    if (match === null || match[1].length > KEY_ID_MAX_BYTES) {
      return `line ${i + 1} is not a key id and 64 hexadecimal digits`;
    }
    const [, id, digits] = match;
    if (keys.some((key) => key.id === id)) return `line ${i + 1} has the key id ${id} again`;
    keys.push({ id, digits });
  }
  return keys.length === 0 ? 'there is no key in it' : keys;
}
