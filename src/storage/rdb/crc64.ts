/** Computes the checksum of the Redis RDB format: CRC-64 with the Jones polynomial, reflected, without inversion. */

/** The reflected polynomial. */
const HIGH = 0x95ac9329;
const LOW = 0xac4bc9b5;
/** The number of bytes processed in one step. */
const STEP = 8;

// Lookup tables for slicing-by-8: the high and low 32 bits for each position in a step and each byte value.
const highs = new Int32Array(STEP * 256);
const lows = new Int32Array(STEP * 256);
for (let byte = 0; byte < 256; byte++) {
  let high = 0;
  let low = byte;
  for (let bit = 0; bit < 8; bit++) {
    const odd = low & 1;
    low = (low >>> 1) | (high << 31);
    high >>>= 1;
    if (odd === 1) {
      high ^= HIGH;
      low ^= LOW;
    }
  }
  highs[byte] = high;
  lows[byte] = low;
}
for (let at = 256; at < STEP * 256; at++) {
  const high = highs[at - 256];
  const low = lows[at - 256];
  highs[at] = (high >>> 8) ^ highs[low & 0xff];
  lows[at] = (low >>> 8) ^ (high << 24) ^ lows[low & 0xff];
}

/** An incremental checksum. `high` and `low` are signed 32-bit integers. */
export class Crc64 {
  high = 0;
  low = 0;

  /** Adds bytes[start, end) to the checksum. */
  add(bytes: Uint8Array, start: number, end: number): void {
    let { high, low } = this;
    let at = start;
    for (; at + STEP <= end; at += STEP) {
      low ^= bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24);
      high ^= bytes[at + 4] | (bytes[at + 5] << 8) | (bytes[at + 6] << 16) | (bytes[at + 7] << 24);
      const a = 1792 + (low & 0xff);
      const b = 1536 + ((low >>> 8) & 0xff);
      const c = 1280 + ((low >>> 16) & 0xff);
      const d = 1024 + (low >>> 24);
      const e = 768 + (high & 0xff);
      const f = 512 + ((high >>> 8) & 0xff);
      const g = 256 + ((high >>> 16) & 0xff);
      const h = high >>> 24;
      low = lows[a] ^ lows[b] ^ lows[c] ^ lows[d] ^ lows[e] ^ lows[f] ^ lows[g] ^ lows[h];
      high = highs[a] ^ highs[b] ^ highs[c] ^ highs[d] ^ highs[e] ^ highs[f] ^ highs[g] ^ highs[h];
    }
    for (; at < end; at++) {
      const index = (low ^ bytes[at]) & 0xff;
      low = (low >>> 8) ^ (high << 24) ^ lows[index];
      high = (high >>> 8) ^ highs[index];
    }
    this.high = high;
    this.low = low;
  }
}
