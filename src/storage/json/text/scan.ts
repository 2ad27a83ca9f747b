/** Finds the boundaries of values in compact text (compact.ts). These functions validate nothing, but always end. */
export const QUOTE = 0x22;
export const COMMA = 0x2c;
export const COLON = 0x3a;
export const BACKSLASH = 0x5c;
export const OPEN_ARRAY = 0x5b;
export const CLOSE_ARRAY = 0x5d;
export const OPEN_OBJECT = 0x7b;
export const CLOSE_OBJECT = 0x7d;

export type Kind = 'object' | 'array' | 'string' | 'number' | 'boolean' | 'null';

/** Returns the kind of the value that starts with this byte. */
export function kindOf(first: number): Kind {
  if (first === QUOTE) return 'string';
  if (first === OPEN_OBJECT) return 'object';
  if (first === OPEN_ARRAY) return 'array';
  if (first === 0x74 || first === 0x66) return 'boolean';
  return first === 0x6e ? 'null' : 'number';
}

export function isOpening(byte: number): boolean {
  return (byte | 0x20) === OPEN_OBJECT;
}

export function isClosing(byte: number): boolean {
  return (byte | 0x20) === CLOSE_OBJECT;
}

export function closingOf(opening: number): number {
  return opening + (CLOSE_ARRAY - OPEN_ARRAY);
}

/** Returns the end of the string whose opening quote is at `start`, or `limit` if that comes first. */
export function stringEnd(bytes: Uint8Array, start: number, limit: number): number {
  for (let at = start + 1; at < limit; at++) {
    const byte = bytes[at];
    if (byte === QUOTE) return at + 1;
    if (byte === BACKSLASH) at++;
  }
  return limit;
}

/** Returns the end of the value at `start`, or `limit` if that comes first. */
export function valueEnd(bytes: Uint8Array, start: number, limit: number): number {
  const first = bytes[start];
  if (first === QUOTE) return stringEnd(bytes, start, limit);
  let at = start + 1;
  if (!isOpening(first)) {
    while (at < limit && bytes[at] !== COMMA && !isClosing(bytes[at])) at++;
    return at;
  }
  for (let depth = 1; at < limit && depth > 0; at++) {
    const byte = bytes[at];
    if (byte === QUOTE) at = stringEnd(bytes, at, limit) - 1;
    else if (isOpening(byte)) depth++;
    else if (isClosing(byte)) depth--;
  }
  return at;
}

/** Hashes a quoted member name with FNV-1a. Stored directories depend on the result. */
export function hashName(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ bytes[at], 0x01000193);
  return mix(hash);
}

/** Makes each bit of a hash depend on all the others. */
export function mix(hash: number): number {
  const once = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2ae35);
  return twice ^ (twice >>> 16);
}
