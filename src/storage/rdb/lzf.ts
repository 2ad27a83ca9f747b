/** Decompresses LZF, which Redis uses for long strings in RDB format. */
import { ensure } from './damage.ts';

/** The maximum number of bytes to which three compressed bytes can expand. */
const MAX_EXPANSION_OF_THREE_BYTES = 264;

/** Provides the output array, which has at least `length` bytes and is filled from index 0. */
export interface DecompressionBuffer {
  allocate(length: number): Uint8Array;
}

/**
 * Decompresses from[start, end) to exactly `length` bytes. It rejects a length that the input cannot reach before
 * allocating.
 */
export function decompress(
  from: Uint8Array,
  start: number,
  end: number,
  length: number,
  into: DecompressionBuffer,
): void {
  const most = Math.ceil((end - start) / 3) * MAX_EXPANSION_OF_THREE_BYTES;
  ensure(length <= most, 'an LZF string declares an impossible length');
  const out = into.allocate(length);
  let at = start;
  let to = 0;
  while (at < end) {
    const control = from[at++];
    if (control < 0x20) {
      const count = control + 1;
      ensure(at + count <= end && to + count <= length, 'an LZF literal run is out of bounds');
      for (let i = 0; i < count; i++) out[to++] = from[at++];
      continue;
    }
    let count = (control >>> 5) + 2;
    if (count === 9) {
      ensure(at < end, 'an LZF back reference has no length');
      count += from[at++];
    }
    ensure(at < end, 'an LZF back reference has no distance');
    let source = to - ((control & 0x1f) << 8) - from[at++] - 1;
    ensure(source >= 0 && to + count <= length, 'an LZF back reference is out of bounds');
    // Copy byte by byte, because the source and the destination may overlap.
    for (let i = 0; i < count; i++) out[to++] = out[source++];
  }
  ensure(to === length, 'an LZF string has the wrong decompressed length');
}

/** Decompresses the beginning of from[start, end), until `out` is full or the input ends. */
export function decompressStart(
  from: Uint8Array,
  start: number,
  end: number,
  out: Uint8Array,
): void {
  let to = 0;
  for (let at = start; at < end && to < out.length;) {
    const control = from[at++];
    if (control < 0x20) {
      for (let left = control + 1; left > 0 && to < out.length; left--) out[to++] = from[at++];
      continue;
    }
    let count = (control >>> 5) + 2;
    if (count === 9) count += from[at++];
    let source = to - ((control & 0x1f) << 8) - from[at++] - 1;
    for (; count > 0 && to < out.length; count--) out[to++] = out[source++];
  }
}
