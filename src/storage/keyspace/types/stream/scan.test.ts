import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { liveHeapBytes } from '#base/testing/heap.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { HEAD } from '#storage/snapshot/testing/file.ts';
import { SnapshotWriter } from '#storage/snapshot/writer.ts';

const CONSUMERS = 100_000;

test('a snapshot keeps no object for each consumer of a stream', () => {
  const engine = new Engine();
  engine.call('XGROUP', 'CREATE', 'jobs', 'g', '0', 'MKSTREAM');
  for (let i = 0; i < CONSUMERS; i++) engine.feed(utf8(`XGROUP CREATECONSUMER jobs g c${i}\r\n`));
  const before = liveHeapBytes();
  let [fileBytes, grownBytes] = [0, Infinity];
  const writer = new SnapshotWriter(HEAD, (bytes) => {
    fileBytes += bytes.length;
    if (fileBytes > CONSUMERS && grownBytes === Infinity) grownBytes = liveHeapBytes() - before;
  });
  writer.begin(engine.keyspace);
  while (!writer.step(1000));
  expect(grownBytes).toBeLessThan(24 * CONSUMERS);
});
