/**
 * Reads the encodings of a hash with expiring fields as a sequence in which fields and values alternate. Each value is
 * prefixed with its expiry time, as the keyspace stores it: a float64 of milliseconds since the epoch, or 0 for never.
 */
import { latin1 } from '#base/bytes.ts';
import { ensure } from './damage.ts';
import { Listpack } from './encodings/listpack.ts';
import type { RdbInput } from './input.ts';
import { Piece } from './piece.ts';
import type { Row } from './row.ts';
import { RDB_TYPE } from './value-types.ts';

export const TIME_BYTES = 8;
const VALKEY_NEVER = -1n;
const INVALID_TIME = 'a hash field has an invalid expiry time';

export class ExpiringRow implements Row {
  readonly size: number;
  readonly #input: RdbInput;
  readonly #type: number;
  readonly #shiftMs: number;
  /** Null if the fields are stored individually. */
  readonly #listpack: Listpack | null = null;
  /** The time that the fields of {@link RDB_TYPE.hashTimed} store their offsets from. */
  readonly #earliestMs: bigint;
  readonly #value = new Piece();
  readonly #text = new Piece();
  #fieldsLeft = 0;
  #timeMs = 0;
  #isValueNext = false;

  /**
   * @param whole receives the enclosing string of a packed encoding.
   * @param shiftMs is added to every expiry time.
   */
  constructor(input: RdbInput, type: number, whole: Piece, shiftMs: number) {
    this.#input = input;
    this.#type = type;
    this.#shiftMs = shiftMs;
    const hasEarliest = type === RDB_TYPE.hashTimed || type === RDB_TYPE.hashListpackEx;
    this.#earliestMs = hasEarliest ? input.view.getBigUint64(input.skip(TIME_BYTES), true) : 0n;
    if (type === RDB_TYPE.hashListpackEx || type === RDB_TYPE.hashListpackExCandidate) {
      input.string(whole);
      this.#listpack = new Listpack(whole);
      const { size } = this.#listpack;
      this.size = size < 0 ? -1 : (size / 3) * 2;
    } else {
      this.#fieldsLeft = input.length();
      this.size = this.#fieldsLeft * 2;
    }
  }

  next(piece: Piece): boolean {
    if (this.#isValueNext) {
      const { bytes, start, end } = this.#value;
      piece.allocate(TIME_BYTES + end - start).set(bytes.subarray(start, end), TIME_BYTES);
      piece.view.setFloat64(0, this.#timeMs, true);
      this.#isValueNext = false;
      return true;
    }
    const listpack = this.#listpack;
    this.#isValueNext = listpack === null ? this.#unpacked(piece) : this.#packed(listpack, piece);
    return this.#isValueNext;
  }

  #packed(listpack: Listpack, field: Piece): boolean {
    if (!listpack.next(field)) return false;
    const text = this.#text;
    ensure(
      listpack.next(this.#value) && listpack.next(text),
      'a hash field lacks its value or expiry time',
    );
    const digits = latin1(text.bytes, text.start, Math.min(text.end, text.start + 20));
    ensure(/^\d{1,19}$/.test(digits), INVALID_TIME);
    this.#setTime(BigInt(digits));
    return true;
  }

  #unpacked(field: Piece): boolean {
    if (this.#fieldsLeft === 0) return false;
    this.#fieldsLeft--;
    const input = this.#input;
    const type = this.#type;
    if (type !== RDB_TYPE.hashValkey) {
      const stored = input.integer64();
      // An offset is stored plus 1, because 0 means no expiry.
      const isOffset = type === RDB_TYPE.hashTimed && stored !== 0n;
      this.#setTime(isOffset ? this.#earliestMs + stored - 1n : stored);
    }
    input.string(field);
    input.string(this.#value);
    if (type === RDB_TYPE.hashValkey) {
      const stored = input.view.getBigInt64(input.skip(TIME_BYTES), true);
      ensure(stored >= VALKEY_NEVER, INVALID_TIME);
      // In Valkey, 0 is a time in the past.
      this.#setTime(stored === VALKEY_NEVER ? 0n : stored || 1n);
    }
    return true;
  }

  /** Valkey accepts times up to 2^63 ms. Those that a float64 cannot hold exactly are 285,000 years away. */
  #setTime(timeMs: bigint): void {
    this.#timeMs =
      timeMs === 0n ? 0 : Math.min(Number(timeMs) + this.#shiftMs, Number.MAX_SAFE_INTEGER);
  }
}
