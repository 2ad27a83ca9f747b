/**
 * Appends a relayed batch to its stream exactly once. The partition's `relayed` key is a table with the highest outbox
 * ID that has arrived from each slot, and changes in the same unit as the stream.
 */
import { ByteReader } from '#base/bytes.ts';
import { isEvent } from './event.ts';
import {
  ELEMENT_HEADER_BYTES,
  FILTER_AT,
  ID_AT,
  KIND_EVENT,
  KIND_OUTBOX_FULL,
} from './outboxes.ts';
import type { KeyspaceParts } from './parts.ts';
import type { CaptureStream } from './stream.ts';

const ID_BYTES = 8;

/** Returns true if the batch had a new gap marker. */
export function appendBatch(
  parts: KeyspaceParts,
  stream: CaptureStream,
  partitions: number,
  bytes: Uint8Array,
): boolean {
  const { store, strings } = parts;
  const key = stream.keys.relayed;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const offsetOf = (slot: number): number => Math.floor(slot / partitions) * ID_BYTES;
  const record = key.locate(store);
  if (record !== 0) store.reader.read(record, store.index.heap);
  // Appending moves no other record, so the table stays valid until it is changed.
  const { view: table, start: tableAt, length } = store.reader.value;
  const tableBytes = record === 0 ? 0 : length;
  /** By slot: the position of its highest new ID in the batch. */
  const newest = new Map<number, number>();
  let hasGap = false;
  for (const reader = new ByteReader(bytes); reader.left > 0;) {
    const slot = reader.uint16();
    const start = reader.skipShortBlock();
    const offset = offsetOf(slot);
    const arrivedId = offset + ID_BYTES > tableBytes ? 0 : table.getFloat64(tableAt + offset, true);
    if (view.getFloat64(start + ID_AT, true) <= arrivedId) continue;
    newest.set(slot, start + ID_AT);
    // The `start` of the current filter has replaced the events of earlier ones.
    if (view.getUint32(start + FILTER_AT, true) !== stream.state?.filter) continue;
    if (bytes[start] !== KIND_EVENT) {
      stream.interrupt(bytes[start] === KIND_OUTBOX_FULL ? 'outbox-full' : 'large-write');
      hasGap = true;
    } else if (isEvent(bytes, start + ELEMENT_HEADER_BYTES, reader.at)) {
      stream.deliver(bytes, start + ELEMENT_HEADER_BYTES, reader.at);
    }
  }
  for (const [slot, at] of newest)
    strings.overwrite(key.bytes, 0, key.end, offsetOf(slot), bytes, at, at + ID_BYTES);
  return hasGap;
}
