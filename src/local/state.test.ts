import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { clusterMembers } from '#control/topology/members.ts';
import { clusterFiles, createFile, readJson, writeFile } from './files.ts';
import { choosePorts, LOOPBACK, portsOf } from './ports.ts';
import { acceptedCapacity, loadState, saveState } from './state.ts';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-state-'));
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

const members = (numReplicasPerShard: number) =>
  clusterMembers('shop', { numShards: 1, numReplicasPerShard, transactionLog: { copies: 3 } });

const anywhere = { basePort: 0, beside: [], defaultPort: 6379 };

test('ports and cluster id are kept between runs', async () => {
  const files = clusterFiles(directory, 'shop');
  const first = await loadState(files, members(1), anywhere);
  saveState(files, first);
  expect(await loadState(files, members(1), { ...anywhere, basePort: null })).toEqual(first);
  expect(await loadState(files, members(1), anywhere)).toEqual(first);
});

test('a different base port or member count changes the ports but keeps the cluster id', async () => {
  const files = clusterFiles(directory, 'shop');
  const first = await loadState(files, members(1), anywhere);
  saveState(files, first);
  const [{ client: base }] = await choosePorts(['data', 'data', 'data'], 0);
  const moved = await loadState(files, members(2), { ...anywhere, basePort: base });
  expect(moved.clusterId).toBe(first.clusterId);
  const names = members(2).map(({ name }) => name);
  expect(Object.keys(moved.ports)).toEqual(names);
  expect(names.map((name) => moved.ports[name].client)).toEqual([base, base + 1, base + 2]);
});

test('a stored client port that is in use is an error and is not reassigned', async () => {
  const files = clusterFiles(directory, 'shop');
  const first = await loadState(files, members(0), anywhere);
  saveState(files, first);
  const port = first.ports['shop-0001-001'].client;
  const thief = createServer();
  await new Promise<void>((resolve) => thief.listen(port, LOOPBACK, resolve));
  try {
    await expect(
      loadState(files, members(0), { ...anywhere, basePort: null }),
    ).rejects.toMatchObject({ port });
  } finally {
    await new Promise((resolve) => thief.close(resolve));
  }
});

test('ports of the released layout, far above the base port, are kept', async () => {
  const files = clusterFiles(directory, 'shop');
  const [{ client }] = await choosePorts(['data'], 0);
  const offsets = { client: 0, peer: 1000, metrics: 2000, admin: 3000, pulse: 4000 };
  const ports = Object.fromEntries(
    members(0).map(({ name, kind }, at) => [
      name,
      Object.fromEntries(
        Object.entries(offsets).map(([use, offset]) => [
          use,
          use === 'client' && kind === 'log' ? 0 : client + offset + at,
        ]),
      ),
    ]),
  );
  const kept = { clusterId: 'c', ports, settings: { revision: 3, hash: 'x' } };
  writeFile(files.state, JSON.stringify(kept));
  for (const basePort of [null, 0, client]) {
    const state = await loadState(files, members(0), { ...anywhere, basePort });
    expect(state).toMatchObject({ clusterId: 'c', ports, settings: { revision: 3, users: [] } });
    // A Sentinel port is added, which that release did not have.
    expect(state.ports['shop-0001-001'].sentinel).toBeGreaterThan(client + 4000);
  }
});

test('a cluster that grows keeps its base port', async () => {
  const files = clusterFiles(directory, 'shop');
  const first = await loadState(files, members(0), anywhere);
  saveState(files, first);
  const grown = await loadState(files, members(2), { ...anywhere, basePort: null });
  expect(grown.ports['shop-0001-001'].client).toBe(first.ports['shop-0001-001'].client);
});

test('a second cluster gets ports after the first one, and keeps or moves them as requested', async () => {
  const [shop, other] = ['shop', 'other'].map((name) => clusterFiles(directory, name));
  const first = await loadState(shop, members(0), anywhere);
  const beside = Object.values(first.ports);
  const next = (portsOf(beside).at(-1) ?? 0) + 1;
  const desired = { basePort: null, beside, defaultPort: 6379 };
  const second = await loadState(other, members(0), desired);
  expect(second.ports['shop-0001-001'].client).toBe(next);
  saveState(other, second);
  expect(await loadState(other, members(0), desired)).toEqual(second);
  expect(await loadState(other, members(0), { ...desired, basePort: next })).toEqual(second);
  const moved = await loadState(other, members(0), { ...desired, basePort: next + 100 });
  expect(moved.ports['shop-0001-001'].client).toBe(next + 100);
  // This cluster had the same ports as the first one when it ran alone.
  saveState(other, first);
  const clear = portsOf(Object.values((await loadState(other, members(0), desired)).ports));
  expect(clear.filter((port) => portsOf(beside).includes(port))).toEqual([]);
});

test('a formed cluster keeps data tiering on or off, and its capacity can only grow', () => {
  const files = clusterFiles(directory, 'shop');
  const state = { clusterId: 'c', ports: {}, settings: null };
  const accepted = (capacity: string) => acceptedCapacity(files, { dataTiering: { capacity } });
  saveState(files, state);
  // A start that formed no shard has decided nothing.
  const tierCapacityBytes = accepted('2Gi');
  createFile(files.identity('0001'), '{"shard":"0001"}');
  expect(acceptedCapacity(files, {})).toBeUndefined();
  expect(() => accepted('2Gi')).toThrow('was created without data tiering');
  saveState(files, { ...state, tierCapacityBytes });
  expect(() => acceptedCapacity(files, {})).toThrow('capacity of 2Gi, which cannot be removed');
  expect(() => accepted('1Gi')).toThrow('capacity of 2Gi, which cannot be lowered');
  expect([accepted('2048Mi'), accepted('3Gi')]).toEqual([2 * 2 ** 30, 3 * 2 ** 30]);
});

test('the first writer of a bootstrap record wins', () => {
  const path = clusterFiles(directory, 'shop').identity('0001');
  expect(createFile(path, '{"first":true}')).toBe(true);
  expect(createFile(path, '{"second":true}')).toBe(false);
  expect(readJson(path)).toEqual({ first: true });
});
