/** Reads a change capture with an unmodified FastStream while the primary is killed. */
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { clusterForTests } from './cluster.ts';
import { killPrimary } from './programs.ts';
import { PythonProgram } from './python.ts';

const STREAM = '__changes__:orders:0';
const PATIENCE = { timeout: 60_000 };
/** The number of acknowledged writes before and after each failover. */
const WRITES = 200;

const shop = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec:
  clusterMode: false
  tlsEnabled: false
  numReplicasPerShard: 1
  changeCaptures: [{name: orders, prefixes: ["order:"], groups: [faststream], whenFull: Refuse}]
`);

test('FastStream receives every acknowledged write despite failovers', {
  timeout: 300_000,
}, async () => {
  const client = new Redis(shop.endpoints[0]).on('error', () => {});
  onTestFinished(() => client.disconnect());
  await expect.poll(() => client.xlen(STREAM), PATIENCE).toBe(1);
  const acknowledged = ['set order:first 0'];
  await client.set('order:first', 0);
  // A delivery whose reply is lost leaves such a pending event.
  await client.xreadgroup('GROUP', 'faststream', 'reader', 'STREAMS', STREAM, '>');
  const consumer = new PythonProgram(shop, ['changes.py']);

  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const write = async (): Promise<void> => {
    for (let i = 0; !stop.signal.aborted; i++) {
      const reply = await client.set(`order:${i}`, i).catch(() => null);
      if (reply === 'OK') acknowledged.push(`set order:${i} ${i}`);
      await delay(5);
    }
  };
  const untilMoreEvents = async (): Promise<void> => {
    const wanted = acknowledged.length + WRITES;
    const progress = (): number => Math.min(acknowledged.length, consumer.lines.length);
    await expect.poll(progress, PATIENCE).toBeGreaterThan(wanted);
  };
  const writing = write();
  await untilMoreEvents();
  for (let round = 0; round < 2; round++) {
    await killPrimary(shop);
    await untilMoreEvents();
  }
  stop.abort();
  await writing;

  const missing = (): string[] => {
    const received = new Set(consumer.lines);
    return acknowledged.filter((event) => !received.has(event));
  };
  await expect.poll(missing, PATIENCE).toEqual([]);
  await expect.poll(async () => (await client.xpending(STREAM, 'faststream'))[0], PATIENCE).toBe(0);
});
