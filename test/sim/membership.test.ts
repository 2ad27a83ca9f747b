/** Tests the replacement of members that lost their disk, with the steps that the operator and local mode use. */
import { expect, test } from 'vitest';
import type { ArchiveDataRequest } from '#protocol/admin/wire.ts';
import { MemberAdmin, type AdminNode } from '#node/admin/member-admin.ts';
import { Directory } from '#node/shard/directory.ts';
import type { Member } from '#node/shard/member.ts';
import { Ownership } from '#node/shard/slots/ownership.ts';
import {
  type MembershipStep,
  nextMembershipStep,
  type ShardMember,
} from '#control/topology/membership.ts';
import { ask } from './clients/ask.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

/** Starts a member with an empty disk that is not in the membership yet. */
function join(shard: SimShard, kind: 'data' | 'log'): SimMember {
  const node = shard.add(kind);
  shard.start(node);
  return node;
}

/** Returns the status of the member that currently has each member name of the shard. */
function observe(seats: readonly SimMember[]): ShardMember[] {
  return seats.map(({ member, id, clock }, at): ShardMember => {
    const name = `s-${at + 1}`;
    if (member === null) return { name, status: null };
    const { raft } = member;
    const status = {
      memberId: id,
      formed: true,
      term: raft.term,
      leader: raft.leaderId,
      lease: raft.leaseValid(clock.monotonicMs()),
      commitIndex: raft.commitIndex,
      configIndex: raft.configIndex,
      voters: raft.membership.voters,
      learners: raft.membership.learners,
      followers: raft
        .progress()
        .map(({ id: memberId, caughtUp, lostLog }) => ({ memberId, name: '', caughtUp, lostLog })),
    };
    return { name, status };
  });
}

/** Applies membership steps until every current member is a voter. Returns the changes that were made. */
function settle(shard: SimShard, seats: readonly SimMember[], names: readonly string[]): string[] {
  const record = { voters: names.map((memberId, at) => ({ name: `s-${at + 1}`, memberId })) };
  const made: string[] = [];
  for (let turn = 0; turn < 200; turn++) {
    const step: MembershipStep = nextMembershipStep(record, observe(seats));
    if (step.step === 'settled') return made;
    if (step.step === 'change') {
      const leader = seats[Number(step.leader.slice(2)) - 1].member as Member;
      const change = { kind: step.change, id: step.memberId };
      const answer = leader.changeMembership(change, step.configIndex, step.term);
      void note(answer, `${step.change} ${step.memberId}`, made);
    }
    shard.world.runUntil(shard.world.nowMs + 50);
  }
  throw new Error(`not settled; ${made.join(', ')}`);
}

async function note(
  answer: ReturnType<Member['changeMembership']>,
  what: string,
  made: string[],
): Promise<void> {
  if ('index' in (await answer)) made.push(what);
}

/** Settles promises that the simulation has resolved. */
async function turn(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

test('if the only data disk is lost, a log member leads, adds the replacement and transfers leadership to it', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const shard = new SimShard({ seed, kinds: ['data', 'log', 'log'] });
    const names = shard.members.map(({ id }) => id);
    const first = shard.ready();
    const client = shard.connect(first);
    for (let i = 0; i < 20; i++) expect(ask(shard, client, 'SET', `k${i}`, `${i}`)).toBe('OK');
    shard.crash(first);
    const newcomer = join(shard, 'data');
    const seats = [newcomer, ...shard.members.slice(1, 3)];
    settle(shard, seats, names);
    await turn();
    const primary = shard.ready();
    expect(primary.id, `seed ${seed}`).toBe(newcomer.id);
    const states = shard.members.slice(1, 3).flatMap(({ events }) => events);
    // A log member was the leader, but served no client.
    expect(states.filter((event) => / (primary|pending) in /.test(event))).toEqual([]);
    const again = shard.connect(primary);
    for (let i = 0; i < 20; i++) expect(ask(shard, again, 'GET', `k${i}`)).toBe(`${i}`);
    expect(primary.member?.raft.membership).toEqual({
      voters: [...names.slice(1), newcomer.id],
      learners: [],
    });
    expect(primary.member?.caughtUpOnce).toBe(true);
  }
});

test("replacing a replica's disk under load loses no acknowledged write and changes no other member", async () => {
  for (let seed = 100; seed < 120; seed++) {
    const shard = new SimShard({ seed, kinds: ['data', 'data', 'data'] });
    const names = shard.members.map(({ id }) => id);
    const primary = shard.ready();
    const client = shard.connect(primary);
    const lost = shard.members.findIndex((node) => node !== primary);
    let acknowledged = 0;
    client.onReply = (reply) => {
      expect(reply).toBe('OK');
      acknowledged++;
      client.command('SET', `k${acknowledged}`, `${acknowledged}`);
    };
    client.command('SET', 'k0', '0');
    shard.world.runUntil(shard.world.nowMs + 100);
    shard.crash(shard.members[lost]);
    const newcomer = join(shard, 'data');
    const seats = shard.members.slice(0, 3);
    seats[lost] = newcomer;
    const made = settle(shard, seats, names);
    await turn();
    const { id } = newcomer;
    const wanted = [`add-learner ${id}`, `promote ${id}`, `remove ${names[lost]}`];
    expect(made, `seed ${seed}`).toEqual(wanted);
    client.onReply = () => {};
    shard.world.runUntil(shard.world.nowMs + 500);
    expect(shard.divergence()).toEqual([]);
    expect(newcomer.member?.raft.membership.voters).toContain(newcomer.id);
    // The new member has all data: crash the others, and restart only one of them.
    for (const node of seats) if (node !== newcomer) shard.crash(node);
    const [other] = seats.filter((node) => node !== newcomer && node !== primary);
    shard.start(other);
    const now = shard.ready(10_000);
    const reader = shard.connect(now);
    for (let i = 0; i < acknowledged; i++) {
      expect(ask(shard, reader, 'GET', `k${i}`), `seed ${seed}`).toBe(`${i}`);
    }
  }
});

test('a joining member starts no election before a config makes it a voter, even after a restart', () => {
  const shard = new SimShard({ seed: 7 });
  shard.ready();
  const newcomer = join(shard, 'data');
  const allIds = shard.members.map(({ id }) => id);
  shard.world.runUntil(shard.world.nowMs + 2000);
  expect(newcomer.member?.raft).toMatchObject({ role: 'follower', term: 0, lastIndex: 0 });
  expect(newcomer.member?.caughtUpOnce).toBe(false);
  shard.crash(newcomer);
  shard.start(newcomer);
  for (const node of shard.members) if (node !== newcomer) shard.network.isolate(node.id, allIds);
  shard.world.runUntil(shard.world.nowMs + 2000);
  expect(newcomer.member?.raft).toMatchObject({ role: 'follower', term: 0 });
});

test('a joining member reports that it has caught up only after its promotion to voter', async () => {
  const shard = new SimShard({ seed: 8 });
  const primary = shard.ready();
  const leader = primary.member as Member;
  ask(shard, shard.connect(primary), 'SET', 'k', 'v');
  const newcomer = join(shard, 'data');
  const change = async (kind: 'add-learner' | 'promote'): Promise<void> => {
    const { configIndex, term } = leader.raft;
    const answer = leader.changeMembership({ kind, id: newcomer.id }, configIndex, term);
    shard.world.runUntil(shard.world.nowMs + 300);
    expect(await answer).toHaveProperty('index');
  };
  await change('add-learner');
  expect(newcomer.member?.applier.appliedIndex).toBe(leader.applier.appliedIndex);
  expect(newcomer.member?.caughtUpOnce).toBe(false);
  await change('promote');
  expect(newcomer.member?.caughtUpOnce).toBe(true);
});

test('a change is refused if it was planned for another term or config, or is sent to a follower', async () => {
  const shard = new SimShard({ seed: 9 });
  const primary = shard.ready();
  const member = primary.member as Member;
  const follower = shard.members.find((node) => node !== primary)?.member as Member;
  const { term, configIndex } = member.raft;
  const change = { kind: 'add-learner', id: '9'.repeat(16) } as const;
  const refusals = [
    await member.changeMembership(change, configIndex, term - 1),
    await member.changeMembership(change, configIndex + 1, term),
    await follower.changeMembership(change, configIndex, term),
  ];
  expect(refusals).toEqual([
    { refused: 'StaleTerm' },
    { refused: 'StaleConfig' },
    { refused: 'NotLeader' },
  ]);
});

test('a change returns Unknown if the leader steps down before committing it', async () => {
  const shard = new SimShard({ seed: 11 });
  const primary = shard.ready();
  const member = primary.member as Member;
  shard.network.isolate(
    primary.id,
    shard.members.map(({ id }) => id),
  );
  const { term, configIndex } = member.raft;
  const change = { kind: 'add-learner', id: '9'.repeat(16) } as const;
  const answer = member.changeMembership(change, configIndex, term);
  shard.world.runUntil(shard.world.nowMs + 1000);
  expect(await answer).toEqual({ refused: 'Unknown' });
});

test('the directory lists a new member as a learner, and as a log member that cannot be a switchover target', async () => {
  const shard = new SimShard({ seed: 14 });
  const primary = shard.ready();
  const leader = primary.member as Member;
  const directory = new Directory({
    shard: '0001',
    ownership: new Ownership([]),
    clientTls: false,
    offlineMs: 1000,
  });
  const learnMember = ({ id, kind }: SimMember): void => {
    const address = { host: id, peerPort: 1, clientPort: 2, pulsePort: 3 };
    directory.learn({ memberId: id, name: `s-${id}`, kind, ...address });
  };
  for (const node of shard.members) learnMember(node);
  const newcomer = join(shard, 'log');
  const { configIndex, term } = leader.raft;
  void leader.changeMembership({ kind: 'add-learner', id: newcomer.id }, configIndex, term);
  shard.world.runUntil(shard.world.nowMs + 100);
  const roleOf = (): string | undefined =>
    directory
      .changed(leader.raft, shard.world.nowMs)
      ?.members.find(({ memberId }) => memberId === newcomer.id)?.role;
  expect(roleOf()).toBeUndefined();
  expect(directory.nameOf(newcomer.id)).toBe('');
  learnMember(newcomer);
  expect(roleOf()).toBe('learner');
  expect(directory.nameOf(newcomer.id)).toBe(`s-${newcomer.id}`);
  expect([...directory.logMembers]).toEqual([shard.members[2].id, newcomer.id]);
});

test("changing a member's client host does not change its peer host", () => {
  const shard = new SimShard({ seed: 15 });
  const { id, member } = shard.ready();
  const directory = new Directory({
    shard: '0001',
    ownership: new Ownership([]),
    clientTls: false,
    offlineMs: 1000,
  });
  const address = { host: 'pod.nodes', peerPort: 1, clientPort: 2, pulsePort: 3 };
  directory.learn({ memberId: id, name: 'shop-0001-001', kind: 'data', ...address });
  const hosts = (): readonly (string | undefined)[] => {
    const found = directory.changed((member as Member).raft, shard.world.nowMs)?.members[0];
    return [found?.peerHost, found?.endpoints[0].host];
  };
  expect(hosts()).toEqual(['pod.nodes', 'pod.nodes']);
  directory.setClientAddresses(
    new Map([['shop-0001-001', { host: 'shop-0001-001', external: undefined }]]),
  );
  expect(hosts()).toEqual(['pod.nodes', 'shop-0001-001']);
  directory.setClientAddresses(new Map());
  expect(hosts()).toEqual(['pod.nodes', 'pod.nodes']);
});

test('a primary that resumes after a pause does not mark its replicas offline for their silence during the pause', () => {
  const shard = new SimShard({ seed: 16 });
  const { id, member } = shard.ready();
  const directory = new Directory({
    shard: '0001',
    ownership: new Ownership([]),
    clientTls: false,
    offlineMs: 1000,
  });
  const address = { host: 'pod', peerPort: 1, clientPort: 2, pulsePort: 3 };
  for (const { id: memberId, kind } of shard.members) {
    directory.learn({ memberId, name: memberId, kind, ...address });
  }
  const { raft } = member as Member;
  const contactMs = Math.max(...raft.progress().map(({ lastContactMs }) => lastContactMs));
  let states: string[] = [];
  /** The simulation stands still, so the primary receives no further messages. */
  const statesAfter = (fromMs: number, toMs = fromMs): string[] => {
    for (let ms = fromMs; ms <= toMs; ms += 100) {
      const changed = directory.changed(raft, contactMs + ms);
      const others = changed?.members.filter(({ memberId }) => memberId !== id);
      states = others?.map(({ state }) => state) ?? states;
    }
    return states;
  };
  expect(statesAfter(0)).toEqual(['online', 'online']);
  expect(statesAfter(2000, 2900)).toEqual(['online', 'online']);
  expect(statesAfter(3000, 3300)).toEqual(['offline', 'offline']);
  expect(statesAfter(9000)).toEqual(['offline', 'offline']);
});

/** Returns the admin API of a simulated member. `gone` collects the memberIds whose data was archived. */
function adminOf(node: SimMember): { admin: MemberAdmin; gone: string[] } {
  const gone: string[] = [];
  const nodeState: AdminNode = {
    name: 's-1',
    memberId: node.id,
    shard: '0001',
    kind: node.kind,
    version: '0',
    maxmemoryBytes: 0,
    handOverTimeoutMs: 100,
    clusterId: '',
    record: null,
    damage: null,
    feedLog: null,
    member: node.member,
    ready: true,
    everFormed: true,
    initialSnapshots: null,
    disk: { healthy: true, freeBytes: 1, totalBytes: 1 },
    clientHost: '',
    external: { listenPort: 0, error: '', certifiedNames: [], address: null },
    certificates: { clientNotAfter: '', peerNotAfter: '' },
    neededKeys: [],
    quorum: true,
    monotonicMs: () => node.clock.monotonicMs(),
    form: () => Promise.resolve(),
    keepPeers: () => Promise.resolve(),
    archiveData: () => void gone.push(node.id),
    beginSnapshotRead(): never {
      throw new Error('no files here');
    },
    nameOf: (memberId) => memberId,
  };
  return { admin: new MemberAdmin(nodeState), gone };
}

test('a member gives up its memberId only for a newer config, and never while it is the leader', async () => {
  const shard = new SimShard({ seed: 12, kinds: ['data', 'data', 'data'] });
  const primary = shard.ready();
  const follower = shard.members.find((node) => node !== primary) as SimMember;
  const { term, configIndex } = (primary.member as Member).raft;
  const request = { memberId: follower.id, reason: 'removed', configIndex: 5, term } as const;
  const { admin, gone } = adminOf(follower);
  const refused = async (changes: Partial<ArchiveDataRequest>): Promise<unknown> => {
    const answer = await admin.archiveData({ ...request, ...changes });
    return 'refusal' in answer ? answer.refusal.error : 'done';
  };
  expect(await refused({ memberId: primary.id })).toBe('WrongMember');
  expect(await refused({ term: term - 1 })).toBe('StaleTerm');
  expect(await refused({ configIndex })).toBe('StaleConfig');
  const own = await adminOf(primary).admin.archiveData({ ...request, memberId: primary.id });
  expect(own).toMatchObject({ refusal: { error: 'Leads' } });
  expect(gone).toEqual([]);
  expect(await refused({})).toBe('done');
  expect(gone).toEqual([follower.id]);
  expect(adminOf(primary).admin.status().followers).toMatchObject([
    { caughtUp: true, lostLog: false },
    { caughtUp: true, lostLog: false },
  ]);
  expect(admin.status().followers).toEqual([]);
});

test('a config entry that the other members discarded does not prevent a member from archiving its data', async () => {
  const shard = new SimShard({ seed: 13, kinds: ['data', 'data', 'data'] });
  const primary = shard.ready();
  const allIds = shard.members.map(({ id }) => id);
  const newcomer = join(shard, 'data');
  const rest = shard.members.filter((node) => node !== primary && node !== newcomer);
  // The change reaches only the new member.
  for (const node of rest) shard.network.isolate(node.id, [primary.id, newcomer.id]);
  const { raft } = primary.member as Member;
  const change = { kind: 'add-learner', id: newcomer.id } as const;
  void (primary.member as Member).changeMembership(change, raft.configIndex, raft.term);
  shard.world.runUntil(shard.world.nowMs + 100);
  expect(newcomer.member?.raft.membership.learners).toEqual([newcomer.id]);
  // The leader that wrote the change may still commit it, so an older config of that term proves nothing.
  const early = {
    configIndex: 0,
    term: raft.term,
    memberId: newcomer.id,
    reason: 'removed',
  } as const;
  expect(await adminOf(newcomer).admin.archiveData(early)).toMatchObject({
    refusal: { error: 'StaleConfig' },
  });
  shard.crash(primary);
  shard.network.heal();
  shard.world.runUntil(shard.world.nowMs + 2000);
  const { term, configIndex, membership } = (shard.ready().member as Member).raft;
  expect(membership.learners).toEqual([]);
  expect(allIds).toEqual(membership.voters);
  const request = { memberId: newcomer.id, reason: 'removed', configIndex, term } as const;
  const { admin, gone } = adminOf(newcomer);
  expect(await admin.archiveData(request)).toEqual({ ok: {} });
  expect(gone).toEqual([newcomer.id]);
});
