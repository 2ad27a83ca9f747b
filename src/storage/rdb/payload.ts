/**
 * Writes and reads the payload of DUMP and RESTORE: the type, the value, the RDB version (2 bytes) and a CRC-64 of all
 * preceding bytes (8 bytes).
 */
import type { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { Crc64 } from './crc64.ts';
import { UnsupportedValueError } from './damage.ts';
import { describeUnsupported, isValkey, typeOf } from './dialect.ts';
import { RdbInput } from './input.ts';
import { hasCodec, MODULE_CODECS } from './modules/codecs.ts';
import { readModuleType } from './modules/framing.ts';
import { readValue, type ValueVisitor } from './value-reader.ts';
import { RDB_TYPE } from './value-types.ts';

/** The RDB version of Redis 4.0. A server rejects a payload whose version is higher than its own. */
const WRITTEN_VERSION = 8;
/** From this version on, Redis may write zero instead of the checksum, as it does to replicate HIMPORT. */
const FIRST_OPTIONAL_CHECKSUM_VERSION = 15;
const VERSION_BYTES = 2;
export const FOOTER_BYTES = 10;
/** Since Redis 8.6, this opcode precedes a value to which modules have attached metadata. */
const KEY_METADATA = 243;

/** Appends the version and the checksum to the payload in `out`. */
export function endPayload(out: ByteWriter, version = WRITTEN_VERSION): void {
  out.uint16(version);
  const crc = new Crc64();
  crc.add(out.bytes, 0, out.length);
  out.uint32(crc.low >>> 0);
  out.uint32(crc.high >>> 0);
}

/**
 * Returns whether bytes[start, end) is a payload with a valid checksum. Unlike Redis, Holdfast accepts any version: a
 * newer encoding has its own type number, which the reader rejects as unknown.
 */
export function isPayload(bytes: Uint8Array, start: number, end: number): boolean {
  const footer = end - FOOTER_BYTES;
  const view = viewOf(bytes);
  if (footer < start) return false;
  const checksum = footer + VERSION_BYTES;
  const version = view.getUint16(footer, true);
  const low = view.getInt32(checksum, true);
  const high = view.getInt32(checksum + 4, true);
  const isOptional = version >= FIRST_OPTIONAL_CHECKSUM_VERSION && !isValkey(version);
  if (isOptional && low === 0 && high === 0) return true;
  const crc = new Crc64();
  crc.add(bytes, start, checksum);
  return low === crc.low && high === crc.high;
}

/**
 * Reads the value of a payload. Throws DamagedError, TooLargeError or UnsupportedValueError.
 * @param longestStringBytes the maximum length of a decompressed string.
 */
export function readPayload(
  bytes: Uint8Array,
  start: number,
  end: number,
  to: ValueVisitor,
  longestStringBytes?: number,
): void {
  const input = new RdbInput(bytes, start, end - FOOTER_BYTES, longestStringBytes);
  const version = input.view.getUint16(end - FOOTER_BYTES, true);
  const code = input.uint8();
  const type = typeOf(code, version);
  const module = type === RDB_TYPE.module ? readModuleType(input) : null;
  if (module !== null && hasCodec(module.name)) {
    const codec = MODULE_CODECS[module.name];
    to.begin(module.name, false);
    codec.read(input, module.version, { maxBytes: longestStringBytes }).visitPages(to);
    return;
  }
  const unsupported =
    code === KEY_METADATA && !isValkey(version)
      ? 'a value with module metadata'
      : describeUnsupported(type, version);
  if (unsupported !== null) throw new UnsupportedValueError(unsupported);
  readValue(input, type, to);
}
