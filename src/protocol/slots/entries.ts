/**
 * Defines and encodes the log entries of a slot migration. A migration is identified by its source shard and a number
 * that increases with each migration from that shard.
 *
 * The source logs {@link Start} and then its decision: `release` gives up the slots and `abort` keeps them. If both are
 * logged, the first is final. It logs `forget` once the target has acknowledged the decision.
 *
 * The target logs {@link Import}, the keys in pieces (a separate entry kind), and `prepared` once it has all keys. It
 * ends with `own`, which takes over the slots, or `drop`, which discards the imported keys.
 *
 * Two more entries are not part of a single migration. {@link Retire} stops a shard without slots from accepting any
 * again, and {@link Remainder} sets the slots after a recovery from quorum loss.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { invariant, unreachable } from '#base/invariant.ts';
import { type AssignedRange, decodeSlots, encodeSlots } from '#protocol/slots/descriptor.ts';

/** Slots [first, last]. */
export interface Span {
  readonly first: number;
  readonly last: number;
}

/** Starts an undecided migration of the slots to another shard. It has no effect unless the shard owns all of them. */
export interface Start extends Span {
  readonly op: 'start';
  readonly number: number;
  readonly to: string;
}

/**
 * `release` gives up the slots and `abort` keeps them; the first of the two is final. `forget` records that the target
 * has acknowledged the decision.
 */
export interface Decision {
  readonly op: 'release' | 'abort' | 'forget';
  readonly number: number;
}

/** Starts importing these slots from another shard. It has no effect if this shard owns any of them or is retired. */
export interface Import extends Span {
  readonly op: 'import';
  readonly from: string;
  readonly number: number;
  /** The highest epoch at which the source owns any of the slots. */
  readonly epoch: number;
}

/** Records that all keys have arrived. From now on, only the source decides the outcome. */
export interface Prepared {
  readonly op: 'prepared';
  readonly from: string;
  readonly number: number;
  /** The source's shard time. Keys that have expired on the source must not reappear on the target. */
  readonly shardTimeMs: number;
}

/** Ends an import: the shard takes ownership of the slots (`own`) or discards their keys (`drop`). */
export interface Outcome {
  readonly op: 'own' | 'drop';
  readonly from: string;
  readonly number: number;
}

/** The shard owns no slots, and never will again. */
export interface Retire {
  readonly op: 'retire';
}

/**
 * Sets the shard's slots after a forced recovery with one surviving member (`#base/generation.ts`). The slots are
 * derived from the other shards' ownership and override this log. It uses a separate entry kind.
 */
export interface Remainder {
  readonly op: 'remainder';
  readonly slots: readonly AssignedRange[];
  /** The number of the next migration. Lower numbers that this log does not know count as finished. */
  readonly number: number;
}

export type MigrationEntry = Start | Decision | Import | Prepared | Outcome | Retire | Remainder;

/** A part of the stream of effects that creates the keys of an import. */
export interface Piece {
  readonly from: string;
  readonly number: number;
  /** Numbered from 1. */
  readonly piece: number;
  /** True if the piece ends at an effect boundary. Otherwise the next piece continues the effect. */
  readonly endsEffect: boolean;
  readonly bytes: Uint8Array;
}

/** The indexes are stored on disk and must never change. */
const OPS = [
  'start',
  'release',
  'abort',
  'forget',
  'import',
  'prepared',
  'own',
  'drop',
  'retire',
  'remainder',
] as const;

export function encodeMigrationEntry(entry: MigrationEntry): Uint8Array {
  const writer = new ByteWriter(64);
  const { op } = entry;
  writer.uint8(OPS.indexOf(op));
  switch (op) {
    case 'start':
      writer.uint53(entry.number);
      writeSpan(writer, entry);
      writer.string(entry.to);
      break;
    case 'release':
    case 'abort':
    case 'forget':
      writer.uint53(entry.number);
      break;
    case 'import':
      writeName(writer, entry);
      writeSpan(writer, entry);
      writer.uint53(entry.epoch);
      break;
    case 'prepared':
      writeName(writer, entry);
      writer.float64(entry.shardTimeMs);
      break;
    case 'own':
    case 'drop':
      writeName(writer, entry);
      break;
    case 'retire':
      break;
    case 'remainder':
      writer.uint53(entry.number);
      encodeSlots(entry.slots, writer);
      break;
    default:
      unreachable(op);
  }
  return writer.copy();
}

/** The inverse of {@link encodeMigrationEntry}; the payload comes from a checksummed log. */
export function decodeMigrationEntry(payload: Uint8Array): MigrationEntry {
  const reader = new ByteReader(payload);
  const op = OPS.at(reader.uint8());
  invariant(op !== undefined, 'a migration entry has a known operation');
  switch (op) {
    case 'start':
      return { op, number: reader.uint53(), ...readSpan(reader), to: reader.string() };
    case 'release':
    case 'abort':
    case 'forget':
      return { op, number: reader.uint53() };
    case 'import':
      return { op, ...readName(reader), ...readSpan(reader), epoch: reader.uint53() };
    case 'prepared':
      return { op, ...readName(reader), shardTimeMs: reader.float64() };
    case 'own':
    case 'drop':
      return { op, ...readName(reader) };
    case 'retire':
      return { op };
    case 'remainder':
      return { op, number: reader.uint53(), slots: decodeSlots(reader) };
    default:
      return unreachable(op);
  }
}

const pieceWriter = new ByteWriter();

/** Encodes a piece as an entry. The bytes are valid until the next call. */
export function encodePiece({ from, number, piece, endsEffect, bytes }: Piece): Uint8Array {
  pieceWriter.clear();
  writeName(pieceWriter, { from, number });
  pieceWriter.uint53(piece);
  pieceWriter.uint8(endsEffect ? 1 : 0);
  pieceWriter.raw(bytes);
  return pieceWriter.written;
}

/** The inverse of {@link encodePiece}; its bytes are a view. */
export function decodePiece(payload: Uint8Array): Piece {
  const reader = new ByteReader(payload);
  const name = readName(reader);
  const piece = reader.uint53();
  const endsEffect = reader.uint8() === 1;
  return { ...name, piece, endsEffect, bytes: payload.subarray(reader.at) };
}

export function writeSpan(writer: ByteWriter, { first, last }: Span): void {
  writer.uint16(first);
  writer.uint16(last);
}

export function readSpan(reader: ByteReader): Span {
  return { first: reader.uint16(), last: reader.uint16() };
}

interface Name {
  readonly from: string;
  readonly number: number;
}

function writeName(writer: ByteWriter, { from, number }: Name): void {
  writer.string(from);
  writer.uint53(number);
}

function readName(reader: ByteReader): Name {
  return { from: reader.string(), number: reader.uint53() };
}
