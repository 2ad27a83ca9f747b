/** Tests that writing and reading a stream in RDB format keeps no object for each consumer, pending entry or field. */
import { expect, test } from 'vitest';
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, latin1, utf8 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { Prng } from '#base/prng.ts';
import { liveHeapBytes } from '#base/testing/heap.ts';
import { SEED } from '#base/testing/seeds.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { PART, PartMaker } from '#storage/data/stream/parts.ts';
import { RdbInput } from '#storage/rdb/input.ts';
import { StreamReader, type StreamPartVisitor } from './reader.ts';
import { StreamWriter } from './writer.ts';
import { WRITTEN_RDB_TYPES } from '#storage/rdb/value-types.ts';
import { ValueWriter } from '#storage/rdb/value-writer.ts';

const COUNT = 100_000;

function nameOf(text: string): ByteRange {
  const [range, bytes] = [new ByteRange(), utf8(text)];
  range.set(bytes, viewOf(bytes), 0, bytes.length);
  return range;
}

function idOf(sequence: number): StreamId {
  const id = new StreamId();
  id.view.setUint32(12, sequence);
  return id;
}

interface Shape {
  readonly groups: number;
  readonly consumers: number;
  readonly pending: number;
  readonly fields: number;
}

/** Pending entries get random owners and come in no order of their IDs. */
function* partsOf({ groups, consumers, pending, fields }: Shape): Generator<ByteRange> {
  const [maker, prng] = [new PartMaker(), new Prng(SEED)];
  yield maker.ids(idOf(1), idOf(0), 1);
  for (let g = 0; g < groups; g++) {
    yield maker.group(nameOf(`g${g}`), idOf(1), 1);
    for (let c = 0; c < consumers; c++) yield maker.consumer(nameOf(`g${g}`), nameOf(`c${c}`));
  }
  for (let p = 0; p < pending; p++) {
    const [group, owner] = [nameOf(`g${prng.below(groups)}`), nameOf(`c${prng.below(consumers)}`)];
    yield maker.pending(group, owner, idOf(Math.imul(p, 2_654_435_761) >>> 0), p, prng.below(300));
  }
  maker.beginEntry(idOf(1), fields);
  for (let f = 0; f < 2 * fields; f++) maker.string(nameOf(String(f)));
  yield maker.end();
}

function read(writer: StreamWriter, visit: StreamPartVisitor): void {
  const out = new ByteWriter();
  writer.finish(out);
  const input = new RdbInput(out.bytes, 0, out.length);
  new StreamReader(input, WRITTEN_RDB_TYPES.stream, visit, Infinity).read();
}

test(`all groups, consumers and pending entries survive a round trip (SEED=${SEED})`, () => {
  const textOf = ({ bytes, start, end }: ByteRange) => latin1(bytes, start, end);
  const writer = new StreamWriter();
  const [written, found]: string[][] = [[], []];
  for (const part of partsOf({ groups: 7, consumers: 30, pending: 500, fields: 3 })) {
    writer.add(part);
    written.push(textOf(part));
  }
  read(writer, (part) => found.push(textOf(part)) > 0);
  expect(found.toSorted()).toEqual(written.toSorted());
});

test.each([
  ['consumers', PART.consumer],
  ['pending', PART.pending],
  ['fields', PART.entry],
])('many %s take little heap in the writer and the reader', (many, kind) => {
  const before = liveHeapBytes();
  const writer = new StreamWriter();
  for (const part of partsOf({ groups: 1, consumers: 1, pending: 0, fields: 1, [many]: COUNT }))
    writer.add(part);
  let grownBytes: number | undefined;
  read(writer, ({ bytes, start }) => {
    if (bytes[start] === kind) grownBytes ??= liveHeapBytes() - before;
    return true;
  });
  expect(writer.length).toBeGreaterThan(COUNT);
  expect(grownBytes).toBeLessThan(24 * COUNT);
});

test.each(['groups', 'consumers', 'pending'])('too many %s exceed the limit of DUMP', (many) => {
  const writer = new ValueWriter(new ByteWriter(), 100_000, 'stream');
  for (const part of partsOf({ groups: 1, consumers: 1, pending: 0, fields: 1, [many]: 10_000 }))
    writer.addPart(part);
  expect(writer.overflowed).toBe(true);
});
