/** Checks that the work for a cluster grows no faster than the cluster. The tests count work and measure no time. */
import { X509Certificate } from 'node:crypto';
import { Session } from 'node:inspector/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Observed } from './observed.ts';
import { plan } from './plan.ts';
import { CertificateWorld } from './testing/certificate-world.ts';
import { changed, created, NOW, serving, withMember } from './testing/observations.ts';

const shards = (numShards: number) => ({ spec: { numShards } });

/** Returns how often `work` calls each function, including callbacks, according to V8's counters. */
async function callsOf(session: Session, work: () => void): Promise<ReadonlyMap<string, number>> {
  await session.post('Profiler.takePreciseCoverage');
  work();
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return new Map(
    result
      .filter(({ url }) => url.includes('/src/'))
      .flatMap(({ url, functions }) =>
        functions.map(({ ranges: [{ startOffset, count }] }) => [`${url}@${startOffset}`, count]),
      ),
  );
}

function withSpec(observed: Observed, spec: object): Observed {
  const { cluster, object } = created({ spec });
  // Only members that report their migrations can be resharded.
  const moves = { slotsToGo: 0, moving: null, importing: 0, lastFailure: null };
  const members = observed.members
    .keys()
    .map((name) => [name, changed(observed, name, { moves })] as const);
  return { ...observed, cluster, object, members: new Map(members) };
}

function stagesOf(numShards: number): readonly Observed[] {
  const observed = serving(shards(numShards));
  const silent = [...observed.members].map(
    ([name, one]) => [name, { ...one, status: null }] as const,
  );
  return [
    created(shards(numShards)),
    observed,
    { ...observed, members: new Map(silent) },
    withSpec(observed, { numShards, resources: { limits: { memory: '1Gi' } } }),
    withSpec(observed, { numShards: numShards / 2 }),
    withSpec(observed, { numShards: numShards * 2 }),
  ];
}

test('no function of a plan is called quadratically often in the number of shards', async () => {
  const session = new Session();
  session.connect();
  onTestFinished(() => session.disconnect());
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  const countFor = (numShards: number) => {
    const stages = stagesOf(numShards);
    return callsOf(session, () => stages.forEach((observed) => plan(observed, NOW)));
  };
  // V8 misses the first calls of a function that an earlier test file has compiled.
  await countFor(24);
  const [small, large] = [await countFor(4), await countFor(24)];
  expect(large.size).toBeGreaterThan(100);
  // Six times the shards cause 6 times the linear work, and about 30 times the quadratic work.
  // V8 omits a function whose few calls it has missed, or reports it with a count of 0.
  const limitOf = (name: string) => 12 * ((small.get(name) ?? 0) || 2);
  expect([...large].filter(([name, count]) => count > limitOf(name))).toEqual([]);
});

test('a new member ID is sent to its shard only, with the addresses of all members', () => {
  const observed = serving(shards(5));
  const replaced = withMember(observed, changed(observed, 'shop-0003-l01', { memberId: 'new' }));
  const sent = plan(replaced, NOW).actions.filter((action) => action.type === 'put-peers');
  const ofShard = ['shop-0003-001', 'shop-0003-002', 'shop-0003-l01'];
  expect(sent.map(({ member }) => member)).toEqual(ofShard);
  const [{ peers }] = sent;
  expect(peers.filter(({ address }) => address !== undefined)).toHaveLength(15);
  expect(peers.flatMap(({ name, memberId }) => (memberId ? [name] : []))).toEqual(ofShard);
});

test('a new shard is sent to all members', () => {
  const { actions } = plan(withSpec(serving(shards(2)), { numShards: 3 }), NOW);
  const sent = actions.filter((action) => action.type === 'put-peers');
  expect(sent.map(({ peers }) => peers.length)).toEqual([9, 9, 9, 9, 9, 9]);
});

test('a large cluster is polled before its connections close, and at a limited rate while it is degraded', () => {
  const observed = serving(shards(70));
  const failed = { ...changed(observed, 'shop-0001-002', {}), status: null };
  expect(plan(observed, NOW).requeueAfterMs).toBe(20_000);
  expect(plan(withMember(observed, failed), NOW).requeueAfterMs).toBe(840);
});

async function worldWith(spec: object): Promise<CertificateWorld> {
  const world = new CertificateWorld(() => undefined);
  world.spec = spec;
  await world.start();
  onTestFinished(() => world.stop());
  for (let round = 0; round < 3; round++) await world.reconcile();
  world.server.requests.length = 0;
  return world;
}

test('an idle reconcile verifies no certificate and reads no Secret', async () => {
  const world = await worldWith({});
  const verify = vi.spyOn(X509Certificate.prototype, 'verify');
  onTestFinished(() => verify.mockRestore());
  await world.reconcile();
  expect(world.secret('shop-tls').certificate).not.toBe('');
  expect([verify.mock.calls.length, world.server.requests.length]).toEqual([0, 0]);
});

test('an idle reconcile without TLS does not ask for the missing client CA again', async () => {
  const world = await worldWith({ tlsEnabled: false });
  await world.reconcile();
  expect(world.server.requests).toEqual([]);
});
