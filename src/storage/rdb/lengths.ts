/** Writes integers in the variable-size length encoding of the RDB format. */
import type { ByteWriter } from '#base/bytes.ts';

/** Writes a length in big-endian order, after two bits that give the size of the field. */
export function writeLength(out: ByteWriter, length: number): void {
  if (length < 0x40) {
    out.uint8(length);
  } else if (length < 0x4000) {
    out.uint8(0x40 | (length >>> 8));
    out.uint8(length & 0xff);
  } else {
    out.uint8(0x80);
    for (let shift = 24; shift >= 0; shift -= 8) out.uint8((length >>> shift) & 0xff);
  }
}

/** Writes a 64-bit integer in length encoding. */
export function writeInteger64(out: ByteWriter, value: bigint): void {
  out.uint8(0x81);
  const bits = BigInt.asUintN(64, value);
  for (let shift = 56n; shift >= 0n; shift -= 8n) out.uint8(Number((bits >> shift) & 0xffn));
}

/** Writes the first `length` bytes as a plain string. */
export function writeBytes(out: ByteWriter, bytes: Uint8Array, length = bytes.length): void {
  writeLength(out, length);
  out.raw(bytes, 0, length);
}

/** Writes the stream ID at `at` as two integers. */
export function writeId(out: ByteWriter, view: DataView, at: number): void {
  writeInteger64(out, view.getBigUint64(at));
  writeInteger64(out, view.getBigUint64(at + 8));
}
