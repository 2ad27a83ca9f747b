/** Compares the memory that a restore estimates for an RDB file with that of the loaded keyspace. */
import { expect, test } from 'vitest';
import { planImport } from '#backup/convert/rdb/import.ts';
import { exportRdb, loadRdb } from '#backup/convert/testing/rdb-file.ts';
import { TestHost } from '#node/session/testing/host.ts';

const COMMANDS: Record<string, (key: string, value: string, at: number) => string> = {
  strings: (_, value, at) => `SET key:${at} ${value}`,
  'expiring strings': (_, value, at) => `SET key:${at} ${value} EX 1000000`,
  hashes: (key, value, at) => `HSET ${key} field:${at} ${value}`,
  sets: (key, value) => `SADD ${key} ${value}`,
  'sorted sets': (key, value, at) => `ZADD ${key} ${at} ${value}`,
  lists: (key, value) => `RPUSH ${key} ${value}`,
  streams: (key, value, at) => `XADD ${key} ${at + 1}-1 temperature ${value} unit C`,
};
const ELEMENTS = 4000;
/** The number of elements in a key, and the length of each. */
const SHAPES = [
  [1, 6],
  [10, 6],
  [40, 40],
  [100, 6],
  [ELEMENTS, 6],
  [3, 600],
  [ELEMENTS, 600],
];

test.each(Object.keys(COMMANDS))('the estimate for %s is near the loaded size', async (name) => {
  for (const [elements, length] of SHAPES) {
    const host = new TestHost();
    const client = host.connect();
    for (let at = 0; at < ELEMENTS; at++) {
      const key = `{tag}${Math.floor(at / elements)}`;
      client.send(...COMMANDS[name](key, String(at).padStart(length, 'x'), at).split(' '));
    }
    const file = await exportRdb(host.keyspace, 11);
    const options = { databases: 1, nowMs: 1, shifts: false };
    const { slotMemoryBytes } = await planImport([() => ReadableStream.from([file])], options);
    const estimated = slotMemoryBytes.reduce((sum, bytes) => sum + bytes);
    const ratio = estimated / loadRdb(file).driver.keyspace.memoryBytes;
    expect.soft(Math.abs(ratio - 1), `${elements} elements of ${length} bytes`).toBeLessThan(0.2);
  }
});
