import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openIoredis } from '../wire/clients.ts';
import { SmallDisk, whyNoSmallDisks } from './small-disk.ts';
import { makeCluster } from './trial.ts';

const MIB = 1024 * 1024;
const MEMBERS = ['crash-0001-001', 'crash-0001-l01', 'crash-0001-l02'];
const POLLING = { timeout: 60_000, interval: 10 };

test.runIf(whyNoSmallDisks() === null)(
  'with full disks only the primary passes the readiness probe, and no member reports ready to the operator',
  { timeout: 180_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-crash-'));
    const disks = MEMBERS.map(
      (name) => new SmallDisk(join(directory, 'crash', name, 'data'), 32 * MIB),
    );
    // The reserve is one segment, as by default.
    const nodeOptions = { segmentBytes: MIB, diskReserveBytes: MIB };
    const cluster = makeCluster(directory, { numReplicasPerShard: 0, nodeOptions });
    onTestFinished(async () => {
      await cluster.stop();
      for (const disk of disks) disk.unmount();
      rmSync(directory, { recursive: true, force: true });
    });
    await cluster.start();
    const readiness = (): Promise<string[]> =>
      Promise.all(
        cluster.members().map(async ({ name, ports }) => {
          const { ready } = await cluster.statusOf(name);
          const probe = await fetch(`http://127.0.0.1:${ports.metrics}/readyz`);
          return `${ready}, ${(await probe.text()).trim()}`;
        }),
      );
    const writer = openIoredis(cluster);
    await writer.set('kept', 'value');
    for (const disk of disks) disk.fill(0);
    const full = ['false, ok', 'false, the disk is full', 'false, the disk is full'];
    const write = (): Promise<string> => writer.set('large', Buffer.alloc(MIB / 8)).catch(String);
    await expect.poll(write, POLLING).toMatch(/OOM/);
    await expect.poll(readiness, POLLING).toEqual(full);

    const newcomer = openIoredis(cluster);
    expect(await newcomer.get('kept')).toBe('value');
    expect(await newcomer.del('large')).toBe(1);
    for (const disk of disks) disk.free();
    await expect.poll(readiness, POLLING).toEqual(MEMBERS.map(() => 'true, ok'));
  },
);
