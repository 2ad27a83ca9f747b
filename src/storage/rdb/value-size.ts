/**
 * Counts the elements of quicklists and streams, whose RDB encodings do not start with a count. A caller that converts
 * the value may need the count in advance. Normally only the header of each list node is decompressed.
 */
import { isReleasedOwner } from '#storage/data/stream/delivery.ts';
import { ensure } from './damage.ts';
import { Listpack } from './encodings/listpack.ts';
import { Ziplist } from './encodings/ziplist.ts';
import type { RdbInput } from './input.ts';
import { PLAIN_NODE } from './lists.ts';
import { Piece } from './piece.ts';
import { consumerTimeBytes, skipProducers } from './streams/reader.ts';
import { RDB_TYPE } from './value-types.ts';

/** The count in the header of a node that has at least this many elements. */
const UNCOUNTED = 0xffff;
const HEADER_BYTES = 10;
const ID_BYTES = 16;

export class ValueSizes {
  /** The number of nodes in the last list counted. */
  nodes = 0;
  /** The size of that list's first packed node, or 0 if it has none. */
  firstNodeBytes = 0;
  readonly #input: RdbInput;
  readonly #header = new Uint8Array(HEADER_BYTES);
  readonly #headerView = new DataView(this.#header.buffer);
  readonly #piece = new Piece();

  constructor(input: RdbInput) {
    this.#input = input;
  }

  /** Skips the quicklist at the input position and returns its number of elements. */
  countQuicklist(type: number): number {
    const input = this.#input;
    const hasKinds = type === RDB_TYPE.listQuicklist2;
    const nodes = input.length();
    let elements = 0;
    this.nodes = nodes;
    this.firstNodeBytes = 0;
    for (let left = nodes; left > 0; left--) {
      if (hasKinds && input.length() === PLAIN_NODE) {
        input.skipString();
        elements++;
      } else {
        elements += this.#inNode(hasKinds);
      }
    }
    return elements;
  }

  /** Skips the stream at the input position and returns its number of stream parts (storage/data/stream/parts.ts). */
  countStreamParts(type: number): number {
    const input = this.#input;
    const isOld = type === RDB_TYPE.stream;
    for (let nodes = input.length(); nodes > 0; nodes--) {
      input.skipString();
      input.skipString();
    }
    // One part for the metadata and one for each entry.
    let parts = 1 + input.length();
    input.skipIntegers(isOld ? 2 : 7);
    for (let groups = input.length(); groups > 0; groups--) {
      parts++;
      input.skipString();
      input.skipIntegers(isOld ? 2 : 3);
      for (let pending = input.length(); pending > 0; pending--) {
        parts++;
        input.skip(ID_BYTES + 8);
        input.length();
      }
      let hasReleasedOwner = false;
      for (let consumers = input.length(); consumers > 0; consumers--) {
        parts++;
        input.string(this.#piece);
        hasReleasedOwner ||= isReleasedOwner(this.#piece);
        input.skip(consumerTimeBytes(type));
        input.skip(input.length() * ID_BYTES);
      }
      const released = type >= RDB_TYPE.stream5 ? input.length() : 0;
      input.skip(released * ID_BYTES);
      // The reader adds the consumer that owns the released entries.
      if (released > 0 && !hasReleasedOwner) parts++;
    }
    skipProducers(input, type);
    return parts;
  }

  #inNode(isListpack: boolean): number {
    const input = this.#input;
    const { at } = input;
    this.#header.fill(0);
    const bytes = input.startOfString(this.#header);
    if (this.firstNodeBytes === 0) this.firstNodeBytes = bytes;
    const count = this.#headerView.getUint16(isListpack ? 4 : 8, true);
    ensure(bytes > 0, 'a quicklist node has no header');
    if (count !== UNCOUNTED) return count;
    input.at = at;
    const whole = new Piece();
    input.string(whole);
    const row = isListpack ? new Listpack(whole) : new Ziplist(whole);
    let elements = 0;
    while (row.next(this.#piece)) elements++;
    return elements;
  }
}
