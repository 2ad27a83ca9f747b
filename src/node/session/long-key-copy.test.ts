/** Slot migration repeats the key for each element, so it must copy a collection with a long name in small steps. */
import { expect, test } from 'vitest';
import { ByteWriter } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { TestHost } from './testing/host.ts';

const KEY = 'k'.repeat(1000);

test.each<[string, number, (i: number) => (string | number)[]]>([
  ['RPUSH', 1500, () => ['']],
  ['SADD', 64, (i) => [i]],
  ['SADD', 1000, (i) => [i]],
  ['HSET', 64, (i) => [i, '']],
  ['ZADD', 64, (i) => [0, i]],
  ['ZADD', 1000, (i) => [0, i]],
  ['XADD', 100, () => ['*', '', '']],
  ['XADD', 1000, () => ['*', '', '']],
])('%s of %i elements is copied with few key names in each step', (command, count, wordsOf) => {
  const [source, target] = [new TestHost(), new TestHost()];
  const client = source.connect();
  for (let i = 0; i < count; i++) client.send(command, KEY, ...wordsOf(i));
  const out = new ByteWriter();
  const copy = source.keyspace.copySlots(0, SLOT_COUNT - 1, out);
  for (let isDone = false; !isDone; out.clear()) {
    isDone = copy.step(KEY.length);
    expect(out.length).toBeLessThan(70 * KEY.length);
    target.keyspace.staged.apply(out.bytes, 0, out.length);
  }
  expect(source.keyspace.size).toBe(1);
  expect(target.keyspace.staged.digest(0, SLOT_COUNT - 1)).toEqual(
    source.keyspace.digestOf(0, SLOT_COUNT - 1),
  );
});
