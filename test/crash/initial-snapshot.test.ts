/**
 * Tests a member that is killed while its shard is formed from an initial snapshot. After each step, the next start
 * must continue from the files on disk or report what is missing. The disk is encrypted, including the staged snapshot.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { freePort } from '#base/testing/free-port.ts';
import { NODE_MAIN } from '#local/programs.ts';
import type { BootstrapRecord } from '#protocol/admin/wire.ts';
import type { MemberStatus } from '#node/admin/handler.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { openIdentity } from '#node/log/identity.ts';
import { openLog } from '#node/log/open.ts';
import { moveSnapshots } from '#node/log/snapshot/files.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';

const KEYS = 100;
const SECRET = 'must not be readable on disk';
const parent = mkdtempSync(join(tmpdir(), 'holdfast-forming-'));
writeFileSync(join(parent, 'keys'), `first ${'ab'.repeat(32)}\n`);
const cleanups: (() => unknown)[] = [];
afterAll(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
  rmSync(parent, { recursive: true, force: true });
});

interface Running {
  status(): Promise<MemberStatus>;
  ask(method: string, path: string, body?: string | Uint8Array): Promise<Record<string, unknown>>;
  kill(): Promise<unknown>;
}

/** Runs a member on the data in `name`. */
async function run(name: string): Promise<Running> {
  const adminPort = await freePort();
  const values: Record<string, string> = {
    member: 'new-0001-001',
    shard: '0001',
    cluster: 'new',
    'data-dir': join(parent, name),
    'segment-bytes': '65536',
    'encryption-key-file': join(parent, 'keys'),
  };
  for (const port of ['client', 'peer', 'pulse', 'metrics']) values[`${port}-port`] = '0';
  for (const host of ['client', 'peer', 'metrics', 'admin']) values[`${host}-host`] = '127.0.0.1';
  values['admin-port'] = String(adminPort);
  const args = Object.entries(values).flatMap(([option, value]) => [`--${option}`, value]);
  const child = spawn(process.execPath, [NODE_MAIN, ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  const kill = (): Promise<unknown> => {
    child.kill('SIGKILL');
    return exited;
  };
  cleanups.push(kill);
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  const ask: Running['ask'] = async (method, path, body) => {
    const init = { method, ...(body === undefined ? {} : { body }) };
    for (;;) {
      const answer = await fetch(`http://127.0.0.1:${adminPort}${path}`, init).catch(() => null);
      if (answer !== null) return (await answer.json()) as Record<string, unknown>;
      if (child.exitCode !== null) throw new Error(`the member ended: ${lines.join('\n')}`);
      await sleep(20);
    }
  };
  const status = async (): Promise<MemberStatus> =>
    (await ask('GET', '/v1/status')) as unknown as MemberStatus;
  return { status, ask, kill };
}

async function expectPrimary(member: Running): Promise<void> {
  await member.status();
  const serves = async (): Promise<boolean> => (await member.status()).role === 'primary';
  await expect.poll(serves, { timeout: 120_000 }).toBe(true);
  expect(await member.status()).toMatchObject({ keys: KEYS, seed: null });
}

function contains(folder: string, text: string): boolean {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true });
  return files
    .filter((file) => file.isFile())
    .some((file) => readFileSync(join(file.parentPath, file.name)).includes(text));
}

test('a member recovers from a kill after each step of forming a shard', async () => {
  const first = await run('held');
  const { memberId } = await first.status();
  const driver = new Driver('primary');
  for (let i = 0; i < KEYS; i++) driver.set(`key${i}`, SECRET);
  const seed = fileOf(driver.keyspace, {
    ...HEAD,
    clusterId: 'c',
    shard: '0001',
    index: 1,
    term: 1,
    configIndex: 0,
    membership: { voters: [memberId], learners: [] },
    settings: new Uint8Array(0),
  });
  expect(await first.ask('PUT', '/v1/seed?offset=0', seed)).toEqual({});
  const body = JSON.stringify({ sizeBytes: seed.length });
  const finish = async (): Promise<unknown> =>
    (await first.ask('POST', '/v1/seed', body))['digest'];
  await expect.poll(finish, { timeout: 120_000 }).toHaveLength(32);
  const digest = String(await finish());
  const record: BootstrapRecord = {
    clusterId: 'c',
    shard: '0001',
    createdAt: '2026-01-02T03:04:05.678Z',
    voters: [{ name: 'new-0001-001', memberId, kind: 'data', host: '127.0.0.1', peerPort: 1 }],
    slots: [[0, 16383]],
    seed: { digest },
  };
  const other = JSON.stringify({ ...record, seed: { digest: 'f'.repeat(32) } });
  expect(await first.ask('POST', '/v1/bootstrap', other)).toMatchObject({ error: 'OtherSeed' });
  await first.kill();
  expect(contains(join(parent, 'held'), SECRET)).toBe(false);

  const steps = {
    log: (folder: string) =>
      openLog({
        directory: join(folder, 'log'),
        segmentBytes: 65_536,
        onPersisted: () => undefined,
        onFailed: () => undefined,
      }).log.close(),
    record: (folder: string) => {
      const identity = openIdentity<BootstrapRecord>(folder);
      identity.form(record);
      identity.close();
    },
    file: (folder: string) => moveSnapshots(join(folder, 'seed'), join(folder, 'snapshots')),
  };
  const after = async (name: string, ...done: (keyof typeof steps)[]): Promise<Running> => {
    const folder = join(parent, name);
    cpSync(join(parent, 'held'), folder, { recursive: true });
    for (const step of done) await steps[step](folder);
    return await run(name);
  };
  const unformed = await after('log', 'log');
  expect(await unformed.status()).toMatchObject({ formed: false, seed: { digest } });
  expect(await unformed.ask('POST', '/v1/bootstrap', JSON.stringify(record))).toEqual({});
  await expectPrimary(unformed);
  await unformed.kill();
  const expectRecovery = async (name: string, ...done: (keyof typeof steps)[]): Promise<void> => {
    const member = await after(name, ...done);
    await expectPrimary(member);
    await member.kill();
    expect(contains(join(parent, name), SECRET)).toBe(false);
  };
  await Promise.all([
    expectRecovery('record', 'log', 'record'),
    expectRecovery('file', 'log', 'record', 'file'),
  ]);

  cpSync(join(parent, 'held'), join(parent, 'lost'), { recursive: true });
  rmSync(join(parent, 'lost', 'seed'), { recursive: true });
  for (const step of ['log', 'record'] as const) await steps[step](join(parent, 'lost'));
  const lost = await run('lost');
  const damage = async () => (await lost.status()).damage?.code;
  await expect.poll(damage, { timeout: 60_000 }).toBe('LOG_LOST');
}, 300_000);
