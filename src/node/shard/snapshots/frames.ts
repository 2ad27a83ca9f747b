/**
 * Encodes the frames with which members transfer snapshot files. One member requests a chunk (piece), and the other
 * returns it or reports that it lacks the file. The protocol is stateless: the requester repeats lost requests.
 *
 *   request: [1][index u53][offset u53][max bytes u32]
 *   piece:   [2][index u53][offset u53][term u53][file size u53][bytes]
 *   absent:  [3][index u53]
 */
import { ByteReader, type ByteWriter } from '#base/bytes.ts';

const REQUEST = 1;
const PIECE = 2;
const ABSENT = 3;

export type SnapshotFrame =
  | {
      readonly type: 'request';
      readonly index: number;
      readonly offset: number;
      readonly maxBytes: number;
    }
  | {
      readonly type: 'piece';
      readonly index: number;
      readonly offset: number;
      readonly term: number;
      readonly sizeBytes: number;
      /** A view of the decoded frame, not a copy. */
      readonly bytes: Uint8Array;
    }
  | { readonly type: 'absent'; readonly index: number };

export function encodeSnapshotFrame(frame: SnapshotFrame, into: ByteWriter): void {
  switch (frame.type) {
    case 'request':
      into.uint8(REQUEST);
      into.uint53(frame.index);
      into.uint53(frame.offset);
      into.uint32(frame.maxBytes);
      return;
    case 'piece':
      into.uint8(PIECE);
      into.uint53(frame.index);
      into.uint53(frame.offset);
      into.uint53(frame.term);
      into.uint53(frame.sizeBytes);
      into.raw(frame.bytes);
      return;
    case 'absent':
      into.uint8(ABSENT);
      into.uint53(frame.index);
      return;
  }
}

/** Throws a `TruncatedError` or a `RangeError` if the bytes are not a valid frame. */
export function decodeSnapshotFrame(bytes: Uint8Array): SnapshotFrame {
  const reader = new ByteReader(bytes);
  const type = reader.uint8();
  const index = reader.uint53();
  if (type === ABSENT) return { type: 'absent', index };
  const offset = reader.uint53();
  if (type === REQUEST) return { type: 'request', index, offset, maxBytes: reader.uint32() };
  if (type !== PIECE) throw new RangeError(`unknown snapshot frame type ${type}`);
  const term = reader.uint53();
  const sizeBytes = reader.uint53();
  return { type: 'piece', index, offset, term, sizeBytes, bytes: bytes.subarray(reader.at) };
}
