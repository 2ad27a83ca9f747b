/**
 * Runs a cluster and its standby in two namespaces that deny all other traffic and share only a bucket. Under load,
 * the code blocks of the manual switch over, switch back and force a promotion. The archives have default settings.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { eventually } from '#base/testing/eventually.ts';
import { blockOf } from '../docs/excerpts.ts';
import { bucketKeys, NO_BUCKET, startBucket } from './bucket.ts';
import { ClientPod, type RunningProgram } from './client-pod.ts';
import { DEFAULT_DENY, memoryCluster, Namespace } from './cluster.ts';
import { Terminal } from './pasted.ts';

/** An acknowledged write, as clients/switchover.mjs prints it. */
interface Write {
  readonly id: number;
  /** 0 for east, and 1 for west. */
  readonly target: number;
  readonly timeMs: number;
  readonly lagMs: number;
}

const TIMEOUT_MS = 180_000;
/** The lag peaks once in each default interval of the archive. */
const INTERVAL_MS = 5000;
/** A standby that lags more has missed two intervals. */
const MAX_LAG_MS = 3 * INTERVAL_MS;
/** A switchover passes its token through the archive, so it pauses writes for no longer than the lag. */
const MAX_PAUSE_MS = MAX_LAG_MS;

let east: Namespace;
let west: Namespace;
/** The namespace of the S3 server and the client. */
let shared: Namespace;
let terminal: Terminal;
let client: ClientPod;
let load: RunningProgram;

function hostOf({ name }: Namespace): string {
  return `shop-primary.${name}.svc`;
}

async function redis(namespace: Namespace, ...command: string[]): Promise<string> {
  return (await client.exec(['redis-cli', '-h', hostOf(namespace), ...command])).trim();
}

async function ledgerOf(namespace: Namespace): Promise<readonly number[]> {
  return (await redis(namespace, 'lrange', 'ledger', '0', '-1')).split('\n').map(Number);
}

/** Runs a block of the manual, in which east is the source and west is the standby. */
function paste(block: string, source = east, standby = west): Promise<string> {
  return terminal.paste(
    block.replaceAll('-n east', `-n ${source.name}`).replaceAll('-n west', `-n ${standby.name}`),
  );
}

function waitFor(namespace: Namespace, type: string): Promise<number> {
  return namespace.waitFor('memorycluster', 'shop', { type, status: 'True' }, TIMEOUT_MS);
}

function writes(): readonly Write[] {
  expect(load.failure).toBe('');
  return load.lines.map((line) => JSON.parse(line) as Write);
}

function writesUntil(
  what: string,
  isEnough: (last: Write, first: Write) => boolean,
): Promise<readonly Write[]> {
  return eventually(what, TIMEOUT_MS, () => {
    const all = writes();
    const last = all.at(-1);
    return Promise.resolve(last !== undefined && isEnough(last, all[0]) ? all : undefined);
  });
}

async function switchOver(source: Namespace, standby: Namespace): Promise<void> {
  await Promise.all([source, standby].map((namespace) => waitFor(namespace, 'ArchiveHealthy')));
  await paste(blockOf('docs/how-to/disaster-recovery.md', 'holdfast demote'), source, standby);
  const target = standby === east ? 0 : 1;
  const all = await writesUntil(`${standby.name} accepts writes`, (last) => last.target === target);
  const at = all.findLastIndex((write) => write.target !== target);
  const pauseMs = all[at + 1].timeMs - all[at].timeMs;
  console.log(`e2e: the switchover to ${standby.name} paused writes for ${pauseMs} ms`);
  expect(pauseMs).toBeLessThan(MAX_PAUSE_MS);
  expect(missingFrom(await ledgerOf(standby), all)).toEqual([]);
  expect(await redis(source, 'set', 'refused', '1')).toContain('READONLY');
  await waitFor(source, 'Following');
}

function missingFrom(ledger: readonly number[], expected: readonly Write[]): readonly Write[] {
  const stored = new Set(ledger);
  return expected.filter(({ id }) => !stored.has(id));
}

async function createClusters(s3: object): Promise<void> {
  const manifest = blockOf('docs/how-to/disaster-recovery.md', 'kind: MemoryCluster');
  const { follow, ...documented } = (parse(manifest) as { spec: { follow: object } }).spec;
  const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': shared.name } };
  const spec = {
    ...documented,
    backups: { s3 },
    numReplicasPerShard: 0,
    tlsEnabled: false,
    access: { from: [{ namespaceSelector }] },
  };
  await east.apply(DEFAULT_DENY, bucketKeys(), memoryCluster('shop', spec));
  // The preflight check repeats until the source has a base backup.
  await west.apply(DEFAULT_DENY, bucketKeys(), memoryCluster('shop', { ...spec, follow }));
}

describe.skipIf(NO_BUCKET !== null)('with the S3 server versitygw on PATH', () => {
  beforeAll(async () => {
    [east, west, shared] = await Promise.all(
      ['east', 'west', 'shared'].map((name) => Namespace.create(`e2e-standby-${name}`)),
    );
    [terminal, client] = await Promise.all([
      Terminal.open(shared),
      ClientPod.start(shared, { caConfigMap: '' }),
      startBucket(shared).then(createClusters),
    ]);
    await terminal.installPlugin();
  });

  afterAll(async () => {
    await Promise.all([east.drop(), west.drop(), shared.drop(), terminal.close()]);
  });

  test('a standby follows the archive, serves reads and refuses writes', async () => {
    await waitFor(east, 'ArchiveHealthy');
    await waitFor(west, 'Following');
    load = client.start(['node', 'switchover.mjs', hostOf(east), hostOf(west)], {});
    const all = await writesUntil(
      'the standby has the writes of one interval',
      (last, first) => last.timeMs - last.lagMs > first.timeMs + INTERVAL_MS,
    );
    const longestLagMs = Math.max(...all.map(({ lagMs }) => lagMs));
    console.log(`e2e: the standby lagged at most ${longestLagMs} ms`);
    expect(longestLagMs).toBeLessThan(MAX_LAG_MS);
    expect(await redis(west, 'set', 'refused', '1')).toContain('READONLY');
    const status = await paste(blockOf('docs/how-to/disaster-recovery.md', 'holdfast status'));
    expect(status).toMatch(/source +cluster shop/);
  });

  test('a switchover and a switchover back lose no acknowledged write', async () => {
    await switchOver(east, west);
    await switchOver(west, east);
  });

  test('a forced promotion keeps every write before the time that it reports', async () => {
    const block = blockOf('docs/how-to/disaster-recovery.md', '--force');
    // The source of the last switchover is forced only if the archive of its successor is silent.
    const patch = JSON.stringify({ spec: { pointInTimeRecovery: { intervalSeconds: 300 } } });
    await east.kubectl('patch', 'memorycluster', 'shop', '--type', 'merge', '-p', patch);
    await writesUntil('the archive is silent', ({ lagMs }) => lagMs > MAX_LAG_MS);
    const output = await paste(`${block.trim()} --yes`);
    await load.stop();
    const { follow } = (await west.cluster('shop')).status;
    expect(follow).toMatchObject({ phase: 'promoted', epoch: 2, promotion: { forced: true } });
    const [{ time }] = follow?.streams ?? [];
    expect(output).toContain(time);
    const [complete, promoted] = await Promise.all([east, west].map(ledgerOf));
    expect(missingFrom(complete, writes())).toEqual([]);
    expect(new Set(complete).size).toBe(complete.length);
    expect(promoted).toEqual(complete.slice(0, promoted.length));
    const lost = missingFrom(promoted, writes());
    expect(lost.filter(({ timeMs, target }) => timeMs < Date.parse(time) || target === 1)).toEqual(
      [],
    );
    expect(await redis(west, 'set', 'accepted', '1')).toBe('OK');
    await west.waitForEvents('MemoryCluster', 'shop', 'PromotionForced');
  });
});
