/**
 * Finds values that no listpack can hold for all servers. For a string of one of three lengths, Redis up to 7.2 ends the
 * listpack entry with one more byte than Redis 8.8 and Valkey 9.1 do. By default a server does not validate a listpack
 * that it loads, so it can crash when it reads the other form.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { LebReader } from '#base/leb.ts';
import { ID_BYTES, PART } from '#storage/data/stream/parts.ts';
import {
  DamagedError,
  EndOfInputError,
  TooLargeError,
  UnsupportedValueError,
} from '#storage/rdb/damage.ts';
import { TIME_BYTES } from '#storage/rdb/expiring-row.ts';
import { readPayload } from '#storage/rdb/payload.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';

const AMBIGUOUS_LENGTHS: readonly number[] = [16_378, 2_097_146, 268_435_450];

const reader = new LebReader();

/** Returns false if the stream part is an entry with a field or value of such a length. */
export function isPortablePart({ bytes, start, end }: ByteRange): boolean {
  if (bytes[start] !== PART.entry || end - start < AMBIGUOUS_LENGTHS[0]) return true;
  reader.bytes = bytes;
  reader.at = start + 1 + ID_BYTES;
  for (let left = 2 * reader.read(); left > 0; left--) {
    const length = reader.read();
    if (AMBIGUOUS_LENGTHS.includes(length)) return false;
    reader.at += length;
  }
  return true;
}

/** Returns false if the payload of DUMP has an element of such a length. An unknown type counts as portable. */
export function isPortablePayload(bytes: Uint8Array): boolean {
  if (bytes[0] === RDB_TYPE.string || bytes[0] === RDB_TYPE.module) return true;
  let isPortable = true;
  let timeBytes = 0;
  const check = ({ length }: ByteRange, prefixBytes = 0): boolean => {
    isPortable &&= !AMBIGUOUS_LENGTHS.includes(length - prefixBytes);
    return true;
  };
  try {
    readPayload(bytes, 0, bytes.length, {
      begin(_type, fieldsExpire) {
        timeBytes = fieldsExpire ? TIME_BYTES : 0;
      },
      addString() {},
      addField: (field, value) => check(field) && check(value, timeBytes),
      addMember: (member) => check(member),
      addScored: (_score, member) => check(member),
      addElement: (element) => void check(element),
      addPart(part) {
        isPortable &&= isPortablePart(part);
        return true;
      },
    });
  } catch (error) {
    const kinds = [DamagedError, EndOfInputError, TooLargeError, UnsupportedValueError];
    if (!kinds.some((kind) => error instanceof kind)) throw error;
  }
  return isPortable;
}
