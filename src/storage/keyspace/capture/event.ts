/**
 * Encodes events as the content of stream entries (`#storage/data/stream/entries.ts`). Every event has the same first
 * fields, so that a stream node stores their names once, and ends with the one-byte value of `last`.
 */
import { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { LebReader } from '#base/leb.ts';
import { TYPE_NAMES } from '#storage/keyspace/record.ts';
import type { Change } from './changes.ts';

const BASE_FIELDS = 8;
const ZERO = 0x30;
const ONE = 0x31;
const BILLION = 1e9;

const reader = new LebReader();

/** Appends an event. `maxValueBytes` is -1 if it has no value. */
export function writeChange(
  out: ByteWriter,
  change: Change,
  texts: Uint8Array,
  maxValueBytes: number,
  timeMs: number,
): void {
  const { form, keyStart, keyEnd, valueEnd, isRemoval } = change;
  const view = viewOf(texts);
  const isTooLarge = form === 'size' || valueEnd - keyEnd > maxValueBytes;
  const isOmitted = maxValueBytes >= 0 && (isTooLarge || form === 'type' || form === 'emptied');
  const hasValue = maxValueBytes >= 0 && !isOmitted;
  const hasOld = hasValue && isRemoval;
  const isEncoded = hasValue && form === 'base64';
  out.uint8(BASE_FIELDS + (hasOld ? 1 : 0) + (isOmitted || isEncoded ? 1 : 0));
  writeField(out, 'op', change.op);
  writeText(out, 'key');
  out.shortBlock(view, keyStart, keyEnd);
  writeNumber(out, 'db', change.database);
  writeField(out, 'type', TYPE_NAMES[change.type]);
  writeNumber(out, 'time', timeMs);
  writeNumber(out, 'expiresAt', change.expiresAtMs);
  writeText(out, 'value');
  if (hasOld) {
    writeText(out, '');
    writeText(out, 'old');
  }
  out.shortBlock(view, keyEnd, hasValue ? valueEnd : keyEnd);
  if (isEncoded) writeField(out, 'encoding', form);
  if (isOmitted) writeField(out, 'omitted', isTooLarge ? 'size' : form);
  writeField(out, 'last', change.isLast ? '1' : '0');
}

/** Returns an event that concerns the whole stream. */
export function controlEvent(
  op: 'start' | 'gap' | 'synced',
  reason: string,
  timeMs: number,
): Uint8Array {
  const out = new ByteWriter();
  const time = String(Math.floor(timeMs));
  const fields = { op, key: '', db: '0', type: '', time, expiresAt: '0', value: '', reason };
  out.uint8(BASE_FIELDS + 1);
  for (const [name, value] of Object.entries({ ...fields, last: '1' }))
    writeField(out, name, value);
  return out.copy();
}

export function endsUnit(bytes: Uint8Array, end: number): boolean {
  return bytes[end - 1] === ONE;
}

/**
 * Returns true if bytes[start, end) are a well-formed entry. A client may have written an outbox before its capture.
 */
export function isEvent(bytes: Uint8Array, start: number, end: number): boolean {
  const fields = bytes[start];
  if (fields < BASE_FIELDS || fields > BASE_FIELDS + 2) return false;
  reader.bytes = bytes;
  reader.at = start + 1;
  for (let left = 2 * fields; left > 0; left--) {
    if (!(reader.at < end)) return false;
    reader.skip();
  }
  return reader.at === end;
}

function writeField(out: ByteWriter, name: string, value: string): void {
  writeText(out, name);
  writeText(out, value);
}

/** Writes a short ASCII text with its length. */
function writeText(out: ByteWriter, text: string): void {
  const { length } = text;
  out.reserve(1 + length);
  const { bytes } = out;
  let at = out.length;
  bytes[at++] = length;
  for (let i = 0; i < length; i++) bytes[at++] = text.charCodeAt(i);
  out.length = at;
}

/** Writes a field with a whole number that is not negative, without creating a string. */
function writeNumber(out: ByteWriter, name: string, value: number): void {
  if (value >= BILLION * BILLION) {
    writeField(out, name, BigInt(value).toString());
    return;
  }
  writeText(out, name);
  let low = (value % BILLION) | 0;
  const high = Math.round((value - low) / BILLION) | 0;
  let digits = high > 0 ? 10 : 1;
  for (let rest = high > 0 ? high : low; rest >= 10; rest = (rest / 10) | 0) digits++;
  out.reserve(1 + digits);
  const { bytes, length } = out;
  bytes[length] = digits;
  for (let place = 0; place < digits; place++) {
    if (place === 9) low = high;
    bytes[length + digits - place] = ZERO + (low % 10);
    low = (low / 10) | 0;
  }
  out.length = length + 1 + digits;
}
