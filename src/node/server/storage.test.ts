import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { withDefaults } from '#protocol/config/arguments.ts';
import { Storage } from './storage.ts';

test('opening an existing log reports its progress, because it blocks the timer of /livez', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'holdfast-storage-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }));
  const options = withDefaults({
    member: 'a',
    shard: '0001',
    cluster: 'c',
    dataDir,
    segmentBytes: 64 * 1024,
  });
  const clock = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
  const reportsOfOpening = async (): Promise<number> => {
    let reports = 0;
    const events = { persisted() {}, loaded() {}, failed() {}, opening: () => reports++ };
    const storage = new Storage(options, 'portable', pino({ enabled: false }), clock, events);
    await storage.open();
    await storage.close();
    return reports;
  };
  await reportsOfOpening();
  expect(await reportsOfOpening()).toBeGreaterThan(0);
});
