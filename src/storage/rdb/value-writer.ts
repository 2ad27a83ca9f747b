/**
 * Writes a DUMP payload, in encodings that Redis reads since 4.0 (streams since 7.0). The keyspace supplies
 * either a complete string, or a collection's size and then each element.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { ByteWriter } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { hasCodec, MODULE_CODECS, type ModuleName, type ModuleWriter } from './modules/codecs.ts';
import { writeLength } from './lengths.ts';
import { endPayload } from './payload.ts';
import { isPortablePart } from './encodings/portability.ts';
import type { SeenTimes } from './streams/groups-writer.ts';
import { StreamWriter } from './streams/writer.ts';
import { RDB_TYPE, STREAM_TYPES, WRITTEN_RDB_TYPES } from './value-types.ts';

/** Redis and Valkey reject a payload of this version instead of crashing on it (encodings/portability.ts). Holdfast accepts it. */
const UNPORTABLE_VERSION = 79;

export class ValueWriter {
  /** True if the output would exceed the size limit. The caller must then discard it. */
  overflowed = false;
  readonly #out: ByteWriter;
  readonly #maxBytes: number;
  readonly #stream: StreamWriter | null;
  readonly #module: ModuleWriter | null;
  #isPortable = true;

  constructor(
    out: ByteWriter,
    maxBytes: number,
    form: keyof typeof WRITTEN_RDB_TYPES | ModuleName,
  ) {
    const type = hasCodec(form) ? RDB_TYPE.module : WRITTEN_RDB_TYPES[form];
    out.uint8(type);
    this.#stream = STREAM_TYPES.has(type) ? new StreamWriter() : null;
    this.#module = hasCodec(form) ? MODULE_CODECS[form].createWriter(maxBytes) : null;
    this.#out = out;
    this.#maxBytes = maxBytes;
  }

  addString(value: ByteRange): void {
    this.#string(value);
  }

  addSize(size: number): void {
    if (this.#stream === null && this.#module === null) writeLength(this.#out, size);
  }

  addField(field: ByteRange, value: ByteRange): void {
    if (this.#module !== null) {
      this.#module.add(field, value.bytes.subarray(value.start, value.end));
      return;
    }
    this.#string(field);
    this.#string(value);
  }

  addMember(member: ByteRange): void {
    this.#string(member);
  }

  addScored(score: number, member: ByteRange): void {
    this.#string(member);
    this.#out.float64(score);
  }

  addElement(_index: number, element: ByteRange): void {
    this.#string(element);
  }

  addPart(part: ByteRange): void {
    const stream = this.#stream;
    invariant(stream !== null, 'only a stream has parts');
    if (Math.max(stream.length + part.length, stream.heapBytes) > this.#maxBytes)
      this.overflowed = true;
    this.#isPortable &&= isPortablePart(part);
    if (!this.overflowed) stream.add(part);
  }

  /** Finishes the payload after its last element. */
  end(seenAtMs?: SeenTimes): void {
    if (this.#module !== null) {
      this.#module.finish(this.#out);
      this.overflowed = this.#module.overflowed === true || this.#out.length > this.#maxBytes;
    }
    if (this.overflowed) return;
    if (this.#stream !== null) {
      this.#stream.finish(this.#out, seenAtMs);
      this.overflowed = this.#out.length > this.#maxBytes;
    }
    endPayload(this.#out, this.#isPortable ? undefined : UNPORTABLE_VERSION);
  }

  #string({ view, start, end }: ByteRange): void {
    if (this.overflowed || this.#out.length + end - start > this.#maxBytes) {
      this.overflowed = true;
      return;
    }
    writeLength(this.#out, end - start);
    this.#out.view(view, start, end);
  }
}
