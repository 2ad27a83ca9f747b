import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { SnapshotSummary } from '#operator/controllers/memorycluster/observed.ts';
import {
  CertificateWorld,
  SECRETS,
} from '#operator/controllers/memorycluster/testing/certificate-world.ts';
import { createCa } from '#control/pki/certificate.ts';
import { expiryMs, signerOf } from '#control/pki/inspect.ts';
import { splitBundle } from '#control/pki/rotation.ts';
import type { PemIdentity } from '#control/resources/secrets.ts';

const DAY_MS = 86_400_000;
const FIRST = 'shop-0001-001';
const SECOND = 'shop-0001-002';

let world: CertificateWorld;

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  world = new CertificateWorld((nowMs) => vi.setSystemTime(nowMs));
  world.spec = { tls: { caOverlapSeconds: 0 } };
  await world.start();
  await world.run(3, 0);
});

afterEach(async () => {
  vi.useRealTimers();
  await world.stop();
});

function request(value: string): void {
  world.annotations = { 'holdfast.dev/rotate-ca': value };
}

const results = (): string[] => world.status.commands.map(({ result }) => result);
const rotations = () => world.status.certificates?.rotations ?? [];

/** Replaces a CA with one like those of the last release, which has `days` left. */
async function installCa(ca: 'peer' | 'client', days: number): Promise<string> {
  const pair = await createCa(`shop ${ca} CA`, { years: days / 365.25 });
  world.putSecret(`shop-${ca}-ca`, { ...pair, ca: '' });
  world.restartOperator();
  return pair.certificate;
}

async function handshake({ certificate, key }: PemIdentity, ca: string): Promise<void> {
  const server = createServer({ cert: certificate, key }, (socket) => socket.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, ca });
  try {
    await once(socket, 'secureConnect');
  } finally {
    socket.destroy();
    server.close();
  }
}

async function expectMutualTrust(): Promise<void> {
  const tls = (await world.store.identity('app/shop'))?.tls;
  const operator = tls === undefined ? null : { certificate: tls.cert, ca: tls.ca };
  const members = [...world.loaded.values()];
  const parties = [...members.map(({ peer }) => peer), ...(operator === null ? [] : [operator])];
  for (const { certificate } of parties) {
    for (const { ca } of parties) expect(signerOf(certificate, ca)).not.toBeNull();
  }
  for (const { client } of members) {
    expect(signerOf(splitBundle(client.certificate)[0], world.published)).not.toBeNull();
  }
}

test('all parties trust each other at every step, although members load late and the operator restarts', async () => {
  const old = [world.secret('shop-peer-ca').certificate, world.published];
  const names = [...world.loaded.keys()];
  request('@1');
  for (let round = 0; results().length === 0; round++) {
    expect(round).toBeLessThan(60);
    world.restartOperator();
    await world.reconcile();
    await expectMutualTrust();
    world.load([names[round % names.length]]);
    await expectMutualTrust();
    world.pass(7000);
    expect(world.tlsReady?.status).toBe('True');
  }
  expect(results()).toEqual(['Done']);
  const bundles = [...world.loaded.values()].flatMap(({ peer, client }) => [peer.ca, client.ca]);
  for (const bundle of [...bundles, world.published]) {
    expect(splitBundle(bundle)).toHaveLength(1);
    expect(old).not.toContain(bundle);
  }
  expect([...new Set(world.events.filter((reason) => reason.startsWith('CA')))]).toEqual([
    'CARotationStarted',
    'CASwitched',
    'CARemoved',
    'CARotated',
  ]);
  await world.run(1);
  const written = world.server.requests.filter(({ method }) => method !== 'GET').length;
  await world.run(2);
  expect(world.server.requests.filter(({ method }) => method !== 'GET')).toHaveLength(written);
}, 30_000);

test.each(['this', 'the last'])(
  'a client that trusts only the old CA, created by %s release, still connects after the rotation',
  async (release) => {
    if (release === 'the last') await installCa('client', 3000);
    await world.run(2, 0);
    const old = world.published;
    request('client@1');
    await world.run(18);
    expect(results()).toEqual(['Done']);
    expect(world.published).not.toContain(old);
    const served = world.secret('shop-tls');
    for (const ca of [old, world.published, old + world.published]) await handshake(served, ca);
    const unrelated = await createCa('shop client CA');
    await expect(handshake(served, unrelated.certificate)).rejects.toThrow(/certificate/);
  },
);

test('a member that does not respond delays the rotation, and the status names it', async () => {
  world.down.add(SECOND);
  request('peer@1');
  await world.run(6);
  expect(rotations()).toEqual([
    { ca: 'peer', phase: 'trusting', waitingFor: `a response from ${SECOND}` },
  ]);
  expect(world.tlsReady).toMatchObject({
    reason: 'Rotating',
    message: expect.stringContaining(SECOND),
  });
  world.down.clear();
  await world.run(18);
  expect(results()).toEqual(['Done']);
});

test('members without pods, as in a suspended cluster, do not delay the rotation', async () => {
  for (const name of world.loaded.keys()) world.down.add(name);
  world.adjust = (observed) => ({
    ...observed,
    members: new Map([...observed.members].map(([name, one]) => [name, { ...one, pod: null }])),
  });
  request('@1');
  await world.run(18);
  expect(results()).toEqual(['Done']);
});

test('a member that is added during a rotation and the other members trust each other', async () => {
  request('peer@1');
  await world.run(7);
  expect(rotations()[0].phase).toBe('switching');
  const before = world.loaded.size;
  world.spec = { numShards: 2 };
  await world.run(1);
  expect(world.loaded.size).toBeGreaterThan(before);
  await expectMutualTrust();
});

test('a backup that started before a phase delays its end, and a later one does not', async () => {
  const creating = (name: string, createdMs: number): void => {
    const snapshot: SnapshotSummary = {
      name,
      uid: name,
      source: 'manual',
      clusterId: '',
      phase: 'creating',
      createdAt: new Date(createdMs).toISOString(),
      completedAt: '',
      reason: 'Creating',
      message: '',
      copyOf: '',
      isCut: true,
      verify: false,
      verifiedAt: '',
      verification: { reason: '', message: '' },
    };
    world.adjust = (observed) => ({ ...observed, snapshots: [snapshot] });
  };
  creating('early', Date.now());
  request('peer@1');
  await world.run(6, 30_000);
  expect(rotations()).toMatchObject([
    { phase: 'trusting', waitingFor: 'Snapshot early to finish' },
  ]);
  creating('late', Date.now());
  await world.run(12);
  expect(rotations()).toMatchObject([
    { phase: 'switching', waitingFor: 'Snapshot late to finish' },
  ]);
});

test('a year before its expiry, the client CA gets a successor that signs 180 days later', async () => {
  const old = await installCa('client', 366);
  await world.run(3);
  expect(world.published).toBe(old);
  world.pass(2 * DAY_MS);
  await world.run(6);
  expect(splitBundle(world.published)).toHaveLength(2);
  world.pass(179 * DAY_MS);
  await world.run(6);
  expect(rotations()).toMatchObject([{ ca: 'client', phase: 'trusting' }]);
  world.pass(DAY_MS);
  await world.run(14);
  expect(rotations()).toEqual([]);
  expect(world.published).not.toContain(old);
  world.pass(185 * DAY_MS);
  await world.run(2);
  expect(splitBundle(world.secret('shop-tls').certificate)).toHaveLength(1);
});

test('a request shortens the overlap of an automatic rotation and keeps the published successor', async () => {
  await installCa('client', 300);
  await world.run(8);
  const [, successor] = splitBundle(world.published);
  request('client@1');
  await world.run(14);
  expect(results()).toEqual(['Done']);
  expect(world.published).toBe(successor);
});

test('with client certificates, members trust the old CA for a second overlap', async () => {
  world.spec = { tls: { caOverlapSeconds: 3600, clientAuth: 'Required' } };
  const old = world.published;
  request('client@1');
  await world.run(6);
  world.pass(3_600_000);
  await world.run(10);
  expect(rotations()[0].waitingFor).toMatch(/^clients to renew their certificates, until /);
  expect(world.loaded.get(FIRST)?.client.ca).toContain(old);
  world.pass(3_600_000);
  await world.run(8);
  expect(results()).toEqual(['Done']);
});

test('a rotation that stalls near the expiry is reported, reissues nothing, and continues on the last day', async () => {
  const old = await installCa('peer', 10);
  world.down.add(SECOND);
  await world.run(4);
  expect(world.tlsReady).toMatchObject({ status: 'False', reason: 'CAExpiring' });
  expect(world.tlsReady?.message).toContain(`a response from ${SECOND}`);
  expect((await world.reconcile()).actions.filter(({ type }) => type === 'issue')).toEqual([]);
  expect(expiryMs(world.secret(`shop-peer-tls-${FIRST}`).certificate)).toBeLessThanOrEqual(
    expiryMs(old),
  );
  world.pass(9.5 * DAY_MS);
  await world.run(12);
  expect(world.loaded.get(FIRST)?.peer.ca).not.toContain(old);
});

test('expired CAs are replaced without waiting for members, which the operator cannot reach', async () => {
  for (const name of world.loaded.keys()) world.down.add(name);
  world.pass(3700 * DAY_MS);
  expect(await world.store.identity('app/shop')).toBeNull();
  await world.run(5, 0);
  world.down.clear();
  world.load();
  await expectMutualTrust();
  expect(expiryMs(world.published)).toBeGreaterThan(Date.now());
  await world.run(6);
  expect(world.tlsReady?.reason).toBe('Issued');
});

test("an operator with a stale copy of the CA's Secret cannot overwrite another's step", async () => {
  const stale = world.store;
  world.restartOperator();
  request('peer@1');
  await world.reconcile();
  const stored = world.server.object(`${SECRETS}/shop-peer-ca`);
  world.store = stale;
  await expect(world.reconcile()).rejects.toMatchObject({ status: 409 });
  expect(world.server.object(`${SECRETS}/shop-peer-ca`)).toEqual(stored);
  await world.run(18);
  expect(results()).toEqual(['Done']);
});

test('only pods with an outdated certificate are annotated', async () => {
  request('peer@1');
  await world.run(1);
  await world.reconcile();
  world.load([...world.loaded.keys()].filter((name) => name !== FIRST));
  const { actions } = await world.reconcile();
  expect(actions.filter(({ type }) => type === 'refresh-pod')).toMatchObject([
    { pod: `${FIRST}-0` },
  ]);
});

test.each([
  ['server@1', {}, 'the argument must be peer, client, or empty for both'],
  ['client@1', { tls: { secretName: 'mine' } }, "the cluster's client CA is not in use"],
])('the request %s is refused', async (value, spec, why) => {
  world.spec = spec;
  request(value);
  await world.run(2);
  expect(results()).toEqual([expect.stringContaining(`Refused: ${why}`)]);
  expect(rotations()).toEqual([]);
});
