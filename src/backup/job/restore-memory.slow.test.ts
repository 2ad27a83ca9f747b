/** Compares the memory that a restore estimates for a file with that of the loaded keyspace. */
import { expect, test } from 'vitest';
import { planImport } from '#backup/convert/rdb/import.ts';
import { exportRdb, loadRdb } from '#backup/convert/testing/rdb-file.ts';
import { Prng } from '#base/prng.ts';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { ESTIMATE_MARGIN, MemoryEstimate, sumOfSlots } from '#backup/convert/memory-estimate.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { MemoryTierFile } from '#storage/keyspace/testing/memory-file.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';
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
    const { slotMemory } = await planImport([() => ReadableStream.from([file])], options);
    const estimated = slotMemory.loaded.reduce((sum, bytes) => sum + bytes);
    const ratio = estimated / loadRdb(file).driver.keyspace.memoryBytes;
    expect.soft(Math.abs(ratio - 1), `${elements} elements of ${length} bytes`).toBeLessThan(0.2);
  }
});

const ALL_COMMANDS = new CommandIndex(admittedCommands(false, '8.0'));
const VARIED: typeof COMMANDS = {
  ...COMMANDS,
  'hashes with field expiry': (key, value, at) => `HSETEX ${key} EX 9999 FIELDS 1 ${at} ${value}`,
  'streams with changing names': (key, value, at) => `XADD ${key} ${at * 1e7}-1 ${value} ${at}`,
  'streams with pending entries': (key, value, at) =>
    `XADD ${key} 1-${at} f ${value};XGROUP CREATE ${key} g${at % 3} 0;XREADGROUP GROUP g${at % 3} c${at % 7} STREAMS ${key} >`,
  'JSON documents': (key, value, at) =>
    `JSON.SET ${key} $ {} NX;JSON.SET ${key} $.f${at} "${value}"`,
  'Bloom filters': (key, value) => `BF.ADD ${key} ${value}`,
};

function expectWithinMargin(name: string, elements: number, length: number): void {
  const host = new TestHost(undefined, ALL_COMMANDS);
  const client = host.connect();
  for (let at = 0; at < elements * Math.ceil(50 / elements); at++) {
    const key = `{tag}${Math.floor(at / elements)}`;
    for (const command of VARIED[name](key, String(at).padStart(length, 'x'), at).split(';'))
      expect(client.send(...command.split(' '))).not.toMatch(/^-ERR/);
  }
  const file = fileOf(host.keyspace, { ...HEAD, formatLevel: FORMAT_LEVEL });
  const estimate = new MemoryEstimate();
  new SnapshotReader(null, estimate.snapshotVisitor()).push(file);
  const { keyspace } = new Driver('replica');
  new SnapshotReader(keyspace).push(file);
  // The expiry heap grows by whole pages.
  const loadedBytes = keyspace.memoryBytes - (name.includes('expir') ? 192 << 10 : 0);
  const ratio = loadedBytes / sumOfSlots(estimate.bySlot().loaded, [[0, 16_383]]);
  expect.soft(ratio, `${elements} elements of ${length} bytes`).toBeLessThan(ESTIMATE_MARGIN);
  expect.soft(ratio, `${elements} elements of ${length} bytes`).toBeGreaterThan(0.7);
}

test.each(Object.keys(VARIED))(`%s of any shape stay within the margin (SEED=${SEED})`, (name) => {
  const random = new Prng(SEED);
  const upTo = (max: number) => Math.floor(max ** (random.below(1000) / 1000));
  for (let round = 0; round < scaled(6, 60); round++) {
    expectWithinMargin(name, upTo(600), upTo(5000));
  }
});

test.each(['sets', 'hashes', 'sorted sets'])(
  '%s stay within the margin when their nodes split',
  (name) => {
    for (const elements of [
      64, 65, 84, 85, 92, 104, 168, 169, 253, 832, 833, 25_600, 26_624, 26_625,
    ])
      expectWithinMargin(name, elements, 1);
  },
);

const times = (count: number, act: (at: number) => unknown): void => {
  for (let at = 0; at < count; at++) act(at);
};
const VALUE = 'x'.repeat(500);

test.each<[string, (keys: Driver) => void]>([
  ['short strings', (keys) => times(5000, (at) => keys.set(`{t}${at}`, VALUE.slice(400)))],
  ['strings', (keys) => times(5000, (at) => keys.set(`{t}${at}`, VALUE))],
  ['long strings', (keys) => times(4, (at) => keys.set(`{t}${at}`, VALUE.repeat(1000 * (at + 1))))],
  ['hashes', (keys) => times(5000, (at) => keys.hashSet(`{t}${at}`, 'f', VALUE))],
  [
    'hashes with field expiry',
    (keys) => times(5000, (at) => keys.hashSetUntil(`{t}${at % 50}`, `${at}`, 1e15, VALUE)),
  ],
  ['long lists', (keys) => times(20_000, (at) => keys.push(`{t}${at % 2}`, false, VALUE))],
  ['large sets', (keys) => times(200_000, (at) => keys.setAdd(`{t}${at % 2}`, `m${at}`))],
])('the resident estimate for a backup of %s is near the memory of a tier', (_, fill) => {
  const source = new Driver('primary');
  fill(source);
  const file = fileOf(source.keyspace, { ...HEAD, formatLevel: 3 });
  const estimate = new MemoryEstimate();
  new SnapshotReader(null, estimate.snapshotVisitor()).push(file);
  // With this limit, the loader spills every value that can spill.
  const tier = { file: new MemoryTierFile(4 << 20, 64), residentBytes: 2 };
  const keyspace = new Keyspace({ hashSeed: [1, 2], tier });
  keyspace.role = 'replica';
  keyspace.recording = false;
  new SnapshotReader(keyspace).push(file);
  const { resident, loaded } = estimate.bySlot();
  expect(Math.abs(sumOfSlots(resident, [[0, 16_383]]) / keyspace.hotBytes - 1)).toBeLessThan(0.2);
  expect(Math.abs(sumOfSlots(loaded, [[0, 16_383]]) / keyspace.memoryBytes - 1)).toBeLessThan(0.2);
});

/** The commands that add and remove an element. */
const HISTORIES: Record<string, (value: string, at: number, dice: number) => string[]> = {
  hashes: (value, at) => [`HSET K ${at} ${value}`, `HDEL K ${at - 2}`],
  sets: (value) => [`SADD K ${value}`, 'SPOP K'],
  'sorted sets with random scores': (value, _, dice) => [`ZADD K ${dice} ${value}`, 'ZPOPMIN K'],
  'sorted sets with rising scores': (value, at) => [`ZADD K ${at} ${value}`, 'ZPOPMIN K'],
  'sorted sets with falling scores': (value, at) => [`ZADD K -${at} ${value}`, 'ZPOPMAX K'],
  queues: (value) => [`LPUSH K ${value}`, 'RPOP K'],
  deques: (value, _, dice) => [`${'LR'[dice % 2]}PUSH K ${value}`, 'LPOP K'],
  streams: (value, at) => [`XADD K ${at + 1} f ${value}`, `XTRIM K MINID ${at >> 2}`],
  'streams with gaps': (value, at) => [`XADD K ${at + 1} f ${value}`, `XDEL K ${at}`],
};

test.each(Object.keys(HISTORIES))(
  `a load adds no unexpected memory to %s (SEED=${SEED})`,
  (name) => {
    const random = new Prng(SEED);
    const upTo = (max: number) => Math.floor(max ** (random.below(1000) / 1000));
    for (let round = 0; round < scaled(6, 60); round++) {
      const [elements, length, spread] = [upTo(1000), upTo(2000), upTo(200)];
      const removals = random.below(2) / 4;
      const host = new TestHost();
      const client = host.connect();
      for (let at = 0; at < elements; at++) {
        const value = String(at).padStart(length + random.below(spread), 'x');
        const [add, remove] = HISTORIES[name](value, at, random.below(1e6));
        if (random.chance(removals)) client.send(...remove.split(' '));
        expect(client.send(...add.split(' '))).not.toMatch(/^-/);
      }
      const { keyspace } = new Driver('replica');
      const file = fileOf(host.keyspace, { ...HEAD, formatLevel: 3 });
      new SnapshotReader(keyspace).push(file);
      const estimate = new MemoryEstimate();
      new SnapshotReader(null, estimate.snapshotVisitor()).push(file);
      const growthBytes = sumOfSlots(estimate.growthBytes, [[0, 16_383]]);
      expect(name === 'streams with gaps' ? 0 : growthBytes).toBe(0);
      const shape = JSON.stringify({ elements, length, spread, removals });
      expect
        .soft(keyspace.memoryBytes - growthBytes, shape)
        .toBeLessThanOrEqual(host.keyspace.memoryBytes);
    }
  },
);
