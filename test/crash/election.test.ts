/**
 * Tests which primary a member advertises to clients while its shard has none
 * (src/node/shard/slots/advertised-primary.ts).
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterEach, expect, test } from 'vitest';
import type { LocalCluster } from '#local/cluster.ts';
import { makeCluster, SHARD } from './trial.ts';

/** The only slot range of a cluster with one shard. */
const ALL_SLOTS = '0-16383';
const WITHIN_MS = 30_000;
const closing: (() => Promise<unknown> | void)[] = [];

afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

interface Shard {
  readonly cluster: LocalCluster;
  readonly primary: string;
  readonly replica: string;
  readonly log: string;
  readonly portOf: (name: string) => number;
  /** Connected to the replica. */
  readonly client: Redis;
}

async function startShard(): Promise<Shard> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-election-'));
  closing.push(() => rmSync(directory, { recursive: true, force: true }));
  const cluster = makeCluster(directory);
  closing.push(() => cluster.stop());
  await cluster.start();
  const primary = (await cluster.primaryOf(SHARD)) ?? '';
  const members = cluster.members();
  const replica = members.find(({ name, kind }) => kind === 'data' && name !== primary)?.name ?? '';
  const log = members.find(({ kind }) => kind === 'log')?.name ?? '';
  const portOf = (name: string): number =>
    members.find((member) => member.name === name)?.ports.client ?? 0;
  const client = new Redis({ port: portOf(replica), retryStrategy: () => null });
  client.on('error', () => {});
  closing.push(() => client.disconnect());
  return { cluster, primary, replica, log, portOf, client };
}

/** Returns the port that CLUSTER SLOTS lists first, as the primary, for each slot range. */
async function firstPorts(client: Redis): Promise<Record<string, number>> {
  const ranges = await client.cluster('SLOTS');
  return Object.fromEntries(ranges.map(([from, to, first]) => [`${from}-${to}`, first[1]]));
}

/** Polls until `port` is listed first. Until then, the first port must be one of `before`. */
async function untilFirst(client: Redis, port: number, before: readonly number[]): Promise<void> {
  const deadlineMs = performance.now() + WITHIN_MS;
  for (;;) {
    const first = await firstPorts(client);
    expect(Object.keys(first)).toEqual([ALL_SLOTS]);
    if (first[ALL_SLOTS] === port) return;
    expect(before).toContain(first[ALL_SLOTS]);
    expect(performance.now()).toBeLessThan(deadlineMs);
    await delay(5);
  }
}

/**
 * Returns the reply to a write. Retries on CLUSTERDOWN, because on a slow machine an election can take longer than a
 * command is held.
 */
async function write(client: Redis): Promise<string> {
  const deadlineMs = performance.now() + WITHIN_MS;
  for (;;) {
    const answer = await client.set('k', 'v').catch(String);
    if (!answer.includes('CLUSTERDOWN') || performance.now() > deadlineMs) return answer;
  }
}

test('during an election a replica advertises itself as the primary, and eventually serves the write', {
  timeout: 120_000,
}, async () => {
  const { cluster, primary, replica, portOf, client } = await startShard();
  expect(await firstPorts(client)).toEqual({ [ALL_SLOTS]: portOf(primary) });
  cluster.kill(primary, 'SIGSTOP');
  try {
    await untilFirst(client, portOf(replica), [portOf(primary)]);
    expect(await write(client)).toBe('OK');
    expect(await cluster.primaryOf(SHARD)).toBe(replica);
  } finally {
    cluster.kill(primary, 'SIGCONT');
  }
});

test('a replica without a majority advertises the last primary and reports the slots as failed', {
  timeout: 120_000,
}, async () => {
  const { cluster, primary, replica, log, portOf, client } = await startShard();
  for (const name of [primary, log]) cluster.kill(name, 'SIGSTOP');
  try {
    await untilFirst(client, portOf(replica), [portOf(primary)]);
    await untilFirst(client, portOf(primary), [portOf(replica)]);
    const info = await client.cluster('INFO');
    expect(info).toContain('cluster_state:fail');
    expect(info).toContain('cluster_slots_fail:16384');
    await expect(client.set('k', 'v')).rejects.toThrow('CLUSTERDOWN');
  } finally {
    for (const name of [primary, log]) cluster.kill(name, 'SIGCONT');
  }
  await cluster.ready();
  const { endpoints } = cluster;
  expect(endpoints.map(({ port }) => port)).toContain((await firstPorts(client))[ALL_SLOTS]);
});
