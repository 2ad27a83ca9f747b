/**
 * A large value that is copied in parts (slot-copy.ts), while it changes. How is the matter of its type: see the
 * classes in `types` that extend this.
 */
import type { ByteWriter } from '#base/bytes.ts';
import type { Table } from '#node/data/table.ts';
import type { EffectReader } from '#node/keyspace/effects/reader.ts';
import type { EffectWriter } from '#node/keyspace/effects/effects.ts';
import type { ElementRecorder } from '#node/keyspace/effects/element-recorder.ts';
import type { RecordReader } from './record-reader.ts';

/** Each effect repeats the key, so a packed value with many elements and a longer key is also copied in parts. */
export const LONG_KEY_BYTES = 256;

/** Where a value is read, and where its copy goes. */
export interface Copying {
  readonly store: { readonly table: Table; readonly reader: RecordReader };
  readonly key: Uint8Array;
  readonly out: ByteWriter;
  readonly recorder: EffectWriter;
  /** Adds what it is given to the copy. */
  readonly elements: ElementRecorder;
}

export abstract class PartCopy {
  protected readonly copying: Copying;

  constructor(copying: Copying) {
    this.copying = copying;
  }

  /**
   * Copies more of the value, which the store's reader is at, until `out` has so many bytes; true when all of it is
   * copied but the expiry of its key.
   */
  abstract step(mostLength: number): boolean;

  /**
   * Passes a change of the value on, as far as it concerns what was copied; false when that cannot be said. The value
   * is copied anew then.
   */
  abstract pass(effect: EffectReader): boolean;

  protected passWhole({ bytes, start, end }: EffectReader): void {
    this.copying.out.raw(bytes, start, end);
  }
}
