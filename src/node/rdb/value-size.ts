/**
 * How many elements a value has whose beginning does not say so: who writes it elsewhere may have to know before. Of
 * the nodes of a list only the beginning is unpacked for that.
 */
import { ensure } from './damage.ts';
import type { RdbInput } from './input.ts';
import { Listpack } from './encodings/listpack.ts';
import { PLAIN_NODE } from './lists.ts';
import { Piece } from './piece.ts';
import { RDB_TYPE } from './value-types.ts';
import { Ziplist } from './encodings/ziplist.ts';

/** The count of a node that has as many elements or more. */
const UNCOUNTED = 0xffff;
const HEADER_BYTES = 10;
const ID_BYTES = 16;

export class ValueSizes {
  /** Nodes of the last list. */
  nodes = 0;
  /** Bytes of its first node; none when that is one large element. */
  firstNodeBytes = 0;
  readonly #input: RdbInput;
  readonly #header = new Uint8Array(HEADER_BYTES);
  readonly #headerView = new DataView(this.#header.buffer);
  readonly #piece = new Piece();

  constructor(input: RdbInput) {
    this.#input = input;
  }

  /** Elements of the list that follows as a chain of nodes. It is passed. */
  ofChain(type: number): number {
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

  /** Parts (node/data/stream/parts.ts) of the stream that follows. It is passed. */
  ofStream(type: number): number {
    const input = this.#input;
    const isOld = type === RDB_TYPE.stream;
    for (let nodes = input.length(); nodes > 0; nodes--) {
      input.skipString();
      input.skipString();
    }
    // what it knows of itself, and its entries
    let parts = 1 + input.length();
    this.#skipIntegers(isOld ? 2 : 7);
    for (let groups = input.length(); groups > 0; groups--) {
      parts++;
      input.skipString();
      this.#skipIntegers(isOld ? 2 : 3);
      for (let pending = input.length(); pending > 0; pending--) {
        parts++;
        input.skip(ID_BYTES + 8);
        input.length();
      }
      for (let consumers = input.length(); consumers > 0; consumers--) {
        parts++;
        input.skipString();
        input.skip(type === RDB_TYPE.stream3 ? 16 : 8);
        input.skip(input.length() * ID_BYTES);
      }
    }
    return parts;
  }

  #skipIntegers(count: number): void {
    for (let left = count; left > 0; left--) this.#input.integer64();
  }

  #inNode(isListpack: boolean): number {
    const input = this.#input;
    const { at } = input;
    this.#header.fill(0);
    const bytes = input.startOfString(this.#header);
    if (this.firstNodeBytes === 0) this.firstNodeBytes = bytes;
    const count = this.#headerView.getUint16(isListpack ? 4 : 8, true);
    ensure(bytes > 0, 'a node is a row');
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
