/** Changes the keys at random while files are read and re-encrypted. ../crash.test.ts adds crashes and disk faults. */
import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { type Key, KeyRing } from '#node/log/cipher.ts';
import { parseKeys } from '#node/log/key-file.ts';
import { openLog } from '#node/log/open.ts';
import { segmentPath } from '#node/log/segment.ts';
import { openSnapshots } from '#node/log/snapshot/files.ts';
import { SimulatedDisk } from '#node/log/testing/simulated-disk.ts';

const ENTRIES = 60;
const SNAPSHOT_INDEX = 30;
const CONTENT = Uint8Array.from({ length: 1_300_000 }, (_, at) => at % 251);
/** The first two have the same ID. */
const KEYS = ['a', 'a', 'b'].flatMap((id, at) => parseKeys(`${id} ${`${at}`.repeat(64)}`, 'keys'));

/** Some batches are larger than a slice of the copy. */
const payloadOf = (index: number) =>
  new Uint8Array(index % 10 === 0 ? 150_000 : 99 * index).fill(index);

function open(files: SimulatedDisk, ...listed: Key[]) {
  const keys = new KeyRing(listed);
  const snapshots = openSnapshots({ directory: '/snapshots', files, keys });
  const sizes = { segmentBytes: 256 << 10, reserveBytes: 0, idleMarkMs: 0 };
  const events = { onPersisted: () => {}, onFailed: assert.ifError };
  const { log } = openLog({ directory: '/log', files, keys, snapshots, ...sizes, ...events });
  const needed = () => new Set([...log.encrypted.neededKeys, ...snapshots.neededKeys]);
  return { keys, log, snapshots, needed };
}

type Opened = ReturnType<typeof open>;

async function filled(disk: SimulatedDisk, keys = KEYS.slice(0, 1)): Promise<Opened> {
  const opened = open(disk, ...keys);
  const hardState = { term: 1, vote: '', commit: 0 };
  for (let index = 1; index <= ENTRIES; index++) {
    const entries = [{ index, term: 1, kind: 2, payload: payloadOf(index) }];
    opened.log.persist({ seq: index, hardState, restart: null, truncateFrom: null, entries });
    await turn();
  }
  const sink = opened.snapshots.create(SNAPSHOT_INDEX, 1);
  sink.write(CONTENT);
  expect(await new Promise((resolve) => sink.publish(resolve))).toBeNull();
  return opened;
}

async function reencrypt({ keys, log, snapshots, needed }: Opened): Promise<void> {
  for (let isBusy = true; isBusy || keys.lacksAny([...needed()]); await turn())
    isBusy = (await snapshots.reencryptNext()) || (await log.encrypted.reencryptNext());
}

async function checkReads({ log, snapshots }: Opened, index: number): Promise<void> {
  const [entry] = await log.readRetained(index, index + 1, 1);
  assert.deepEqual(entry.payload, payloadOf(index));
  const offset = index * 20_000;
  const expected = CONTENT.subarray(offset, offset + 100);
  snapshots.readAhead(SNAPSHOT_INDEX, offset, 100);
  for await (const slice of snapshots.readInSlices(SNAPSHOT_INDEX, offset, 100))
    assert.deepEqual(slice, expected);
  assert.deepEqual(snapshots.read(SNAPSHOT_INDEX, offset, 100), expected);
}

test(`idle files stay readable and end up under the last key (SEED=${SEED})`, async () => {
  const random = new Prng(SEED);
  const disk = new SimulatedDisk();
  const opened = await filled(disk);
  opened.log.retain(1 << 30, 0);
  opened.log.dropBefore(SNAPSHOT_INDEX);
  const { sizeBytes } = opened.log;
  for (let round = 0; round < 5; round++) {
    let key = KEYS[(round + 1) % KEYS.length];
    opened.keys.rotate([key]);
    const done = new AbortController();
    const disturb = async (): Promise<void> => {
      for (let changes = random.below(3); !done.signal.aborted;) {
        await checkReads(opened, 1 + random.below(ENTRIES));
        if (random.chance(0.1) && changes-- > 0) {
          key = KEYS[random.below(KEYS.length)];
          opened.keys.rotate([key]);
        }
        if (random.chance(0.2)) await turn();
      }
    };
    await Promise.all([disturb(), reencrypt(opened).finally(() => done.abort())]);
    await reencrypt(opened);
    expect([...opened.needed()]).toEqual([key.fingerprint]);
    const reopened = open(disk.clone(), key);
    for (let index = 1; index <= ENTRIES; index += 3) await checkReads(reopened, index);
    await reopened.log.close();
  }
  // A reverted change leaves sealed segments at their full size until the next change.
  opened.keys.rotate(parseKeys(`last ${'f'.repeat(64)}`, 'keys'));
  await reencrypt(opened);
  expect(opened.log.sizeBytes).toBeLessThan(2 * sizeBytes);
  await opened.log.close();
});

test('no plaintext remains after a member that had no key starts with one', async () => {
  const disk = new SimulatedDisk();
  await (await filled(disk, [])).log.close();
  const hasPlaintext = (): boolean =>
    ['/log', '/snapshots']
      .flatMap((folder) =>
        disk.list(folder).map((name) => Buffer.from(disk.bytes(`${folder}/${name}`))),
      )
      .some((bytes) =>
        [payloadOf(1), payloadOf(ENTRIES), CONTENT].some((one) =>
          bytes.includes(Buffer.from(one.subarray(0, 90))),
        ),
      );
  expect(hasPlaintext()).toBe(true);
  const opened = open(disk, KEYS[0]);
  await expect.poll(() => reencrypt(opened).then(hasPlaintext)).toBe(false);
  const reopened = open(disk.clone(), KEYS[0]);
  for (let index = 1; index <= ENTRIES; index++) await checkReads(reopened, index);
  await Promise.all([opened.log.close(), reopened.log.close()]);
});

test.for([
  ['a damaged batch header', 4096 + 512 + 20],
  ['damaged records', 4096 + 512 + 100],
  ['a full disk', 0],
] as const)('the old key stays needed, and nothing is lost, after %s', async ([, offset]) => {
  const disk = new SimulatedDisk();
  const opened = await filled(disk);
  const toggleFault = (): void => {
    if (offset > 0) disk.bytes(segmentPath('/log', 1))[offset] ^= 1;
    else disk.capacityBytes ^= 1 << 30;
  };
  toggleFault();
  opened.keys.rotate([KEYS[2]]);
  await expect(reencrypt(opened)).rejects.toMatchObject({
    code: offset > 0 ? 'LOG_CORRUPT' : 'ENOSPC',
  });
  expect(opened.needed()).toContain(KEYS[0].fingerprint);
  toggleFault();
  await reencrypt(opened);
  await opened.log.close();
  const reopened = open(disk, KEYS[2]);
  await checkReads(reopened, 1);
  await reopened.log.close();
});

test('the log reopens after a compaction that ran before a new tail had a durable batch', async () => {
  const disk = new SimulatedDisk();
  const { keys, log, snapshots } = await filled(disk);
  const sink = snapshots.create(ENTRIES, 1);
  expect(await new Promise((resolve) => sink.publish(resolve))).toBeNull();
  const append = disk.append.bind(disk);
  const delayed: (() => void)[] = [];
  disk.append = (...write) => void delayed.push(() => append(...write));
  keys.rotate([KEYS[2]]);
  for (; delayed.length === 0; await turn()) await log.encrypted.reencryptNext();
  log.dropBefore(ENTRIES + 1);
  await turn();
  const reopened = open(disk.clone(), KEYS[2], KEYS[0]);
  expect(reopened.log.encrypted.neededKeys).toContain(KEYS[2].fingerprint);
  disk.append = append;
  delayed[0]();
  await Promise.all([log.close(), reopened.log.close()]);
});
