/** Encodes the partial result that a shard sends to the member that merges a query. */
import { ByteReader, ByteWriter, latin1, scratchLatin1 } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import { SearchError } from '#engine/search/errors.ts';
import { BYTES_PER_UNIT, StepBudget } from '#engine/search/limits.ts';
import type { Cell } from './values.ts';

/** Rows that may be computed or decoded only while they are read. */
export interface Rows<Row extends Cell = Cell> extends Iterable<Row> {
  readonly length: number;
}

export interface Part {
  /** The number of matches, of which `rows` may hold only the best. */
  readonly total: number;
  /** The shard's limit for the memory of a result, which the merge applies too. */
  readonly maxBytes: number;
  readonly rows: Rows;
}

const TAG = { null: 0, number: 1, string: 2, bytes: 3, list: 4 } as const;

export function* encodePart({ total, maxBytes, rows }: Part): Steps<Uint8Array> {
  const budget = new StepBudget();
  const writer = new ByteWriter();
  writer.float64(total);
  writer.float64(maxBytes);
  writer.leb128(rows.length);
  for (const row of rows) {
    const start = writer.length;
    encodeCell(writer, row);
    if (budget.spend(1 + (writer.length - start) / BYTES_PER_UNIT)) yield;
  }
  return writer.written;
}

/** The result refers to `bytes`, which must not change afterward. */
export function decodePart(bytes: Uint8Array): Part {
  const reader = new ByteReader(bytes);
  const [total, maxBytes, length] = [reader.float64(), reader.float64(), reader.leb128()];
  function* decodeRows(): Generator<Cell, void, void> {
    const rows = new ByteReader(bytes, reader.at);
    for (let left = length; left > 0; left--) yield decodeCell(rows);
  }
  return { total, maxBytes, rows: { length, [Symbol.iterator]: decodeRows } };
}

/** Returns the memory limit for merging these parts. */
export function mergeLimitOf(parts: readonly Part[]): number {
  return Math.max(0, ...parts.map(({ maxBytes }) => maxBytes));
}

function encodeList(writer: ByteWriter, cells: readonly Cell[]): void {
  writer.leb128(cells.length);
  for (const cell of cells) encodeCell(writer, cell);
}

export function encodeCell(writer: ByteWriter, cell: Cell): void {
  if (cell === null) {
    writer.uint8(TAG.null);
  } else if (typeof cell === 'number') {
    writer.uint8(TAG.number);
    writer.float64(cell);
  } else if (typeof cell === 'string') {
    writer.uint8(TAG.string);
    writer.block(scratchLatin1(cell), 0, cell.length);
  } else if (cell instanceof Uint8Array) {
    writer.uint8(TAG.bytes);
    writer.block(cell);
  } else {
    writer.uint8(TAG.list);
    encodeList(writer, cell);
  }
}

function decodeList(reader: ByteReader): Cell[] {
  const cells: Cell[] = [];
  for (let left = reader.leb128(); left > 0; left--) cells.push(decodeCell(reader));
  return cells;
}

export function decodeCell(reader: ByteReader): Cell {
  switch (reader.uint8()) {
    case TAG.null:
      return null;
    case TAG.number:
      return reader.float64();
    case TAG.string:
      return latin1(reader.block());
    case TAG.bytes:
      return reader.block();
    case TAG.list:
      return decodeList(reader);
    default:
      throw new SearchError('ERR a shard sent a search result in an unknown format');
  }
}
