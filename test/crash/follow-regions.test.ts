/** Tests the manual's arrangement for several regions. Each region is a data folder, and they share an archive. */
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { LocalCluster } from '#local/cluster.ts';
import {
  call,
  dataFolder,
  holdfast,
  IS_FULL,
  localCluster,
  PATIENTLY,
} from './follow-redis/target.ts';

async function start(region: string, name: string, spec = {}): Promise<LocalCluster> {
  const pointInTimeRecovery = { retentionDays: 1, intervalSeconds: 1 };
  const cluster = localCluster(region, name, { ...spec, pointInTimeRecovery });
  await cluster.start();
  await vi.waitUntil(() => cluster.archiving.health()?.condition.status === 'True', PATIENTLY);
  return cluster;
}

function startStandby(region: string, clusterName: string): Promise<LocalCluster> {
  return start(region, clusterName, { follow: { archive: { clusterName } } });
}

function add({ endpoints }: LocalCluster, amount: number): Promise<string> {
  return call(endpoints[0].port, 'INCRBY', 'n', String(amount));
}

async function untilCount({ endpoints }: LocalCluster, count: string): Promise<void> {
  await expect
    .poll(() => call(endpoints[0].port, 'GET', 'n'), PATIENTLY)
    .toBe(`$${count.length}\r\n${count}\r\n`);
}

test.runIf(IS_FULL)(
  "two regions keep standbys of each other's cluster, and one takes over after the loss of the other",
  { timeout: 300_000 },
  async () => {
    const [location, east, west] = [dataFolder(), dataFolder(), dataFolder()];
    for (const region of [east, west]) symlinkSync(location, join(region, 'volume.backups'));
    const eastSource = await start(east, 'shop-east');
    const westSource = await start(west, 'shop-west');
    const standbyInEast = await startStandby(east, 'shop-west');
    const standbyInWest = await startStandby(west, 'shop-east');

    expect(await add(eastSource, 1)).toBe(':1\r\n');
    expect(await add(westSource, 100)).toBe(':100\r\n');
    await untilCount(standbyInWest, '1');
    await untilCount(standbyInEast, '100');
    expect(await add(standbyInWest, 1)).toMatch(/^-READONLY/);
    expect(await add(standbyInEast, 1)).toMatch(/^-READONLY/);

    await Promise.all([eastSource.stop(), standbyInEast.stop()]);
    expect(await add(westSource, 100)).toBe(':200\r\n');
    await holdfast(west, 'promote', 'shop-east', '--force', '--yes');
    expect(await add(standbyInWest, 1)).toBe(':2\r\n');
    expect(await add(westSource, 100)).toBe(':300\r\n');

    await untilCount(await startStandby(east, 'shop-west'), '300');
  },
);
