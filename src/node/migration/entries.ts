/**
 * What the logs of two shards say of slots that move from one to the other. A move is named by the shard that gives the
 * slots away, and a number that rises with each of its moves.
 *
 * At the source: {@link Start}, then `release` or `abort`, whichever comes first, then `forget`. At the target:
 * {@link Import}, the keys in pieces (an entry kind of their own), `prepared`, then `own` or `drop`.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { invariant, unreachable } from '#base/invariant.ts';
import { decodeSlots, encodeSlots, type SlotRange } from '#node/cluster/descriptor.ts';

/** Slots [first, last]. */
export interface Span {
  readonly first: number;
  readonly last: number;
}

/** The slots may move to another shard: undecided from now on. Void when the shard does not own them all. */
export interface Start extends Span {
  readonly op: 'start';
  readonly number: number;
  readonly to: string;
}

/** They have moved (`release`), or stay (`abort`): the first decides. Or the target knows it (`forget`). */
export interface Verdict {
  readonly op: 'release' | 'abort' | 'forget';
  readonly number: number;
}

/** Keys of these slots will come from another shard. Void when this one owns any of them, or is retired. */
export interface Import extends Span {
  readonly op: 'import';
  readonly from: string;
  readonly number: number;
  /** The highest at which the source owns any of them. */
  readonly epoch: number;
}

/** All keys are here: what becomes of them the source alone decides. */
export interface Prepared {
  readonly op: 'prepared';
  readonly from: string;
  readonly number: number;
  /** The time of the source: what has expired there is not to come back. */
  readonly shardTimeMs: number;
}

/** The slots are this shard's (`own`), or their keys are thrown away (`drop`). */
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
 * The shard goes on with one member that was left (`#base/generation.ts`): what it owns by what the others have,
 * whatever this log says. Comes in an entry kind of its own.
 */
export interface Remainder {
  readonly op: 'remainder';
  readonly slots: readonly SlotRange[];
  /** Of the next move; those with lower numbers are over, as far as this log does not know them. */
  readonly number: number;
}

export type MoveEntry = Start | Verdict | Import | Prepared | Outcome | Retire | Remainder;

/** Keys of an import: effects that make them, a part of what the source sends. */
export interface Piece {
  readonly from: string;
  readonly number: number;
  /** From 1. */
  readonly piece: number;
  /** The effects end with this piece; else the next begins in the middle of one. */
  readonly isWhole: boolean;
  readonly bytes: Uint8Array;
}

/** The numbers are on disks for good. */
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

export function encodeMoveEntry(entry: MoveEntry): Uint8Array {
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

/** The inverse of {@link encodeMoveEntry}; the payload comes from a checksummed log. */
export function decodeMoveEntry(payload: Uint8Array): MoveEntry {
  const reader = new ByteReader(payload);
  const op = OPS.at(reader.uint8());
  invariant(op !== undefined, 'what a move entry says is known');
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

export function encodePiece({ from, number, piece, isWhole, bytes }: Piece): Uint8Array {
  const writer = new ByteWriter(bytes.length + 32);
  writeName(writer, { from, number });
  writer.uint53(piece);
  writer.uint8(isWhole ? 1 : 0);
  writer.raw(bytes);
  return writer.copy();
}

/** The inverse of {@link encodePiece}; its bytes are a view. */
export function decodePiece(payload: Uint8Array): Piece {
  const reader = new ByteReader(payload);
  const name = readName(reader);
  const piece = reader.uint53();
  const isWhole = reader.uint8() === 1;
  return { ...name, piece, isWhole, bytes: payload.subarray(reader.at) };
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
