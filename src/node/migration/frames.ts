/**
 * What the primaries of two shards say to each other about a move. Frames may be lost, come twice, late, or in another
 * order; each is said again until it is answered.
 *
 * | from the source | |
 * |---|---|
 * | `offer` | these slots are to move: may their keys come? |
 * | `piece` | a piece of the keys |
 * | `digest` | digest the keys when so many pieces are there: they will be compared |
 * | `prepare` | that were all: is the same there as here? |
 * | `verdict` | they have moved, or stay |
 * | `over` | the answer to `ask` when the move was forgotten |
 *
 * | from the target | |
 * |---|---|
 * | `taken` | so many pieces are committed; with 0 the answer to `offer` |
 * | `digesting`, `digested` | the answers to `digest`: not yet, with so many pieces here; done, of so many |
 * | `refused` | the move cannot go on, and why |
 * | `prepared` | all keys are here and committed |
 * | `ended` | the verdict is committed |
 * | `ask` | what became of the move? |
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { unreachable } from '#base/invariant.ts';
import { readSpan, type Span, writeSpan } from './entries.ts';

interface Named {
  /** The shard that gives the slots away, and the number that it gave the move. */
  readonly from: string;
  readonly number: number;
}

export interface Offer extends Named, Span {
  readonly type: 'offer';
  readonly epoch: number;
  /** Functions of the source, for a shard that has no slots yet, and so was never given any; else empty. */
  readonly libraries: Uint8Array;
}

export interface PieceFrame extends Named {
  readonly type: 'piece';
  readonly piece: number;
  readonly isWhole: boolean;
  readonly bytes: Uint8Array;
}

export interface Prepare extends Named {
  readonly type: 'prepare';
  /** So many were sent. */
  readonly pieces: number;
  readonly keys: number;
  readonly digest: string;
  readonly shardTimeMs: number;
}

export interface VerdictFrame extends Named {
  readonly type: 'verdict';
  readonly released: boolean;
}

export interface Taken extends Named {
  readonly type: 'taken';
  readonly pieces: number;
}

export interface Digests extends Named {
  readonly type: 'digest' | 'digesting' | 'digested';
  readonly pieces: number;
}

export interface Refused extends Named {
  readonly type: 'refused';
  readonly reason: string;
}

export interface Word extends Named {
  readonly type: 'over' | 'prepared' | 'ended' | 'ask';
}

export type MoveFrame =
  | Offer
  | PieceFrame
  | Prepare
  | VerdictFrame
  | Taken
  | Digests
  | Refused
  | Word;

const TYPES = [
  'offer',
  'piece',
  'prepare',
  'verdict',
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
export function encodeFrame(frame: MoveFrame): Uint8Array {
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
      break;
    case 'piece':
      writer.uint53(frame.piece);
      writer.uint8(frame.isWhole ? 1 : 0);
      writer.raw(frame.bytes);
      break;
    case 'prepare':
      writer.uint53(frame.pieces);
      writer.uint53(frame.keys);
      writer.string(frame.digest);
      writer.float64(frame.shardTimeMs);
      break;
    case 'verdict':
      writer.uint8(frame.released ? 1 : 0);
      break;
    case 'taken':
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
export function decodeFrame(bytes: Uint8Array): MoveFrame | null {
  const reader = new ByteReader(bytes);
  const type = TYPES.at(reader.uint8());
  if (type === undefined) return null;
  const name = { from: reader.string(), number: reader.uint53() };
  switch (type) {
    case 'offer': {
      const span = readSpan(reader);
      const epoch = reader.uint53();
      return { type, ...name, ...span, epoch, libraries: reader.block() };
    }
    case 'piece': {
      const piece = reader.uint53();
      const isWhole = reader.uint8() === 1;
      return { type, ...name, piece, isWhole, bytes: bytes.subarray(reader.at) };
    }
    case 'prepare':
      return {
        type,
        ...name,
        pieces: reader.uint53(),
        keys: reader.uint53(),
        digest: reader.string(),
        shardTimeMs: reader.float64(),
      };
    case 'verdict':
      return { type, ...name, released: reader.uint8() === 1 };
    case 'taken':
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
