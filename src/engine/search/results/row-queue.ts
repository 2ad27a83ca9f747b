/** Holds the unread rows of a cursor in encoded form, outside the JavaScript heap. */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { decodeCell, encodeCell } from './part.ts';
import type { ReplyRow } from './replies.ts';
import { type Cell, sizeOf } from './values.ts';

export class RowQueue {
  length = 0;
  readonly #writer = new ByteWriter();
  #at = 0;

  /** Rows that were read still count. */
  get bytes(): number {
    return this.#writer.length;
  }

  /** Returns the size of the encoded row. */
  push(fields: readonly Cell[]): number {
    const before = this.bytes;
    encodeCell(this.#writer, fields);
    this.length++;
    return this.bytes - before;
  }

  /** Removes up to `count` rows, but no further ones once they take `maxBytes` on the heap. */
  take(count: number, maxBytes: number): ReplyRow[] {
    const reader = new ByteReader(this.#writer.written, this.#at);
    const rows: ReplyRow[] = [];
    for (let bytes = 0; rows.length < count && this.length > 0 && bytes < maxBytes; this.length--) {
      const fields = decodeCell(reader) as readonly Cell[];
      bytes += sizeOf(fields);
      rows.push({ fields });
    }
    this.#at = reader.at;
    return rows;
  }
}
