/**
 * Randomized crash test for the snapshot directory. It creates, publishes, abandons and removes files on a simulated
 * disk. At a random moment the process is killed, the power fails, or the disk fails or fills up. Afterward every
 * listed file must be intact, and every file reported as published must be listed.
 */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { SimulatedDisk, systemError } from '#node/log/testing/simulated-disk.ts';
import type { SnapshotSink } from '#node/shard/ports.ts';
import { openSnapshots, type SnapshotDirectory } from './files.ts';

interface Making {
  readonly index: number;
  readonly sink: SnapshotSink;
}

class CrashRun {
  readonly #random: Prng;
  disk = new SimulatedDisk();
  snapshots: SnapshotDirectory;
  #nextIndex = 1;
  #making: Making[] = [];
  /** The bytes written for each index, whether or not the file was published. */
  readonly #contents = new Map<number, number[]>();
  /** Reported published, and not removed since. */
  readonly #kept = new Set<number>();
  published = 0;
  failed = 0;

  constructor(random: Prng) {
    this.#random = random;
    this.snapshots = this.#open();
  }

  #open(): SnapshotDirectory {
    this.disk.eager = true;
    const snapshots = openSnapshots({ directory: '/snapshots', files: this.disk });
    this.disk.eager = false;
    const faulty = this.#random.chance(0.3);
    this.disk.fault = (operation) =>
      faulty && this.#random.chance(0.03) ? systemError('EIO', operation) : null;
    this.disk.capacityBytes = this.#random.chance(0.2) ? 400_000 : 1 << 30;
    return snapshots;
  }

  async act(): Promise<void> {
    const what = this.#random.below(20);
    if (what === 0 && this.#making.length < 3) this.#create();
    else if (what < 6) this.#write();
    else if (what === 6) this.#publish();
    else if (what === 7 && this.#random.chance(0.3)) this.#take()?.sink.abandon();
    else if (what === 8 && this.#random.chance(0.3)) this.#remove();
    else this.disk.step();
    if (this.#random.chance(0.8)) await settle();
  }

  #create(): void {
    const index = this.#nextIndex++;
    this.#contents.set(index, []);
    this.#making.push({ index, sink: this.snapshots.create(index, 1) });
  }

  #write(): void {
    if (this.#making.length === 0) return;
    const { index, sink } = this.#making[this.#random.below(this.#making.length)];
    const bytes = new Uint8Array(this.#random.below(this.#random.chance(0.3) ? 90_000 : 900));
    bytes.fill(this.#random.below(256));
    this.#contents.get(index)?.push(...bytes);
    sink.write(bytes);
    bytes.fill(0);
  }

  #take(): Making | undefined {
    return this.#making.splice(this.#random.below(this.#making.length), 1)[0];
  }

  #publish(): void {
    const making = this.#take();
    if (making === undefined) return;
    const { snapshots } = this;
    making.sink.publish((error) => {
      if (snapshots !== this.snapshots) return;
      if (error === null) {
        this.published++;
        // The file is listed just before this callback runs, and may already have been removed.
        const listed = snapshots.files.some(({ index }) => index === making.index);
        if (listed) this.#kept.add(making.index);
      } else {
        this.failed++;
        assert.ok(!snapshots.files.some(({ index }) => index === making.index));
      }
    });
  }

  #remove(): void {
    const { files } = this.snapshots;
    if (files.length === 0) return;
    const { index } = files[this.#random.below(files.length)];
    this.snapshots.remove(index);
    this.#kept.delete(index);
  }

  async crash(): Promise<void> {
    const killed = this.#random.chance(0.5);
    const next = killed ? this.disk.killed(this.#random) : this.disk.powerCut(this.#random);
    const { snapshots, disk } = this;
    this.disk = next;
    this.#making = [];
    this.snapshots = this.#open();
    disk.die();
    disk.eager = true;
    await snapshots.close();
    this.#check();
  }

  #check(): void {
    const listed = new Set<number>();
    assert.deepEqual(this.snapshots.damaged, []);
    for (const { index, sizeBytes } of this.snapshots.files) {
      listed.add(index);
      const bytes = this.snapshots.read(index, 0, sizeBytes + 1);
      assert.equal(bytes.length, sizeBytes);
      assert.ok(Buffer.compare(bytes, Uint8Array.from(this.#contents.get(index) ?? [])) === 0);
    }
    for (const index of this.#kept) assert.ok(listed.has(index), `file ${index} was published`);
    // Also track files whose publication was not reported, or whose removal was not durable, before the crash.
    this.#kept.clear();
    for (const index of listed) this.#kept.add(index);
    const temporary = this.disk.list('/snapshots').filter((name) => name.endsWith('.tmp'));
    assert.deepEqual(temporary, []);
  }
}

function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

const SEEDS = scaled(6, 48);

test('after any crash every listed snapshot is intact, and every published snapshot is listed', {
  timeout: 60_000 + SEEDS * 10_000,
}, async () => {
  let published = 0;
  let failed = 0;
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const random = new Prng(seed);
    const run = new CrashRun(random);
    try {
      for (let round = 0; round < 12; round++) {
        for (let actions = random.below(250); actions > 0; actions--) await run.act();
        await run.crash();
      }
    } catch (error) {
      throw new Error(`SEED=${seed} fails`, { cause: error });
    }
    published += run.published;
    failed += run.failed;
  }
  // Check that both outcomes were covered.
  expect(published).toBeGreaterThan(SEEDS >= 6 ? 20 : -1);
  expect(failed).toBeGreaterThan(SEEDS >= 6 ? 2 : -1);
});
