/**
 * Tests recovery from permanent quorum loss. The shard is forced to continue with one member, and the other members
 * never count again.
 */
import { expect, test } from 'vitest';
import { generationOf } from '#base/generation.ts';
import type { Member } from '#node/shard/member.ts';
import type { RecoveryRequest } from '#node/shard/replication/generations.ts';
import { slotsLeftFor } from '#control/topology/resharding.ts';
import { ask, pass } from './clients/ask.ts';
import { ClusterClient } from './migration/movers.ts';
import { SimCluster } from './parts/cluster.ts';
import type { Kind, SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const ORDERED_MS = Date.UTC(2026, 11, 20);
const WRITTEN = 60;

async function turn(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

function requestFor(
  { member }: SimMember,
  changes: Partial<RecoveryRequest> = {},
): RecoveryRequest {
  const { raft } = member as Member;
  const { lastIndex } = raft;
  const lastTerm = raft.termAt(lastIndex);
  return { lastIndex, lastTerm, orderedMs: ORDERED_MS, slots: [[0, 16383]], ...changes };
}

/** Forces the shard to continue with `node`. Returns the refusal, or null on success. */
async function recover(shard: SimShard, node: SimMember, changes?: Partial<RecoveryRequest>) {
  const answer = shard.ask(node, ({ generations }) => generations.begin(requestFor(node, changes)));
  pass(shard, 3000);
  await turn();
  return await answer;
}

interface Lost {
  readonly shard: SimShard;
  readonly survivor: SimMember;
  readonly others: readonly SimMember[];
}

/** Returns a shard with some keys in which only one member survives. */
function lose(
  seed: number,
  kinds: Kind[],
  isLeft: (node: SimMember, led: SimMember) => boolean,
): Lost {
  const shard = new SimShard({ seed, kinds, limits: { snapshotLogBytes: 4096 } });
  const primary = shard.ready();
  const client = shard.connect(primary);
  for (let i = 0; i < WRITTEN; i++) expect(ask(shard, client, 'SET', `k${i}`, `${i}`)).toBe('OK');
  // Let the replicas learn that their entries are committed.
  pass(shard, 500);
  const survivor = shard.members.find((node) => isLeft(node, primary)) as SimMember;
  const others = shard.members.filter((node) => node !== survivor);
  for (const node of others) shard.crash(node);
  pass(shard, 2000);
  return { shard, survivor, others };
}

/** Adds a new member, as the operator does. */
async function admit(shard: SimShard, kind: Kind): Promise<SimMember> {
  const newcomer = shard.add(kind);
  shard.start(newcomer);
  for (const change of ['add-learner', 'promote'] as const) {
    const leader = shard.members.find(({ member }) => member?.raft.ownTermCommitted === true);
    if (leader === undefined) throw new Error('no leader');
    const answer = shard.ask(leader, (member) => {
      const { configIndex, term } = member.raft;
      return member.changeMembership({ kind: change, id: newcomer.id }, configIndex, term);
    });
    pass(shard, 2000);
    await turn();
    expect(await answer).toHaveProperty('index');
  }
  return newcomer;
}

test('the surviving member serves its data, and new members join it', async () => {
  for (let seed = 1; seed <= 2; seed++) {
    const { shard, survivor } = lose(seed, ['data', 'data', 'log'], (node, led) =>
      seed % 2 === 0 ? node === led : node !== led && node.kind === 'data',
    );
    expect(shard.primary, `seed ${seed}`).toBeUndefined();
    expect(await recover(shard, survivor)).toBeNull();
    expect(shard.ready()).toBe(survivor);
    const client = shard.connect(survivor);
    for (let i = 0; i < WRITTEN; i++) expect(ask(shard, client, 'GET', `k${i}`)).toBe(`${i}`);
    const replica = await admit(shard, 'data');
    await admit(shard, 'log');
    expect(ask(shard, client, 'SET', 'after', 'all')).toBe('OK');
    pass(shard, 500);
    expect(shard.divergence()).toEqual([]);
    // Failover then works as in any other shard.
    shard.crash(survivor);
    expect(shard.ready()).toBe(replica);
    const again = shard.connect(replica);
    expect(ask(shard, again, 'GET', 'after')).toBe('all');
    shard.crash(replica);
    shard.start(survivor);
    expect(shard.ready()).toBe(survivor);
    expect(ask(shard, shard.connect(survivor), 'GET', `k${WRITTEN - 1}`)).toBe(`${WRITTEN - 1}`);
  }
});

test('a surviving log member lets a new data member serve the data', async () => {
  const { shard, survivor } = lose(11, ['data', 'data', 'log'], ({ kind }) => kind === 'log');
  expect(await recover(shard, survivor)).toBeNull();
  expect(shard.primary).toBeUndefined();
  const newcomer = await admit(shard, 'data');
  expect(shard.ready()).toBe(newcomer);
  const client = shard.connect(newcomer);
  for (let i = 0; i < WRITTEN; i++) expect(ask(shard, client, 'GET', `k${i}`)).toBe(`${i}`);
});

test('returning members neither lead nor join, even if they form a majority that has elected a leader', async () => {
  for (let seed = 20; seed < 22; seed++) {
    const { shard, survivor, others } = lose(
      seed,
      ['data', 'data', 'data'],
      (node, led) => node !== led,
    );
    expect(await recover(shard, survivor)).toBeNull();
    const client = shard.connect(shard.ready());
    expect(ask(shard, client, 'SET', 'mine', 'yes')).toBe('OK');
    const apart = seed % 2 === 0;
    if (apart)
      shard.network.isolate(
        survivor.id,
        shard.members.map(({ id }) => id),
      );
    for (const node of others) shard.start(node);
    pass(shard, 3000);
    const leads = (node: SimMember): boolean => node.member?.raft.role === 'leader';
    expect(others.some(leads), `seed ${seed}`).toBe(apart);
    const { term } = (survivor.member as Member).raft;
    shard.network.heal();
    pass(shard, 2000);
    expect(others.some(leads)).toBe(false);
    expect(others.some(({ member }) => member?.generations.isOver)).toBe(true);
    expect(survivor.member?.raft).toMatchObject({ role: 'leader', term });
    expect(ask(shard, client, 'GET', 'mine')).toBe('yes');
  }
});

test('the later of two recoveries wins, even if the first was never seen to succeed', async () => {
  const { shard, survivor, others } = lose(
    31,
    ['data', 'data', 'data'],
    (node, led) => node === led,
  );
  expect(await recover(shard, survivor)).toBeNull();
  shard.crash(survivor);
  const [second] = others;
  shard.start(second);
  pass(shard, 2000);
  expect(await recover(shard, second, { orderedMs: ORDERED_MS + 60_000 })).toBeNull();
  shard.start(survivor);
  pass(shard, 2000);
  const generations = [survivor, second].map(({ member }) => generationOf(member?.raft.term ?? 0));
  expect(generations[1]).toBeGreaterThan(generations[0]);
});

test("a recovery request that does not match the shard's state is refused and changes nothing", async () => {
  const { shard, survivor, others } = lose(
    41,
    ['data', 'data', 'log'],
    (node, led) => node === led,
  );
  const { lastIndex, lastTerm } = requestFor(survivor);
  const refused = [
    await recover(shard, survivor, { lastIndex: lastIndex + 1 }),
    await recover(shard, survivor, { lastIndex: lastIndex - 1 }),
    await recover(shard, survivor, { lastTerm: lastTerm + 1 }),
    await recover(shard, survivor, { orderedMs: Number.MAX_SAFE_INTEGER }),
  ];
  expect(refused).toEqual([
    { refused: 'OtherLog' },
    { refused: 'OtherLog' },
    { refused: 'OtherLog' },
    { refused: 'BadTime' },
  ]);
  shard.start(others[0]);
  expect(await recover(shard, survivor)).toEqual({ refused: 'MajorityInTouch' });
  const client = shard.connect(shard.ready());
  expect(ask(shard, client, 'GET', 'k1')).toBe('1');
  expect(generationOf(shard.ready().member?.raft.term ?? -1)).toBe(0);
});

type Seen = Parameters<typeof slotsLeftFor>[2][number];

function slotsOf(node: SimMember | undefined): string[] {
  return (node?.member?.ownership.spans ?? []).map((span) => span.join('-'));
}

/** A shard as the operator sees it. */
function see({ name, primary }: SimShard): Seen {
  const moves = primary?.member?.slotMigration.status();
  const status = { slots: slotsOf(primary), moves };
  const seen = { name, record: {}, primary: primary && { name: '', status } };
  return seen as unknown as Seen;
}

/**
 * One of two shards loses its majority `delayMs` after a slot migration starts. It recovers with a replica that may
 * know nothing of the migration. Returns the values of the keys afterwards.
 */
async function loseWhileMoving(seed: number, delayMs: number, isSource: boolean, isStale: boolean) {
  const cluster = new SimCluster([[[0, 8191]], [[8192, 16383]]], { seed });
  cluster.ready();
  const [lost, other] = cluster.shards;
  const client = new ClusterClient(cluster);
  for (let i = 0; i < WRITTEN; i++) expect(client.ask('SET', `k${i}`, String(i))).toBe('OK');
  cluster.pass(500);
  const led = lost.primary as SimMember;
  const survivor = lost.members.find((node) => node !== led && node.kind === 'data');
  if (survivor === undefined) throw new Error('no replica');
  const allIds = cluster.shards.flatMap(({ members }) => members.map(({ id }) => id));
  if (isStale) cluster.network.isolate(survivor.id, allIds);
  const [from, to] = isSource ? [lost, other] : [other, lost];
  const slots = isSource ? ([0, 4095] as const) : ([8192, 12287] as const);
  from.primary?.member?.slotMigration.migrations.setGoal([{ shard: to.name, slots: [slots] }]);
  cluster.pass(delayMs);
  const before = [{ name: lost.name, slots: slotsOf(lost.primary) }];
  for (const node of lost.members) if (node !== survivor) lost.crash(node);
  cluster.network.heal();
  const plan = (): ReturnType<typeof slotsLeftFor> =>
    slotsLeftFor(lost.name, [...slotsOf(survivor), ...before[0].slots], [see(lost), see(other)], {
      owners: before,
      wasWhole: true,
    });
  cluster.pass(1000);
  expect(cluster.world.runUntilDone(() => 'slots' in plan(), 60_000)).toBe(true);
  const left = plan();
  if (!('slots' in left)) throw new Error('the order waits');
  expect(await recover(lost, survivor, { slots: left.slots })).toBeNull();
  cluster.ready();
  const isOver = (): boolean =>
    cluster.shards.every(({ primary }) => {
      const ledger = primary?.member?.slotMigration.ledger;
      return ledger?.coming.size === 0 && ledger.leaving.size === 0;
    });
  expect(cluster.world.runUntilDone(isOver, 20_000)).toBe(true);
  for (let slot = 0; slot < 16384; slot += 64) {
    const owners = cluster.shards.filter(({ primary }) => primary?.member?.ownership.owns(slot));
    expect(owners, `slot ${slot}`).toHaveLength(1);
  }
  return Array.from({ length: WRITTEN }, (_, i) => client.ask('GET', `k${i}`));
}

test('after a recovery during a slot migration, each slot has one owner and exported keys are intact', async () => {
  const all = Array.from({ length: WRITTEN }, (_, i) => String(i));
  for (let delayMs = 0; delayMs < 30; delayMs += 10) {
    for (const isStale of [false, true]) {
      const what = `${delayMs} ms, ${isStale ? 'stale' : 'level'}`;
      expect(await loseWhileMoving(5, delayMs, true, isStale), `after ${what}`).toEqual(all);
      // Imported keys that did not reach the survivor are lost.
      const found = await loseWhileMoving(6, delayMs, false, isStale);
      for (const [i, value] of found.entries())
        expect([all[i], null], `after ${what}`).toContain(value);
    }
  }
});
