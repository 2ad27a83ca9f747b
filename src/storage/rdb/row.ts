/** The common interface of the RDB collection encodings, each of which is read as a sequence of byte strings. */
import type { RdbInput } from './input.ts';
import type { Piece } from './piece.ts';

/** A sequence of byte strings that is read once, from the start. */
export interface Row {
  /** The number of strings, or -1 if it is unknown until all have been read. */
  readonly size: number;
  /** Reads the next string into `piece`. Returns false at the end of a valid sequence. Throws DamagedError. */
  next(piece: Piece): boolean;
}

/** A sequence of individually stored strings. */
export class Strings implements Row {
  readonly size: number;
  readonly #input: RdbInput;
  #left: number;

  constructor(input: RdbInput, count: number) {
    this.#input = input;
    this.size = count;
    this.#left = count;
  }

  next(piece: Piece): boolean {
    if (this.#left === 0) return false;
    this.#left--;
    this.#input.string(piece);
    return true;
  }
}

/** Reads a signed little-endian 24-bit integer. */
export function int24(view: DataView, at: number): number {
  return view.getUint16(at, true) | (view.getInt8(at + 2) << 16);
}
