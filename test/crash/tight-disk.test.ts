/**
 * Tests that a volume with space for two snapshots of a full keyspace and a short log is enough for sustained writes.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { test } from 'vitest';
import { SmallDisk, whyNoSmallDisks } from './small-disk.ts';
import { makeCluster } from './trial.ts';

const MIB = 2 ** 20;
const MEMORY_BYTES = 48 * MIB;
const DISK_BYTES = 2 * MEMORY_BYTES + 32 * MIB;
const NODE_OPTIONS = {
  maxmemory: MEMORY_BYTES,
  segmentBytes: MIB,
  diskReserveBytes: 4 * MIB,
  snapshotLogBytes: 4 * MIB,
};
const MEMBERS = ['crash-0001-001', 'crash-0001-002', 'crash-0001-l01'];
const VALUE_BYTES = 4096;
/** Enough keys to nearly fill the memory. */
const KEYS = 10_500;
const KEYS_AT_ONCE = 100;
/**
 * The pause between pipelines. A disk of this size fills within seconds, and members check free space once a second.
 */
const PAUSE_MS = 40;
/** How often each key is written. The log totals three times the memory size. */
const TIMES = 3;
/** Members check free space once a second, and a snapshot takes a few seconds. */
const MAX_WAITED_MS = 30_000;

/** Returns false if any write was refused. */
async function writeAll(client: Redis, from: number): Promise<boolean> {
  const batch = client.pipeline();
  for (let i = from; i < from + KEYS_AT_ONCE; i++) {
    batch.set(`key:${i % KEYS}`, String(i).padStart(VALUE_BYTES, '.'));
  }
  const replies = (await batch.exec()) ?? [];
  return replies.every(([error]) => error === null);
}

test.runIf(whyNoSmallDisks() === null)(
  'a full keyspace is overwritten repeatedly, and no write is refused for long',
  { timeout: 180_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-tight-'));
    const disks = MEMBERS.map(
      (name) => new SmallDisk(join(directory, 'crash', name, 'data'), DISK_BYTES),
    );
    const cluster = makeCluster(directory, { standalone: true, nodeOptions: NODE_OPTIONS });
    try {
      await cluster.start();
      const [{ host, port }] = cluster.endpoints;
      const client = new Redis({ host, port });
      let refusals = 0;
      for (let i = 0; i < TIMES * KEYS; i += KEYS_AT_ONCE) {
        const beganMs = performance.now();
        await sleep(PAUSE_MS);
        while (!(await writeAll(client, i))) {
          refusals++;
          if (performance.now() - beganMs > MAX_WAITED_MS) throw new Error(`refused at ${i}`);
          await sleep(50);
        }
      }
      console.log(`${refusals} times some writes came faster than disks were cleared`);
      client.disconnect();
    } finally {
      await cluster.stop();
      for (const disk of disks) disk.unmount();
      rmSync(directory, { recursive: true, force: true });
    }
  },
);
