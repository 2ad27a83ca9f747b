/** Runs examples/orders-to-postgres with a real PostgreSQL, and compares its table with the orders after each fault. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Cluster } from 'ioredis';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { clusterForTests } from './cluster.ts';
import { Postgres } from './postgres.ts';
import { Program } from './program.ts';
import { RETRY_OPTIONS } from './programs.ts';

const ROOT = join(import.meta.dirname, '../..');
const EXAMPLE = join(ROOT, 'examples/orders-to-postgres');
const MANIFEST = readFileSync(join(EXAMPLE, 'shop.yaml'), 'utf8');
const STREAM = '__changes__:orders:0';
const PATIENCE = { timeout: 60_000, interval: 250 };
/** Exceeds the default `maxValueBytes`, so events omit it. */
const LONG_NOTE = 'x'.repeat(20_000);

/** Runs a program of the example. Its first line of output is its PID. */
function python(...args: string[]): Program {
  const words = ['-c', 'echo $$; exec "$@"', 'sh', join(ROOT, 'node_modules/.python/bin/python')];
  return new Program('sh', [...words, ...args], EXAMPLE, {});
}

async function kill(program: Program): Promise<void> {
  await expect.poll(() => program.lines).not.toEqual([]);
  process.kill(Number(program.lines[0]), 'SIGKILL');
  await program.finish();
}

async function untilMoreOrders({ lines }: Program): Promise<void> {
  const wanted = lines.length + 30;
  await expect.poll(() => lines.length, PATIENCE).toBeGreaterThan(wanted);
}

class Example {
  readonly url: string;
  readonly client: Cluster;
  readonly postgres: Postgres;
  readonly cluster: LocalCluster;
  consumer: Program;

  constructor(cluster: LocalCluster, postgres: Postgres) {
    const [{ host, port }] = cluster.endpoints;
    this.url = `redis://${host}:${port}`;
    this.cluster = cluster;
    this.postgres = postgres;
    this.client = new Cluster(cluster.endpoints, RETRY_OPTIONS).on('error', () => {});
    onTestFinished(() => this.client.disconnect());
    this.consumer = this.newConsumer();
  }

  newConsumer(): Program {
    return python('consumer.py', this.url, this.postgres.url);
  }

  /** Applies a manifest, and waits until the consumer has applied the resulting control event. */
  async apply(manifest: string, event: string): Promise<void> {
    await this.cluster.follow(defineClusters(parseManifests('test', manifest))[0]);
    await untilState(this, event);
  }

  async backfill(): Promise<void> {
    const args = ['capture', 'backfill', this.url, 'orders'];
    await promisify(execFile)(join(ROOT, 'bin/holdfast'), args);
    await untilState(this, 'synced');
  }

  async table(): Promise<Record<string, unknown>> {
    const sql = "SELECT coalesce(jsonb_object_agg(key, fields), '{}') FROM orders";
    return JSON.parse(await this.postgres.query(sql)) as Record<string, unknown>;
  }

  async pendingEvents(): Promise<unknown> {
    return (await this.client.xpending(STREAM, 'postgres'))[0];
  }

  async orders(): Promise<Record<string, unknown>> {
    const orders: Record<string, unknown> = {};
    for (const { kind, ports } of this.cluster.members()) {
      if (kind !== 'data') continue;
      const node = this.client.nodes().find(({ options }) => options.port === ports.client);
      for (const key of (await node?.keys('order:*')) ?? [])
        orders[key] ??= await this.client.hgetall(key);
    }
    return orders;
  }
}

async function untilState({ postgres }: Example, state: string): Promise<void> {
  await expect.poll(() => postgres.query('SELECT state FROM orders_feed'), PATIENCE).toBe(state);
}

/** Waits until the table equals the orders and no event is pending. */
async function expectEqual(example: Example): Promise<void> {
  await vi.waitFor(async () => {
    expect(await example.table()).toEqual(await example.orders());
    expect(await example.pendingEvents()).toBe(0);
  }, PATIENCE);
}

async function changeOrders(example: Example): Promise<void> {
  const { client } = example;
  await client.hset('order:new', { customer: 'Zoë "Z" 😀', status: 'unpaid', coupon: 'a' });
  await client.hdel('order:new', 'coupon');
  await client.hset('order:long', { note: LONG_NOTE });
  await client.hset('order:binary', { note: Buffer.of(0x61, 0xff) });
  await client.del('order:early:0');
  await client.pexpire('order:early:1', 200);
  await client.hset('cart:1', { status: 'open' });
  // This unit has more events than one read returns.
  const script = "for i = 1, 250 do redis.call('HSET', KEYS[1] .. i, 'cents', i) end";
  await client.eval(script, 1, 'order:{bulk}');
  await expect.poll(() => example.table(), PATIENCE).not.toHaveProperty(['order:early:1']);
  await expectEqual(example);
  const transactions = "SELECT count(DISTINCT xmin::text) FROM orders WHERE key LIKE '%{bulk}%'";
  expect(await example.postgres.query(transactions)).toBe('1');

  await client.hset('order:odd', { note: 'a\0' });
  await expect.poll(() => example.table()).toHaveProperty(['order:odd'], { note: 'a\ufffd' });
  await client.set('order:odd', 'not a hash');
  await expect.poll(() => example.table()).not.toHaveProperty(['order:odd']);
  await client.del('order:odd');
}

/** Runs the shop before, during and after the fault. Its paid orders must all reach the table. */
async function withShop(example: Example, fault: () => Promise<void>): Promise<void> {
  const shop = python('shop.py', example.url);
  await untilMoreOrders(shop);
  await fault();
  await untilMoreOrders(shop);
  await shop.terminate();
  await expectEqual(example);
  const table = await example.table();
  const paid = shop.lines.filter((line) => line.endsWith(' paid'));
  expect(paid).not.toEqual([]);
  for (const line of paid) expect(table[line.split(' ')[0]]).toMatchObject({ status: 'paid' });
}

async function injectFaults(example: Example): Promise<void> {
  const { cluster, postgres } = example;
  await withShop(example, async () => {
    await postgres.crash();
    await postgres.start();
  });
  await withShop(example, async () => {
    // Without PostgreSQL, the consumer is sure to leave pending events.
    await postgres.crash();
    await expect.poll(() => example.pendingEvents()).toBeGreaterThan(0);
    await kill(example.consumer);
    await postgres.start();
    example.consumer = example.newConsumer();
  });
  await withShop(example, async () => {
    for (const shard of new Set(cluster.members().map((member) => member.shard))) {
      await cluster.ready();
      expect(cluster.kill((await cluster.primaryOf(shard)) ?? '', 'SIGKILL')).toBe(true);
    }
    await cluster.ready();
  });
}

/** Delivers all events again, as a crash between the commit and `XACK` does for the last batch. */
async function repeatEvents(example: Example): Promise<void> {
  const { client, postgres } = example;
  const version = "SELECT xmin FROM orders WHERE key = 'order:new'";
  const before = await postgres.query(version);
  await kill(example.consumer);
  await client.xgroup('SETID', STREAM, 'postgres', '0');
  await client.hset('order:new', { status: 'paid' });
  const untouched = "SELECT xmin FROM orders WHERE key = 'order:long'";
  const written = await postgres.query(untouched);
  example.consumer = example.newConsumer();
  await expect.poll(() => postgres.query(version), PATIENCE).not.toBe(before);
  await expectEqual(example);
  expect(await postgres.query(untouched)).toBe(written);
}

describe.each([1, 2])('with %i shards', (shards) => {
  const captured = MANIFEST.replace('numShards: 1', `numShards: ${shards}`);
  const uncaptured = captured.slice(0, captured.indexOf('  changeCaptures:'));
  const cluster = clusterForTests(uncaptured);

  test('the table equals the orders after a backfill, changes, crashes and a gap', {
    timeout: 400_000,
  }, async () => {
    const example = new Example(cluster, await Postgres.create());
    const { client } = example;
    for (let i = 0; i < 50; i++) await client.hset(`order:early:${i}`, { cents: i });
    await client.hset('order:early:long', { note: LONG_NOTE });
    await example.apply(captured, 'start');
    expect(await example.table()).toEqual({});
    await example.backfill();
    expect(Object.keys(await example.table())).toHaveLength(51);
    await expectEqual(example);

    await changeOrders(example);
    await injectFaults(example);
    await repeatEvents(example);

    await example.apply(uncaptured, 'gap');
    await client.del('order:early:2');
    await client.hset('order:early:3', { status: 'shipped' });
    await example.apply(captured, 'start');
    expect(await example.table()).toHaveProperty(['order:early:2']);
    await example.backfill();
    await expectEqual(example);
  });
});
