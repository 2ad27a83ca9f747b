/** Builds a stream from a snapshot or a RESTORE payload. */
import type { ByteRange } from '#base/byte-range.ts';
import { readPart } from '#storage/data/stream/parts.ts';
import { ValueBuilder } from '#storage/keyspace/types/value-builder.ts';

export class StreamBuilder extends ValueBuilder {
  override shrinkToFit(): void {
    this.store.values.stream.entries.shrinkToFit(this.root);
  }

  override addPart(part: ByteRange): boolean {
    const { stream } = this.store.values;
    stream.open(this.root);
    this.count(this.root);
    return readPart(stream, part);
  }
}
