/** Lists as Redis keeps them: a chain of nodes, each a small row of its own. */
import { ensure } from './damage.ts';
import type { RdbInput } from './input.ts';
import { Listpack } from './encodings/listpack.ts';
import { Piece } from './piece.ts';
import type { Row } from './row.ts';
import { Ziplist } from './encodings/ziplist.ts';

/** A node is one element, too large for a row, or a listpack. */
export const PLAIN_NODE = 1;
export const PACKED_NODE = 2;

abstract class Chain implements Row {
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

/** Before Redis 7.0. */
export class ZiplistChain extends Chain {
  protected override readNode(): Row {
    this.input.string(this.node);
    return new Ziplist(this.node);
  }
}

/** Since Redis 7.0. */
export class ListpackChain extends Chain {
  protected override readNode(): Row {
    const kind = this.input.length();
    ensure(kind === PLAIN_NODE || kind === PACKED_NODE, 'a node is of a kind that is known');
    this.input.string(this.node);
    return kind === PLAIN_NODE ? new Single(this.node) : new Listpack(this.node);
  }
}

/** A row of one string. */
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
