/**
 * Maps keys to hash slots as in the Redis Cluster specification: CRC16 (XMODEM) of the key, or of its hash tag, modulo
 * 16384.
 */
export const SLOT_COUNT = 16384;

/** An inclusive range of slots. */
export type SlotRange = readonly [first: number, last: number];

const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

/**
 * Four tables of 256 entries (slicing-by-4). Table 0 is the usual byte table; table k is for a byte followed by k more
 * bytes. Four input bytes then take four independent lookups.
 */
const TABLES = new Uint16Array(4 * 256);
for (let i = 0; i < 256; i++) {
  let crc = i << 8;
  for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
  TABLES[i] = crc & 0xffff;
}
for (let i = 256; i < 1024; i++) {
  const before = TABLES[i - 256];
  TABLES[i] = ((before << 8) & 0xffff) ^ TABLES[before >>> 8];
}

/** CRC16-XMODEM of bytes[start, end). */
export function crc16(bytes: Uint8Array, start: number, end: number): number {
  const tables = TABLES;
  let crc = 0;
  let at = start;
  for (const last = end - 3; at < last; at += 4) {
    crc =
      tables[768 + ((crc >>> 8) ^ bytes[at])] ^
      tables[512 + ((crc & 0xff) ^ bytes[at + 1])] ^
      tables[256 + bytes[at + 2]] ^
      tables[bytes[at + 3]];
  }
  for (; at < end; at++) crc = ((crc << 8) & 0xffff) ^ tables[(crc >>> 8) ^ bytes[at]];
  return crc;
}

/** Returns the slot (0 to 16383) of the key bytes[start, end). If the first {…} is not empty, only it is hashed. */
export function slotOfKey(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at < end; at++) {
    if (bytes[at] === OPEN_BRACE) return slotOfTagged(bytes, start, end, at);
  }
  return crc16(bytes, start, end) & (SLOT_COUNT - 1);
}

/** Returns the slot of a key whose first `{` is at `open`. */
function slotOfTagged(bytes: Uint8Array, start: number, end: number, open: number): number {
  for (let close = open + 1; close < end; close++) {
    if (bytes[close] !== CLOSE_BRACE) continue;
    if (close > open + 1) return crc16(bytes, open + 1, close) & (SLOT_COUNT - 1);
    break;
  }
  return crc16(bytes, start, end) & (SLOT_COUNT - 1);
}

/** Parses an inclusive range such as `0-5460`, or a single slot such as `7`. */
export function parseSlotRange(text: string): SlotRange {
  const [first, last = first] = text.split('-').map(Number);
  return [first, last];
}
