/**
 * What DUMP answers and RESTORE takes: the type, the value, and at the end the version of the format (2 bytes) and a
 * CRC-64 of all before it (8 bytes).
 */
import type { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { Crc64 } from './crc64.ts';
import { RdbInput } from './input.ts';
import { readValue, type ValueTaker } from './value-reader.ts';

/** The forms that we write are those of Redis 4.0. */
const WRITTEN_VERSION = 8;
const VERSION_BYTES = 2;
export const FOOTER_BYTES = 10;

/** Ends what `out` holds as a payload. */
export function endPayload(out: ByteWriter): void {
  out.uint16(WRITTEN_VERSION);
  const crc = new Crc64();
  crc.add(out.bytes, 0, out.length);
  out.uint32(crc.low >>> 0);
  out.uint32(crc.high >>> 0);
}

/**
 * Is bytes[start, end) a payload as it was written? Unlike Redis we take one of any version: what a newer one writes in
 * another way has a type of its own, which is not known here.
 */
export function isPayload(bytes: Uint8Array, start: number, end: number): boolean {
  const footer = end - FOOTER_BYTES;
  const view = viewOf(bytes);
  if (footer < start) return false;
  const checksum = footer + VERSION_BYTES;
  const crc = new Crc64();
  crc.add(bytes, start, checksum);
  return (
    view.getInt32(checksum, true) === crc.low && view.getInt32(checksum + 4, true) === crc.high
  );
}

/**
 * Reads the value of a payload. Throws DamagedError and TooLargeError.
 * @param longestStringBytes the limit of a compressed string's expanded length.
 */
export function readPayload(
  bytes: Uint8Array,
  start: number,
  end: number,
  to: ValueTaker,
  longestStringBytes?: number,
): void {
  const input = new RdbInput(bytes, start, end - FOOTER_BYTES, longestStringBytes);
  readValue(input, input.uint8(), to);
}
