/** Tests how local mode handles real members that have damaged data or are stuck. */
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type ClusterEvent, LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { requestRecovery } from '#local/recovery.ts';

const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {clusterMode: false, numReplicasPerShard: 1, aclName: open-access, tlsEnabled: false}
`;
const KEYS = 200;
const POLLING = { timeout: 60_000, interval: 100 };

const directory = mkdtempSync(join(tmpdir(), 'holdfast-damage-'));
const events: ClusterEvent[] = [];
const cluster = new LocalCluster({
  definition: defineClusters(parseManifests('test', MANIFEST))[0],
  directory,
  basePort: 0,
  nodeOptions: { segmentBytes: 64 * 1024, livenessSilenceMs: 5000, enableTestCommands: 'yes' },
  onEvent: (event) => events.push(event),
});

beforeAll(async () => {
  await cluster.start();
  const client = connect(await dataMember('primary'));
  for (let i = 0; i < KEYS; i++) await client.set(`k${i}`, 'x'.repeat(1000));
  client.disconnect();
}, 120_000);

afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true, force: true });
});

async function dataMember(role: 'primary' | 'replica'): Promise<string> {
  const primary = await cluster.primaryOf('0001');
  const found = cluster
    .members()
    .find(({ name, kind }) => kind === 'data' && (name === primary) === (role === 'primary'));
  if (found === undefined) throw new Error(`there is no ${role}`);
  return found.name;
}

function connect(member: string): Redis {
  const port = cluster.members().find(({ name }) => name === member)?.ports.client ?? 0;
  return new Redis({ host: '127.0.0.1', port, retryStrategy: null }).on('error', () => {});
}

const dataOf = (member: string): string => join(directory, 'shop', member, 'data');
const statusOf = (member: string) => cluster.statusOf(member).catch(() => null);

/** Inverts some bytes; a second call restores them. */
function invert(file: string, offset: number): void {
  const bytes = readFileSync(file);
  for (let at = offset; at < offset + 8; at++) bytes[at] ^= 0xff;
  writeFileSync(file, bytes);
}

function damageFirstSegment(data: string): void {
  const [first] = readdirSync(join(data, 'log'))
    .filter((name) => name.startsWith('segment-'))
    .toSorted();
  invert(join(data, 'log', first), 4096 + 40);
}

function segmentsDigest(log: string): string {
  const hash = createHash('sha256');
  for (const name of readdirSync(log).toSorted()) {
    if (/^segment-\d+$/.test(name)) hash.update(name).update(readFileSync(join(log, name)));
  }
  return hash.digest('hex');
}

/** Changes a member's files while its process is frozen, and restarts it. */
function restartWith(member: string, change: (data: string) => void): void {
  cluster.kill(member, 'SIGSTOP');
  change(dataOf(member));
  cluster.kill(member, 'SIGKILL');
}

/** Waits until the member votes under another memberId and the old one is removed. */
async function rebuilt(member: string, oldId: string): Promise<void> {
  await expect
    .poll(async () => {
      const status = await statusOf(member);
      return status?.ready === true && status.voters.length === 3 && !status.voters.includes(oldId);
    }, POLLING)
    .toBe(true);
}

test.each([
  ['an old log segment of the primary', 'primary', 'LOG_CORRUPT', damageFirstSegment],
  [
    'identity.json',
    'replica',
    'IDENTITY_CORRUPT',
    (data: string) => invert(join(data, 'identity.json'), 0),
  ],
  [
    'a missing log',
    'replica',
    'LOG_LOST',
    (data: string) => renameSync(join(data, 'log'), join(data, 'elsewhere')),
  ],
] as const)(
  'a member is rebuilt and its files are kept: %s',
  async (_, role, code, damage) => {
    const member = await dataMember(role);
    const { memberId } = await cluster.statusOf(member);
    const restarts = cluster.restartsOf(member);
    events.length = 0;
    restartWith(member, damage);
    await rebuilt(member, memberId);
    expect((await cluster.statusOf(member)).keys).toBe(KEYS);
    expect(cluster.restartsOf(member) - restarts).toBe(2);
    const reported = events.filter((event) => event.type === 'damaged');
    expect(reported).toMatchObject([{ member, code }]);
    const kept = readdirSync(reported[0].keptIn);
    expect(kept).toContain('bootstrap.json');
    expect(kept.includes('log')).toBe(code !== 'LOG_LOST');
    expect(kept.includes('identity.json')).toBe(code === 'IDENTITY_CORRUPT');
  },
  120_000,
);

test('without a healthy majority damaged data is left untouched, until the majority is back', async () => {
  const [one, other] = [await dataMember('primary'), await dataMember('replica')];
  const { memberId } = await cluster.statusOf(one);
  events.length = 0;
  for (const member of [one, other]) cluster.kill(member, 'SIGSTOP');
  for (const member of [one, other]) restartWith(member, damageFirstSegment);
  const before = segmentsDigest(join(dataOf(one), 'log'));
  const waiting = (): string => events.findLast((event) => event.type === 'waiting')?.why ?? '';
  await expect
    .poll(waiting, POLLING)
    .toMatch(/damaged data on \S+ \(LOG_CORRUPT\).*\(LOG_CORRUPT\).*holdfast recover/);
  expect(await cluster.statusOf(one)).toMatchObject({
    memberId,
    ready: false,
    damage: { code: 'LOG_CORRUPT' },
  });
  expect(events.filter(({ type }) => type === 'damaged')).toEqual([]);

  restartWith(other, damageFirstSegment);
  await rebuilt(one, memberId);
  expect((await cluster.statusOf(one)).keys).toBe(KEYS);
  expect(segmentsDigest(join(dataOf(one), `removed-${memberId}`, 'log'))).toBe(before);
}, 120_000);

test('the recovery that is advised for a damaged majority works', async () => {
  await cluster.ready();
  const damaged = [await dataMember('primary'), await dataMember('replica')];
  const oldIds = await Promise.all(
    damaged.map(async (name) => (await cluster.statusOf(name)).memberId),
  );
  events.length = 0;
  for (const member of damaged) cluster.kill(member, 'SIGSTOP');
  for (const member of damaged) restartWith(member, damageFirstSegment);
  const advised = (): string | undefined => {
    const why = events.findLast((event) => event.type === 'waiting')?.why ?? '';
    return /LOG_CORRUPT.*LOG_CORRUPT.*holdfast recover shop (\S+)/.exec(why)?.[1];
  };
  await expect.poll(advised, POLLING).toBeDefined();
  expect(requestRecovery(directory, 'shop', advised() ?? '')).toBe(true);
  for (const [i, member] of damaged.entries()) {
    await rebuilt(member, oldIds[i]);
    expect((await cluster.statusOf(member)).keys).toBe(KEYS);
  }
}, 180_000);

test('stuck members are restarted, and recovery is not advised while their data is there', async () => {
  await cluster.ready();
  const [busy, frozen] = [await dataMember('primary'), await dataMember('replica')];
  const client = connect(busy);
  onTestFinished(() => client.disconnect());
  await client.ping();
  events.length = 0;
  cluster.kill(frozen, 'SIGSTOP');
  await expect(client.call('DEBUG', 'SLEEP', 3600)).rejects.toThrow('Connection is closed');
  const stuck = (): string[] =>
    events.flatMap((event) => (event.type === 'stuck' ? [event.name] : []));
  await expect.poll(() => stuck().toSorted(), POLLING).toEqual([busy, frozen].toSorted());
  await cluster.ready();
  const reasons = events
    .flatMap((event) => (event.type === 'waiting' ? [event.why] : []))
    .join('\n');
  expect(reasons).toContain('whose data is still there');
  expect(reasons).not.toContain('holdfast recover');
}, 120_000);
