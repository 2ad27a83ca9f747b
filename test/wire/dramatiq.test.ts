/** Runs Dramatiq producers and workers while the primary that stores the queue is killed. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { killPrimaryOf, threeShards } from './programs.ts';
import { PythonProgram } from './python.ts';

const shop = threeShards();
/** The number of orders that are enqueued before the primary is killed, and again afterward. */
const ORDERS = 150;
const PROCESSES = 2;
const THREADS = 4;
/** The maximum number of requests in flight when the primary is killed: one for each producer and worker thread. */
const ASKING = 4 + PROCESSES * (THREADS + 2);
const PATIENCE = { timeout: 120_000 };

test('Dramatiq: every order is shipped despite a failover', {
  timeout: 300_000,
}, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-orders-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'shipped');
  writeFileSync(file, '');
  const shipped = (): number[] => readFileSync(file, 'utf8').split('\n').slice(0, -1).map(Number);
  const start = (args: readonly string[], heartbeatTimeoutMs: number): PythonProgram =>
    new PythonProgram(shop, args, {
      SHIPPED_FILE: file,
      HEARTBEAT_TIMEOUT_MS: `${heartbeatTimeoutMs}`,
    });
  const workers = `-m dramatiq orders --processes ${PROCESSES} --threads ${THREADS}`.split(' ');

  const first = start(workers, 60_000);
  const producer = start(['orders.py'], 60_000);
  const taken = producer.lines;
  await expect
    .poll(() => Math.min(taken.length, shipped().length), PATIENCE)
    .toBeGreaterThan(ORDERS);
  await killPrimaryOf(shop, '{shop}');
  const before = taken.length;
  await expect.poll(() => taken.length, PATIENCE).toBeGreaterThan(before + ORDERS);
  await producer.finish();
  // If the reply that assigns a message is lost, Dramatiq redelivers the message only after that worker has exited.
  await first.terminate();
  start(workers, 5000);
  const missing = (): string[] => {
    const done = new Set(shipped());
    return taken.filter((order) => !done.has(Number(order)));
  };
  await expect.poll(missing, PATIENCE).toEqual([]);

  const all = shipped();
  expect(all.length - new Set(all).size).toBeLessThanOrEqual(ASKING);
});
