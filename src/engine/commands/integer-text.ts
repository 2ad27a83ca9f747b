/** Formats integers as the decimal strings that are stored in keys and hash fields. */
import type { ByteWriter } from '#base/bytes.ts';
import { fromLatin1 } from '#base/bytes.ts';
import { DOUBLE_BYTES, writeDouble } from '#protocol/resp/double.ts';
import type { Int64 } from '#protocol/resp/number.ts';

/** At or above this magnitude, {@link writeDouble} may use an exponent. */
const NO_EXPONENT_LIMIT = 2 ** 52;

/** Replaces the content of `scratch` with the decimal digits of `value`. */
export function putInteger(scratch: ByteWriter, value: Int64): void {
  scratch.clear();
  if (typeof value === 'number' && value > -NO_EXPONENT_LIMIT && value < NO_EXPONENT_LIMIT) {
    scratch.reserve(DOUBLE_BYTES);
    scratch.length = writeDouble(scratch.bytes, 0, value);
  } else {
    scratch.raw(fromLatin1(String(value)));
  }
}
