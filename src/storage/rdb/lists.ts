/** Reads quicklists, the Redis encoding that stores a list as a chain of small packed nodes. */
import { ensure } from './damage.ts';
import { Listpack } from './encodings/listpack.ts';
import { Ziplist } from './encodings/ziplist.ts';
import type { RdbInput } from './input.ts';
import { Piece } from './piece.ts';
import type { Row } from './row.ts';

/** A node is either one element that is too large to pack, or a listpack. */
export const PLAIN_NODE = 1;
export const PACKED_NODE = 2;

abstract class Quicklist implements Row {
  readonly size = -1;
  protected readonly input: RdbInput;
  protected readonly node = new Piece();
  #left: number;
  #row: Row | null = null;

  constructor(input: RdbInput) {
    this.input = input;
    this.#left = input.length();
  }

  next(piece: Piece): boolean {
    while (this.#row === null || !this.#row.next(piece)) {
      if (this.#left === 0) return false;
      this.#left--;
      this.#row = this.readNode();
    }
    return true;
  }

  /** Reads the next node. */
  protected abstract readNode(): Row;
}

/** A quicklist of ziplists, written before Redis 7.0. */
export class ZiplistQuicklist extends Quicklist {
  protected override readNode(): Row {
    this.input.string(this.node);
    return new Ziplist(this.node);
  }
}

/** A quicklist of listpacks, written since Redis 7.0. */
export class ListpackQuicklist extends Quicklist {
  protected override readNode(): Row {
    const kind = this.input.length();
    ensure(kind === PLAIN_NODE || kind === PACKED_NODE, 'unknown quicklist node type');
    this.input.string(this.node);
    return kind === PLAIN_NODE ? new Single(this.node) : new Listpack(this.node);
  }
}

/** A sequence that has exactly one string. */
class Single implements Row {
  readonly size = 1;
  readonly #only: Piece;
  #isRead = false;

  constructor(only: Piece) {
    this.#only = only;
  }

  next(piece: Piece): boolean {
    if (this.#isRead) return false;
    this.#isRead = true;
    piece.set(this.#only.bytes, this.#only.view, this.#only.start, this.#only.end);
    return true;
  }
}
