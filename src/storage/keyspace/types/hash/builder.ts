/** Builds a hash from a snapshot or a RESTORE payload. */
import type { ByteRange } from '#base/byte-range.ts';
import {
  ENCODING_LARGE,
  ENCODING_TIMED,
  FIELD_PREFIX_BYTES,
  FIELD_TIME_AT,
} from '#storage/keyspace/record.ts';
import { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';

export class HashBuilder extends ValueBuilder {
  /** The earliest expiry of the added fields; 0 for none. */
  #firstExpiryMs = 0;

  override open(root: number, encoding: number): void {
    super.open(root, encoding);
    this.#firstExpiryMs = 0;
  }

  override close(record: number): void {
    super.close(record);
    const { records } = this.store;
    if (!records.isTimed(record)) return;
    const first = earlier(records.timeOf(record, FIELD_TIME_AT), this.#firstExpiryMs);
    records.setTimeOf(record, FIELD_TIME_AT, first);
    this.store.scheduleFields(record, 0);
  }

  override addField(field: ByteRange, value: ByteRange): boolean {
    const { values, limits } = this.store;
    const { hash } = values;
    const prefixBytes = (this.encoding & ENCODING_TIMED) === 0 ? 0 : FIELD_PREFIX_BYTES;
    if (prefixBytes > 0) {
      if (value.length < prefixBytes) return false;
      this.#firstExpiryMs = earlier(this.#firstExpiryMs, value.view.getFloat64(value.start, true));
    }
    if (hash.seek(this.root, field.bytes, field.start, field.end)) return false;
    hash.put(field.bytes, field.start, field.end, value.bytes, value.start, value.end);
    this.count(hash.root);
    const longest = Math.max(field.length, value.length - prefixBytes);
    if (longest > limits.hashMaxListpackValue || this.added > limits.hashMaxListpackEntries) {
      this.encoding |= ENCODING_LARGE;
    }
    return true;
  }
}

/** The earlier of two expiry times, where 0 means never. */
function earlier(first: number, time: number): number {
  return time !== 0 && (first === 0 || time < first) ? time : first;
}
