/** Passes an item to the visitor of a snapshot scan, without building its value in the arena. */
import type { ByteRange } from '#base/byte-range.ts';
import { newKeyState } from '#storage/keyspace/digest/content-digest.ts';
import { CHUNK_BYTES, TYPE_STRING } from '#storage/keyspace/record.ts';
import type { LargeValue, ScanVisitor } from '#storage/keyspace/transfer/scan-visitor.ts';
import type { ElementSink } from '#storage/keyspace/types/element-visitor.ts';
import type { ItemReader } from './item.ts';

const MAX_SIZE_BYTES = 8;

/** @param numbers numbers the large values of the scan. */
export function emitItem(
  item: ItemReader,
  visitor: ScanVisitor,
  numbers: { takeNumber(): number },
): void {
  const { type, size } = item;
  const isString = type === TYPE_STRING;
  const valueBytes = isString ? size : item.length - item.key.length;
  if (valueBytes <= CHUNK_BYTES) {
    const elements = visitor.beginWhole(item, MAX_SIZE_BYTES + valueBytes);
    if (isString) elements.addString(item.value);
    else elements.addSize(size);
    item.readElements(elements);
    return;
  }
  const value = { number: numbers.takeNumber(), type, size, digestState: newKeyState() };
  visitor.begin(item, value);
  if (isString) emitChunks(item.value, visitor, value);
  else item.readElements(partsOf(visitor, value));
}

function emitChunks(
  { view, start, end }: ByteRange,
  visitor: ScanVisitor,
  value: LargeValue,
): void {
  for (let index = 0, at = start; at < end; at += CHUNK_BYTES) {
    visitor.chunk(value, index++, view, at, Math.min(at + CHUNK_BYTES, end));
  }
}

function partsOf(visitor: ScanVisitor, value: LargeValue): ElementSink {
  return {
    addField: (field, content) => visitor.field(value, field, content),
    addMember: (member) => visitor.member(value, member),
    addScored: (score, member) => visitor.scored(value, score, member),
    addElement: (index, element) => visitor.element(value, index, element),
    addPart: (part) => visitor.part(value, part),
  };
}
