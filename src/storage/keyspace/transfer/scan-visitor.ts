/** The visitor interface through which a snapshot scan emits records and the parts of large values. */
import type { ByteRange } from '#base/byte-range.ts';
import type { DigestKeyState } from '#storage/keyspace/digest/content-digest.ts';
import type { ValueType } from '#storage/keyspace/record.ts';
import type { ElementVisitor } from '#storage/keyspace/types/element-visitor.ts';
import type { RecordReader } from './record-reader.ts';
import type { KeyedHead } from './record-visitor.ts';

/** A large value, which is emitted in parts. */
export interface LargeValue {
  /** The value's sequence number among the large values of this scan, from 0. */
  readonly number: number;
  readonly type: ValueType;
  /** The number of elements, or the byte length of a string, when the scan started. */
  readonly size: number;
  /** Digest state for the visitor, which may digest interleaved parts of several values. */
  readonly digestState: DigestKeyState;
}

/**
 * Receives each record once, as it was when the scan started. Arguments are valid until the method returns, and the
 * visitor must not change the keyspace.
 *
 * After `begin`, each part of the value follows exactly once, in any order. String chunks (content-digest.ts) and list
 * elements come with their index. Other records and parts of other values may be interleaved.
 */
export interface ScanVisitor extends Pick<ElementVisitor, 'keepsConsumerTimes'> {
  /** Receives a record with its complete value. */
  whole(record: RecordReader): void;
  /** Starts a record whose entire value needs at most `valueBytes` bytes. Returns the visitor for that value. */
  beginWhole(record: KeyedHead, valueBytes: number): ElementVisitor;
  begin(record: KeyedHead, value: LargeValue): void;
  /** Receives the string chunk view[start, end). */
  chunk(value: LargeValue, index: number, view: DataView, start: number, end: number): void;
  field(value: LargeValue, field: ByteRange, content: ByteRange): void;
  member(value: LargeValue, member: ByteRange): void;
  scored(value: LargeValue, score: number, member: ByteRange): void;
  element(value: LargeValue, index: number, element: ByteRange): void;
  /** A part of a stream (storage/data/stream/parts.ts). */
  part(value: LargeValue, part: ByteRange): void;
}
