/**
 * Defines and encodes the messages (frames) that the primaries of two shards exchange during a slot migration. The
 * source sends the keys to the target in numbered pieces. Frames may be lost, duplicated, delayed or reordered, so each
 * request is retransmitted until it is answered.
 *
 * | From the source | Meaning |
 * |---|---|
 * | `offer` | Asks the target to accept the keys of these slots |
 * | `piece` | A piece of the keys |
 * | `digest` | Asks the target to compute its digest once this many pieces have arrived |
 * | `prepare` | All pieces were sent; the target must compare key count and digest |
 * | `decision` | The source has given up the slots, or has aborted the migration |
 * | `over` | Answers `ask` if the migration has ended and the source no longer has a record of it |
 *
 * | From the target | Meaning |
 * |---|---|
 * | `taken` | This many pieces are committed; 0 accepts an `offer` |
 * | `digesting` | Answers `digest`: in progress, with this many pieces |
 * | `digested` | Answers `digest`: complete for this many pieces |
 * | `refused` | The migration cannot continue, with the reason |
 * | `prepared` | Answers `prepare`: all keys have arrived, match and are committed |
 * | `ended` | Answers `decision`: the target has committed the outcome |
 * | `ask` | Requests the source's decision |
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { unreachable } from '#base/invariant.ts';
import { readSpan, type Span, writeSpan } from '#protocol/slots/entries.ts';

interface Named {
  /** The source shard. Together with `number`, it identifies the migration. */
  readonly from: string;
  readonly number: number;
}

export interface Offer extends Named, Span {
  readonly type: 'offer';
  readonly epoch: number;
  /** The source's function libraries if the target has no slots yet and so has never received any. Otherwise empty. */
  readonly libraries: Uint8Array;
  /** The source's stored scripts, under the same condition. */
  readonly scripts: Uint8Array;
  /** Selects the target's memory limit (import-memory.ts). */
  readonly isScaleIn: boolean;
  /** See {@link Prepare.indexBytes}. */
  readonly indexBytes: number;
}

export interface PieceFrame extends Named {
  readonly type: 'piece';
  readonly piece: number;
  readonly endsEffect: boolean;
  readonly bytes: Uint8Array;
}

export interface Prepare extends Named {
  readonly type: 'prepare';
  /** The number of pieces sent. */
  readonly pieces: number;
  readonly keys: number;
  readonly digest: string;
  readonly shardTimeMs: number;
  /** The source's catalog of search indexes. */
  readonly indexCatalog: Uint8Array;
  /** Identifies the source's change captures. */
  readonly captures: string;
  /** The memory that the keys take in search indexes. */
  readonly indexBytes: number;
}

export interface DecisionFrame extends Named {
  readonly type: 'decision';
  readonly released: boolean;
}

export interface Taken extends Named {
  readonly type: 'taken';
  readonly pieces: number;
  /** The target's format level. */
  readonly formatLevel: number;
}

export interface Digests extends Named {
  readonly type: 'digest' | 'digesting' | 'digested';
  readonly pieces: number;
}

export interface Refused extends Named {
  readonly type: 'refused';
  readonly reason: string;
}

export interface SignalFrame extends Named {
  readonly type: 'over' | 'prepared' | 'ended' | 'ask';
}

export type MigrationFrame =
  Offer | PieceFrame | Prepare | DecisionFrame | Taken | Digests | Refused | SignalFrame;

const TYPES = [
  'offer',
  'piece',
  'prepare',
  'decision',
  'over',
  'taken',
  'refused',
  'prepared',
  'ended',
  'ask',
  'digest',
  'digesting',
  'digested',
] as const;

const writer = new ByteWriter();

/** The bytes are valid until the next call. */
export function encodeFrame(frame: MigrationFrame): Uint8Array {
  const { type } = frame;
  writer.clear();
  writer.uint8(TYPES.indexOf(type));
  writer.string(frame.from);
  writer.uint53(frame.number);
  switch (type) {
    case 'offer':
      writeSpan(writer, frame);
      writer.uint53(frame.epoch);
      writer.block(frame.libraries);
      writer.block(frame.scripts);
      writer.uint8(frame.isScaleIn ? 1 : 0);
      writer.uint53(frame.indexBytes);
      break;
    case 'piece':
      writer.uint53(frame.piece);
      writer.uint8(frame.endsEffect ? 1 : 0);
      writer.raw(frame.bytes);
      break;
    case 'prepare':
      writer.uint53(frame.pieces);
      writer.uint53(frame.keys);
      writer.string(frame.digest);
      writer.float64(frame.shardTimeMs);
      writer.block(frame.indexCatalog);
      writer.string(frame.captures);
      writer.uint53(frame.indexBytes);
      break;
    case 'decision':
      writer.uint8(frame.released ? 1 : 0);
      break;
    case 'taken':
      writer.uint53(frame.pieces);
      writer.uint8(frame.formatLevel);
      break;
    case 'digest':
    case 'digesting':
    case 'digested':
      writer.uint53(frame.pieces);
      break;
    case 'refused':
      writer.string(frame.reason);
      break;
    case 'over':
    case 'prepared':
    case 'ended':
    case 'ask':
      break;
    default:
      unreachable(type);
  }
  return writer.written;
}

/** The inverse of {@link encodeFrame}; null for a type of a later version. Throws `TruncatedError`. */
export function decodeFrame(bytes: Uint8Array): MigrationFrame | null {
  const reader = new ByteReader(bytes);
  const type = TYPES.at(reader.uint8());
  if (type === undefined) return null;
  const name = { from: reader.string(), number: reader.uint53() };
  switch (type) {
    case 'offer': {
      const span = readSpan(reader);
      const epoch = reader.uint53();
      const libraries = reader.block();
      const scripts = reader.block();
      const isScaleIn = reader.uint8() === 1;
      const indexBytes = reader.uint53();
      return { type, ...name, ...span, epoch, libraries, scripts, isScaleIn, indexBytes };
    }
    case 'piece': {
      const piece = reader.uint53();
      const endsEffect = reader.uint8() === 1;
      return { type, ...name, piece, endsEffect, bytes: bytes.subarray(reader.at) };
    }
    case 'prepare':
      return {
        type,
        ...name,
        pieces: reader.uint53(),
        keys: reader.uint53(),
        digest: reader.string(),
        shardTimeMs: reader.float64(),
        indexCatalog: reader.block(),
        captures: reader.string(),
        indexBytes: reader.uint53(),
      };
    case 'decision':
      return { type, ...name, released: reader.uint8() === 1 };
    case 'taken':
      return { type, ...name, pieces: reader.uint53(), formatLevel: reader.uint8() };
    case 'digest':
    case 'digesting':
    case 'digested':
      return { type, ...name, pieces: reader.uint53() };
    case 'refused':
      return { type, ...name, reason: reader.string() };
    case 'over':
    case 'prepared':
    case 'ended':
    case 'ask':
      return { type, ...name };
    default:
      return unreachable(type);
  }
}
