/**
 * Writes the DUMP payload of a hash whose fields can expire. Redis and Valkey cannot read each other's encoding of such
 * a hash, so the caller chooses one. If no field has an expiry time, the payload is an ordinary hash that both read.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { ByteWriter } from '#base/bytes.ts';
import { FIRST_VALKEY_VERSION } from './dialect.ts';
import { ExpiringFields } from './expiring-fields.ts';
import { endPayload } from './payload.ts';
import { RDB_TYPE, VALKEY_TYPE_OFFSET } from './value-types.ts';
import { ValueWriter } from './value-writer.ts';

/** The RDB version of Redis 7.4. */
const REDIS_VERSION = 12;

export class ExpiringHashWriter extends ValueWriter {
  readonly #out: ByteWriter;
  readonly #maxBytes: number;
  readonly #engine: 'redis' | 'valkey';
  readonly #nowMs: number;
  readonly #fields = new ExpiringFields();

  constructor(out: ByteWriter, maxBytes: number, engine: 'redis' | 'valkey', nowMs: number) {
    super(out, maxBytes, 'hash');
    this.#out = out;
    this.#maxBytes = maxBytes;
    this.#engine = engine;
    this.#nowMs = nowMs;
  }

  override addField(field: ByteRange, value: ByteRange): void {
    if (this.#fields.length + field.length + value.length > this.#maxBytes) this.overflowed = true;
    if (!this.overflowed) this.#fields.add(field, value, this.#nowMs);
  }

  /** Replaces the output with the payload, or with nothing if all fields have expired. */
  override end(): void {
    const out = this.#out;
    const fields = this.#fields;
    out.clear();
    if (this.overflowed || fields.isEmpty) return;
    if (!fields.anyExpires) {
      out.uint8(RDB_TYPE.hash);
      fields.writeWithoutTimes(out, this.#nowMs);
      endPayload(out);
    } else if (this.#engine === 'valkey') {
      out.uint8(RDB_TYPE.hashValkey - VALKEY_TYPE_OFFSET);
      fields.writeForValkey(out);
      endPayload(out, FIRST_VALKEY_VERSION);
    } else {
      out.uint8(RDB_TYPE.hashTimed);
      fields.writeForRedis(out);
      endPayload(out, REDIS_VERSION);
    }
    this.overflowed = out.length > this.#maxBytes;
  }
}
