/** Adds a change capture to a running cluster with two shards, and uses it through the CLI. */
import { expect, onTestFinished, test } from 'vitest';
import { lineOf } from '../docs/excerpts.ts';
import { memoryCluster, Namespace } from './cluster.ts';
import { Terminal } from './pasted.ts';
import { PROJECT_FOLDER } from './images.ts';

const ORDERS = { name: 'orders', prefixes: ['order:'], groups: ['warehouse'] };
const POLL = { timeout: 90_000, interval: 1000 };

test('a capture starts, reports its backlog, and keeps its definition after a mistake', async () => {
  const namespace = await Namespace.create('e2e-change-capture');
  onTestFinished(() => namespace.drop());
  const terminal = await Terminal.open(namespace);
  onTestFinished(() => terminal.close());
  const run = (line: string) => terminal.paste(`${PROJECT_FOLDER}/bin/${line.trim()}`);
  const ask = (command: string) => run(`holdfast connect shop -- ${command}`);
  const declare = (...changeCaptures: object[]) =>
    namespace.apply(
      memoryCluster('shop', { numShards: 2, numReplicasPerShard: 0, changeCaptures }),
    );
  const reasonOf = async (condition: string) =>
    (await namespace.cluster('shop')).status.conditions.find(({ type }) => type === condition)
      ?.reason;

  await declare();
  await namespace.ready('shop');
  await ask('set order:1 earlier');
  await declare(ORDERS);
  await expect.poll(() => reasonOf('CapturesHealthy'), POLL).toBe('Capturing');
  // These keys are on different shards.
  for (const key of ['order:{a}', 'order:{b}']) await ask(`set '${key}' later`);
  await run(lineOf('docs/how-to/change-capture.md', 'holdfast capture backfill'));
  const events = await ask('xrange __changes__:orders:0 - +');
  expect(events.match(/(?<=^op\n).*/gm)?.join()).toBe('start,set,set,read,read,read,synced');
  expect(await run('holdfast status shop')).toMatch(/orders.*\b7\b.*warehouse/);

  await expect(declare({ ...ORDERS, partitions: 2 })).rejects.toThrow('cannot be changed');
  await declare({ ...ORDERS, maxBytes: '1Ti' });
  await expect.poll(() => reasonOf('Accepted'), POLL).toBe('CaptureRefused');
  expect(await reasonOf('CapturesHealthy')).toBe('Capturing');
}, 400_000);
