/**
 * Reads the hashes of Redis 8.10 whose field names are stored apart from their values, in a template. A DUMP payload
 * includes its template. An RDB file lists its templates before the keys, and each hash has the ID of one.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, compareBytes, latin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { ensure } from '#storage/rdb/damage.ts';
import { Listpack } from './listpack.ts';
import { RdbInput } from '#storage/rdb/input.ts';
import { Piece } from '#storage/rdb/piece.ts';
import { type Row, Strings } from '#storage/rdb/row.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';

/** The limit on the memory for the templates of one file. */
export const MAX_TEMPLATE_BYTES = 64 * 1024 * 1024;
/** The memory that a template takes besides its field names. */
const ENTRY_BYTES = 64;
const MAX_ID_DIGITS = 15;

/** The ways in which a payload stores its field names. */
const PACKED_NAMES = 0;
const SEPARATE_NAMES = 1;

const WRONG_COUNT = 'a hash and its template have different numbers of fields';

/** Opens hashes with templates, and stores the templates of a file. */
export class HashTemplates {
  /** The field count and the names of each template, encoded as in the file. */
  readonly #stored = new ByteWriter();
  readonly #storedInput = new RdbInput(this.#stored.bytes, 0, 0);
  /** The offset in `#stored`, by template ID. */
  readonly #offsets = new Map<number, number>();
  readonly #packedNames = new Piece();
  readonly #scratch = [new Piece(), new Piece()] as const;

  /**
   * Stores the template at the input position. Returns false if the templates would exceed {@link MAX_TEMPLATE_BYTES}.
   * If it throws, it has stored nothing.
   */
  define(input: RdbInput): boolean {
    const stored = this.#stored;
    const id = input.length();
    ensure(!this.#offsets.has(id), 'duplicate hash template');
    const { at } = input;
    this.#checkNames(separateNames(input));
    const entryBytes = (this.#offsets.size + 1) * ENTRY_BYTES;
    if (stored.length + input.at - at + entryBytes > MAX_TEMPLATE_BYTES) return false;
    this.#offsets.set(id, stored.length);
    stored.raw(input.bytes, at, input.at);
    return true;
  }

  /**
   * Opens the hash of this RDB type at the input position, as a sequence in which fields and values alternate.
   * @param whole receives the enclosing string of packed values.
   */
  open(input: RdbInput, type: number, whole: Piece): Row {
    if (type === RDB_TYPE.hashTemplateArrayRef || type === RDB_TYPE.hashTemplateArray) {
      const isIncluded = type === RDB_TYPE.hashTemplateArray;
      const names = isIncluded ? this.#included(input) : this.#find(input.length());
      return new AlternatingRow(names.row, new Strings(input, names.count));
    }
    const included = type === RDB_TYPE.hashTemplateListpack ? this.#included(input) : null;
    input.string(whole);
    const values = new Listpack(whole);
    // The first entry is the ID, even if the template is included.
    const [id] = this.#scratch;
    ensure(values.next(id), WRONG_COUNT);
    return new AlternatingRow((included ?? this.#find(parseId(id))).row, values);
  }

  #find(id: number): Names {
    const at = this.#offsets.get(id);
    ensure(at !== undefined, 'unknown hash template');
    const input = this.#storedInput;
    const { bytes, length } = this.#stored;
    if (input.bytes !== bytes) input.view = viewOf(bytes);
    input.bytes = bytes;
    input.at = at;
    input.end = length;
    const row = separateNames(input);
    return { row, count: row.size };
  }

  /** Leaves the input at the values. */
  #included(input: RdbInput): Names {
    const format = input.length();
    if (format === SEPARATE_NAMES) {
      const row = separateNames(input.fork());
      return { row, count: this.#checkNames(separateNames(input)) };
    }
    ensure(format === PACKED_NAMES, 'unknown hash template encoding');
    const packed = this.#packedNames;
    input.string(packed);
    return { row: new Listpack(packed), count: this.#checkNames(new Listpack(packed)) };
  }

  /** Returns the number of names. Redis sorts them by length and then by content, so a duplicate breaks the order. */
  #checkNames(names: Row): number {
    const pieces = this.#scratch;
    let count = 0;
    for (; names.next(pieces[count % 2]); count++) {
      const isInOrder = count === 0 || precedes(pieces[1 - (count % 2)], pieces[count % 2]);
      ensure(isInOrder, 'a hash template has duplicate or unsorted fields');
    }
    ensure(count > 0, 'a hash template is empty');
    return count;
  }
}

interface Names {
  readonly row: Row;
  readonly count: number;
}

function separateNames(input: RdbInput): Row {
  return new Strings(input, input.length());
}

function precedes(a: ByteRange, b: ByteRange): boolean {
  if (a.length !== b.length) return a.length < b.length;
  return compareBytes(a.bytes, a.start, a.end, b.bytes, b.start, b.end) < 0;
}

/** Returns -1 for an invalid ID. */
function parseId({ bytes, start, end }: ByteRange): number {
  const digits = end - start > MAX_ID_DIGITS ? '' : latin1(bytes, start, end);
  return /^\d+$/.test(digits) ? Number(digits) : -1;
}

class AlternatingRow implements Row {
  /** The count is valid only once both sequences have ended together. */
  readonly size = -1;
  readonly #names: Row;
  readonly #values: Row;
  #isValueNext = false;

  constructor(names: Row, values: Row) {
    this.#names = names;
    this.#values = values;
  }

  next(piece: Piece): boolean {
    if (this.#isValueNext) {
      ensure(this.#values.next(piece), WRONG_COUNT);
      this.#isValueNext = false;
      return true;
    }
    this.#isValueNext = this.#names.next(piece);
    ensure(this.#isValueNext || !this.#values.next(piece), WRONG_COUNT);
    return this.#isValueNext;
  }
}
