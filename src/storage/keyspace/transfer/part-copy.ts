/**
 * Base class for copying a large value in parts during a slot migration (slot-copy.ts), while commands keep changing
 * it. Each type in `types` has its own subclass.
 */
import type { ByteWriter } from '#base/bytes.ts';
import type { Table } from '#storage/data/table.ts';
import type { EffectWriter } from '#storage/keyspace/effects/effects.ts';
import type { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import type { EffectReader } from '#storage/keyspace/effects/reader.ts';
import type { RecordReader } from './record-reader.ts';

/** Each effect repeats the key, so a packed value with many elements and a longer key is also copied in parts. */
export const LONG_KEY_BYTES = 256;

/** The source of a value and the destination of its copy. */
export interface Copying {
  readonly store: { readonly table: Table; readonly reader: RecordReader };
  readonly key: Uint8Array;
  readonly out: ByteWriter;
  readonly recorder: EffectWriter;
  /** Appends the elements that it receives to the copy. */
  readonly elements: ElementRecorder;
}

export abstract class PartCopy {
  protected readonly copying: Copying;

  constructor(copying: Copying) {
    this.copying = copying;
  }

  /**
   * Copies more of the value that the store's reader is at, until `out` has `maxLength` bytes. Returns true when
   * everything except the key's expiry is copied.
   */
  abstract step(maxLength: number): boolean;

  /**
   * Forwards the part of an effect that concerns elements that are already copied. Returns false if that part cannot be
   * determined; the copy of the value then restarts.
   */
  abstract forward(effect: EffectReader): boolean;

  protected forwardWhole({ op, bytes, operandsStart, end }: EffectReader): void {
    const { recorder, key, out } = this.copying;
    recorder.begin(op, key, 0, key.length);
    out.raw(bytes, operandsStart, end);
  }
}
