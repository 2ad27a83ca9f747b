import { expect, test } from 'vitest';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { MAX_PAYLOAD_BYTES } from './format.ts';
import { SnapshotReader } from './reader.ts';
import { HEAD } from './testing/file.ts';
import { SnapshotWriter } from './writer.ts';

const BLOCKS = [new Uint8Array([1, 2]), new Uint8Array(MAX_PAYLOAD_BYTES).fill(3)];

test.each([
  [5, []],
  [6, BLOCKS],
])(
  'graph blocks need format level 6 and do not affect the content (level %i)',
  (formatLevel, expected) => {
    const driver = new Driver('primary');
    driver.set('k', 'v');
    const digest = driver.keyspace.digest();
    const received: Uint8Array[] = [];
    const reader = new SnapshotReader(null);
    reader.onGraphBlock = (payload) => received.push(payload.slice());
    const writer = new SnapshotWriter({ ...HEAD, formatLevel }, (bytes) => reader.push(bytes));
    writer.begin(driver.keyspace, BLOCKS.values());
    while (!writer.step(1000)) driver.set('k', 'later');
    expect(reader.end()).toEqual({ records: 1, digest });
    expect(received).toEqual(expected);
  },
);
