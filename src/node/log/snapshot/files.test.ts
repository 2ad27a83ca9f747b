import { expect, test, vi } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SimulatedDisk, systemError } from '#node/log/testing/simulated-disk.ts';
import type { SnapshotSink } from '#node/shard/ports.ts';
import { openSnapshots, type SnapshotDirectory } from './files.ts';
import {
  FRAME_BYTES,
  FRAME_CONTENT_BYTES,
  frameAt,
  snapshotFileBytes,
  snapshotName,
} from './format.ts';

const DIRECTORY = '/snapshots';

function open(disk: SimulatedDisk): SnapshotDirectory {
  return openSnapshots({ directory: DIRECTORY, files: disk });
}

function pathOf(index: number, term = 1): string {
  return `${DIRECTORY}/${snapshotName(index, term)}`;
}

/** Returns pseudo-random bytes for a seed. */
function content(seed: number, length: number): Uint8Array {
  const random = new Prng(seed);
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at++) bytes[at] = random.below(256);
  return bytes;
}

function published(sink: SnapshotSink): Promise<Error | null> {
  return new Promise((resolve) => sink.publish(resolve));
}

async function put(snapshots: SnapshotDirectory, index: number, bytes: Uint8Array): Promise<void> {
  const sink = snapshots.create(index, 1);
  sink.write(bytes);
  expect(await published(sink)).toBeNull();
}

function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test('a published file is listed and read back at any offset, also after opening again', async () => {
  const disk = new SimulatedDisk();
  const bytes = content(1, 3 * FRAME_CONTENT_BYTES + 1234);
  const first = open(disk);
  const sink = first.create(70, 3);
  for (let at = 0; at < bytes.length; at += 50_001) sink.write(bytes.subarray(at, at + 50_001));
  expect(first.files).toEqual([]);
  expect(await published(sink)).toBeNull();
  const random = new Prng(2);
  for (const snapshots of [first, open(disk)]) {
    expect(snapshots.files).toEqual([{ index: 70, term: 3, sizeBytes: bytes.length }]);
    expect(snapshots.read(70, 0, 1e9)).toEqual(bytes);
    for (let round = 0; round < 200; round++) {
      const offset = random.below(bytes.length + 10);
      const count = random.below(2 * FRAME_BYTES);
      expect(snapshots.read(70, offset, count)).toEqual(bytes.slice(offset, offset + count));
    }
    await snapshots.verify(70);
    await snapshots.close();
  }
});

async function slicesOf(
  snapshots: SnapshotDirectory,
  index: number,
  offset: number,
  maxBytes: number,
): Promise<Uint8Array> {
  const slices: Uint8Array[] = [];
  for await (const slice of snapshots.readInSlices(index, offset, maxBytes))
    slices.push(slice.slice());
  return Buffer.concat(slices);
}

test('read uses the frames that readAhead has loaded, and verifies them', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  const bytes = content(7, 20 * FRAME_CONTENT_BYTES + 77);
  await put(snapshots, 5, bytes);
  disk.bytes(pathOf(5))[frameAt(20) + 50] ^= 1;
  const blockingReads = vi.spyOn(disk, 'read');
  const readAt = async (offset: number): Promise<Uint8Array> => {
    while (!snapshots.readAhead(5, offset, 100_000)) await settle();
    return snapshots.read(5, offset, 100_000);
  };
  expect(snapshots.readAhead(5, 0, 100_000)).toBe(false);
  for (let offset = 0; offset < 1_300_000; offset += 100_000) {
    expect(Buffer.compare(await readAt(offset), bytes.subarray(offset, offset + 100_000))).toBe(0);
  }
  expect(blockingReads.mock.calls.filter((call) => call[3] === FRAME_BYTES)).toEqual([]);
  expect(snapshots.hasFoundDamage).toBe(false);
  await expect(readAt(1_300_000)).rejects.toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
  expect(open(disk).hasFoundDamage).toBe(true);
});

test('the written part of an unfinished file can be read, and its end only once it is published', async () => {
  const snapshots = open(new SimulatedDisk());
  const runBytes = 16 * FRAME_CONTENT_BYTES;
  const bytes = content(7, runBytes + 77);
  const sink = snapshots.create(5, 1);
  sink.write(bytes);
  expect(await snapshots.untilWritten(5, runBytes, 60_000)).toBe(true);
  expect(Buffer.compare(await slicesOf(snapshots, 5, 9, 200_000), bytes.subarray(9, 200_009))).toBe(
    0,
  );
  expect(await snapshots.untilWritten(5, runBytes + 1, 1)).toBe(false);
  const written = snapshots.untilWritten(5, 2 * runBytes, 60_000);
  sink.publish(() => undefined);
  expect(await written).toBe(true);
  expect(snapshots.files).toHaveLength(1);
  expect(
    Buffer.compare(await slicesOf(snapshots, 5, runBytes, 1e6), bytes.subarray(runBytes)),
  ).toBe(0);
});

test('readInSlices returns the same bytes as read, and never damaged ones', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  const bytes = content(7, 9 * FRAME_CONTENT_BYTES + 77);
  await put(snapshots, 5, bytes);
  const random = new Prng(8);
  const same = async (offset: number, count: number): Promise<void> => {
    const got = await slicesOf(snapshots, 5, offset, count);
    expect(Buffer.compare(got, bytes.subarray(offset, offset + count))).toBe(0);
  };
  await same(0, 1e9);
  await same(bytes.length, 10);
  for (let round = 0; round < 50; round++) {
    await same(random.below(bytes.length), random.below(bytes.length));
  }
  const edge = 4 * FRAME_CONTENT_BYTES;
  await same(edge, FRAME_CONTENT_BYTES);
  disk.bytes(pathOf(5))[frameAt(6) + 100] ^= 1;
  await same(edge, 2 * FRAME_CONTENT_BYTES);
  await expect(slicesOf(snapshots, 5, edge, 3 * FRAME_CONTENT_BYTES)).rejects.toMatchObject({
    code: 'SNAPSHOT_DAMAGED',
  });
  await expect(slicesOf(snapshots, 6, 0, 1)).rejects.toMatchObject({ code: 'SNAPSHOT_GONE' });
});

test('empty content and lengths around a frame boundary round-trip', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  const lengths = [0, 1, FRAME_CONTENT_BYTES - 1, FRAME_CONTENT_BYTES, FRAME_CONTENT_BYTES + 1];
  // One write holds sixteen frames.
  lengths.push(...[-1, 0, 1].map((more) => 16 * FRAME_CONTENT_BYTES + more));
  for (const [i, length] of lengths.entries()) await put(snapshots, i + 1, content(i, length));
  const again = open(disk);
  expect(again.files.map(({ sizeBytes }) => sizeBytes)).toEqual(lengths);
  for (const [i, length] of lengths.entries()) {
    expect(Buffer.compare(again.read(i + 1, 0, 1e9), content(i, length))).toBe(0);
    await again.verify(i + 1);
    again.check(i + 1);
  }
});

test('files are listed ascending by index, removed ones are gone and their space is free', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  for (const index of [30, 10, 20]) await put(snapshots, index, content(index, 1000));
  expect(snapshots.files.map(({ index }) => index)).toEqual([10, 20, 30]);
  expect(snapshots.read(20, 0, 10)).toHaveLength(10);
  snapshots.remove(20);
  expect(snapshots.files.map(({ index }) => index)).toEqual([10, 30]);
  expect(() => snapshots.read(20, 0, 10)).toThrow(
    expect.objectContaining({ code: 'SNAPSHOT_GONE' }),
  );
  await expect(snapshots.verify(20)).rejects.toMatchObject({ code: 'SNAPSHOT_GONE' });
  await snapshots.close();
  expect(disk.list(DIRECTORY).sort()).toEqual([snapshotName(10, 1), snapshotName(30, 1)]);
  expect(open(disk).files).toHaveLength(2);
});

test('bytes wait in memory while the disk is slow, and are counted', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  disk.eager = false;
  const sink = snapshots.create(1, 1);
  const bytes = content(3, FRAME_CONTENT_BYTES);
  for (let i = 1; i <= 37; i++) {
    sink.write(bytes);
    expect(sink.pendingBytes).toBe((i - (i % 16)) * FRAME_CONTENT_BYTES);
  }
  // A partial run of frames waits for more data. It is not counted, so that no caller waits for it to be written.
  sink.write(bytes.subarray(0, 1000));
  // One write holds sixteen frames.
  for (const left of [32, 16]) {
    expect(sink.pendingBytes).toBe(left * FRAME_CONTENT_BYTES);
    // The space check and the file creation precede the first frame.
    for (let steps = left === 32 ? 3 : 1; steps > 0; steps--) {
      disk.step();
      await settle();
    }
  }
  expect(sink.pendingBytes).toBe(0);
  disk.eager = true;
  expect(await published(sink)).toBeNull();
  expect(snapshots.read(1, 37 * FRAME_CONTENT_BYTES, 2000)).toEqual(bytes.slice(0, 1000));
});

test('an error at any step loses only the file being written', async () => {
  const bytes = content(4, 66 * FRAME_CONTENT_BYTES);
  let steps = 0;
  for (let failing = 0; failing <= steps; failing++) {
    const disk = new SimulatedDisk();
    const snapshots = open(disk);
    await put(snapshots, 5, content(5, 100));
    let count = 0;
    disk.fault = (operation) => {
      if (operation === 'remove' || count++ !== failing) return null;
      return systemError('EIO', operation);
    };
    const sink = snapshots.create(6, 1);
    sink.write(bytes);
    const error = await published(sink);
    steps = count;
    const code = (error as { code?: string } | null)?.code;
    expect(code, `step ${failing}`).toBe(failing === count ? undefined : 'EIO');
    expect(sink.pendingBytes).toBe(0);
    const listed = error === null ? [5, 6] : [5];
    expect(snapshots.files.map(({ index }) => index)).toEqual(listed);
    await snapshots.close();
    expect(disk.list(DIRECTORY)).toHaveLength(listed.length);
    expect(open(disk).files.map(({ index }) => index)).toEqual(listed);
  }
  // Space check, create, five frame writes, intermediate sync and space check, header, sync, rename, directory sync.
  expect(steps).toBe(2 + 5 + 2 + 4);
});

test('a full disk fails the snapshot, reports the error on publish, and frees the space', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  await put(snapshots, 1, content(1, 1000));
  disk.capacityBytes = 5 * FRAME_BYTES;
  const free = disk.space().freeBytes;
  const sink = snapshots.create(2, 1);
  sink.write(content(2, 20 * FRAME_CONTENT_BYTES));
  while (sink.pendingBytes > 0) await settle();
  await settle();
  expect(disk.space().freeBytes).toBe(free);
  sink.write(content(2, 100));
  expect(sink.pendingBytes).toBe(0);
  let inside = true;
  const reported = new Promise((resolve) =>
    sink.publish((error) => {
      expect(inside).toBe(false);
      resolve(error);
    }),
  );
  inside = false;
  expect(await reported).toMatchObject({ code: 'ENOSPC' });
  expect(snapshots.files.map(({ index }) => index)).toEqual([1]);
  expect(snapshots.read(1, 0, 1000)).toEqual(content(1, 1000));
  // A smaller snapshot fits.
  await put(snapshots, 2, content(2, FRAME_CONTENT_BYTES));
});

test('a snapshot does not use the disk reserve', async () => {
  const disk = new SimulatedDisk();
  disk.capacityBytes = 10 << 20;
  const reserveBytes = 4 << 20;
  const snapshots = openSnapshots({ directory: DIRECTORY, files: disk, reserveBytes });
  let least = disk.capacityBytes;
  disk.fault = () => {
    least = Math.min(least, disk.space().freeBytes);
    return null;
  };
  const sink = snapshots.create(1, 1);
  for (let i = 0; i < 10; i++) sink.write(new Uint8Array(1 << 20));
  expect(await published(sink)).toMatchObject({ code: 'ENOSPC' });
  expect(least).toBeGreaterThan(reserveBytes - (4 << 20) - FRAME_BYTES);
  expect(disk.space().freeBytes).toBe(disk.capacityBytes);
  await put(snapshots, 2, new Uint8Array(1 << 20));
  disk.capacityBytes = 5 << 20;
  const next = snapshots.create(3, 1);
  next.write(new Uint8Array(FRAME_BYTES));
  expect(await published(next)).toMatchObject({ code: 'ENOSPC' });
});

test('an abandoned file leaves nothing, and does not harm the next one of the same entry', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  disk.eager = false;
  const first = snapshots.create(9, 1);
  first.write(content(1, 18 * FRAME_CONTENT_BYTES));
  first.abandon();
  first.write(content(1, 100));
  const second = snapshots.create(9, 1);
  second.write(content(2, 300));
  disk.eager = true;
  while (disk.step()) await settle();
  expect(await published(second)).toBeNull();
  await snapshots.close();
  expect(disk.list(DIRECTORY)).toEqual([snapshotName(9, 1)]);
  expect(open(disk).read(9, 0, 1000)).toEqual(content(2, 300));
});

test('close discards unpublished files and waits for those being published', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  const open1 = snapshots.create(1, 1);
  open1.write(content(1, 100_000));
  const done = put(snapshots, 2, content(2, 100_000));
  await snapshots.close();
  await done;
  expect(disk.list(DIRECTORY)).toEqual([snapshotName(2, 1)]);
});

test('any flipped bit is reported with file and offset before content is returned', async () => {
  const disk = new SimulatedDisk();
  const bytes = content(6, FRAME_CONTENT_BYTES + 500);
  await put(open(disk), 8, bytes);
  const length = snapshotFileBytes(bytes.length);
  const random = new Prng(7);
  for (let round = 0; round < 120; round++) {
    const at = frameAt(0) + random.below(length - frameAt(0));
    const damaged = disk.clone();
    damaged.bytes(pathOf(8))[at] ^= 1 << random.below(8);
    const snapshots = open(damaged);
    expect(snapshots.files).toHaveLength(1);
    const offset = at < frameAt(1) ? frameAt(0) : frameAt(1);
    const error = { code: 'SNAPSHOT_DAMAGED', file: pathOf(8), offset };
    const whole = (): Uint8Array => snapshots.read(8, 0, 1e9);
    expect(whole, `byte ${at}`).toThrow(expect.objectContaining(error));
    expect(() => snapshots.check(8)).toThrow(expect.objectContaining(error));
    await expect(snapshots.verify(8)).rejects.toMatchObject(error);
    // The other frame is readable both before and after the damage is detected.
    const [from, to] = offset === frameAt(0) ? [FRAME_CONTENT_BYTES, bytes.length] : [0, 1000];
    expect(snapshots.read(8, from, to - from)).toEqual(bytes.slice(from, to));
    expect(whole).toThrow('damaged');
  }
});

test('a frame from another offset or another file is rejected', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  const bytes = new Uint8Array(2 * FRAME_CONTENT_BYTES);
  await put(snapshots, 1, bytes);
  await put(snapshots, 2, bytes);
  const other = disk.clone().bytes(pathOf(2));
  const swapped = disk.clone();
  const target = swapped.bytes(pathOf(1));
  target.copyWithin(frameAt(1), frameAt(0), frameAt(1));
  expect(() => open(swapped).check(1)).toThrow('damaged');
  const mixed = disk.clone();
  mixed.bytes(pathOf(1)).set(other.subarray(frameAt(1)), frameAt(1));
  expect(() => open(mixed).check(1)).toThrow('damaged');
});

test('a file with a damaged header, wrong name or wrong length is not listed, and the next publish removes it', async () => {
  const disk = new SimulatedDisk();
  await put(open(disk), 1, content(1, 5000));
  await put(open(disk), 2, content(2, 5000));
  const damages: ((copy: SimulatedDisk) => void)[] = [0, 7, 12, 21, 25, 33, 41, 200, 4095].map(
    (at) => (copy) => (copy.bytes(pathOf(2))[at] ^= 1),
  );
  damages.push((copy) => {
    const shorter = copy.bytes(pathOf(2)).slice(0, -1);
    copy.write(copy.create(pathOf(2)), shorter, shorter.length, 0);
  });
  damages.push((copy) => copy.bytes(pathOf(2)).set(copy.bytes(pathOf(1))));
  damages.push((copy) => void copy.create(pathOf(2)));
  for (const damage of damages) {
    const copy = disk.clone();
    damage(copy);
    const snapshots = open(copy);
    expect(snapshots.files.map(({ index }) => index)).toEqual([1]);
    expect(snapshots.damaged).toMatchObject([
      { index: 2, error: { code: 'SNAPSHOT_DAMAGED', file: pathOf(2) } },
    ]);
    expect(copy.list(DIRECTORY)).toContain(snapshotName(2, 1));
    await put(snapshots, 3, content(3, 10));
    await snapshots.close();
    expect(copy.list(DIRECTORY).sort()).toEqual([snapshotName(1, 1), snapshotName(3, 1)]);
  }
});

test('a newer format version is refused with LOG_VERSION', async () => {
  const disk = new SimulatedDisk();
  await put(open(disk), 1, content(1, 10));
  disk.bytes(pathOf(1))[8]++;
  expect(() => open(disk)).toThrow(
    expect.objectContaining({ code: 'LOG_VERSION', file: pathOf(1) }),
  );
});

test('a file that shrank after it was opened is reported as damaged', async () => {
  const disk = new SimulatedDisk();
  const snapshots = open(disk);
  await put(snapshots, 1, content(1, FRAME_CONTENT_BYTES + 10));
  snapshots.read(1, 0, 1);
  disk.truncate(pathOf(1), frameAt(1) + 3);
  expect(() => snapshots.read(1, FRAME_CONTENT_BYTES, 10)).toThrow('damaged');
  await expect(snapshots.verify(1)).rejects.toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
});
