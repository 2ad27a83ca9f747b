/**
 * Tests membership changes against a model of a shard. Whatever fails and whenever the desired shape changes, the shard
 * keeps its majority and reaches that shape.
 */
import { expect, test } from 'vitest';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { type Member, memberCounts, type Shape, shardMembers, withLeaving } from './members.ts';
import {
  nextMembershipStep,
  type ShardMember,
  memberTransitions,
  type MembershipStatus,
} from './membership.ts';

type Counts = Omit<Shape, 'numShards'>;

interface Process {
  readonly member: Member;
  memberId: string;
  formed: boolean;
  up: boolean;
}

function shape(numReplicasPerShard: number, copies = 3): Counts {
  return { numReplicasPerShard, transactionLog: { copies } };
}

function membersOf(counts: Counts): readonly Member[] {
  return shardMembers('shop', '0001', memberCounts(counts));
}

/** A model of a shard with a single configuration, whose members apply every request immediately. */
class Shard {
  readonly processes = new Map<string, Process>();
  readonly steps: string[] = [];
  readonly record: { voters: { name: string; memberId: string }[] };
  wanted: readonly Member[];
  voters: string[];
  learners: string[] = [];
  leader: string;
  #ids = 0;
  #configIndex = 1;

  constructor(counts: Counts) {
    this.wanted = membersOf(counts);
    this.#start();
    for (const process of this.processes.values()) process.formed = true;
    this.voters = [...this.processes.values()].map(({ memberId }) => memberId);
    [this.leader] = this.voters;
    const voters = [...this.processes.values()].map(({ member, memberId }) => ({
      name: member.name,
      memberId,
    }));
    this.record = { voters };
  }

  /** Runs one reconcile: creates and deletes StatefulSets and performs one step. Returns true if work remains. */
  reconcile(): boolean {
    this.#start();
    const seats = this.seats();
    for (const name of memberTransitions(this.record, seats).departed) {
      this.processes.delete(name);
      this.steps.push(`${name} is gone`);
    }
    const next = nextMembershipStep(this.record, seats);
    switch (next.step) {
      case 'join':
        this.#named(next.member).formed = true;
        return true;
      case 'switchover':
        invariant(this.voters.includes(next.memberId), 'only a voter can lead');
        this.leader = next.memberId;
        this.steps.push(`${next.member} leads`);
        return true;
      case 'change':
        invariant(next.configIndex === this.#configIndex, 'a change is planned from what is');
        this.#change(next.change, next.memberId);
        this.steps.push(`${next.change} ${next.member}`);
        return true;
      case 'set-aside':
        Object.assign(this.#named(next.member), { memberId: this.#newId(), formed: false });
        return true;
      default:
        return this.processes.size !== this.wanted.length;
    }
  }

  /** Elects a new leader if the current one is down and a majority is up. */
  elect(): void {
    const leads = this.processOf(this.leader);
    if (leads?.up === true) return;
    const live = this.voters.filter((id) => this.processOf(id)?.up === true);
    if (live.length > this.voters.length / 2) [this.leader] = live;
  }

  processOf(memberId: string): Process | undefined {
    return [...this.processes.values()].find((process) => process.memberId === memberId);
  }

  seats(): readonly ShardMember[] {
    const existing = [...this.processes.values()].map(({ member }) => member);
    return withLeaving(this.wanted, existing).map((member): ShardMember => {
      const process = this.processes.get(member.name);
      return { ...member, status: process?.up === true ? this.#statusOf(process) : null };
    });
  }

  #statusOf({ memberId, formed }: Process): MembershipStatus {
    const isMember = [...this.voters, ...this.learners].includes(memberId);
    const leads = memberId === this.leader;
    return {
      memberId,
      formed,
      term: 1,
      leader: isMember ? this.leader : '',
      lease: leads,
      commitIndex: this.#configIndex,
      configIndex: this.#configIndex,
      voters: formed ? this.voters : [],
      learners: formed ? this.learners : [],
      followers: leads
        ? [...this.voters, ...this.learners].map((id) => ({
            memberId: id,
            name: this.processOf(id)?.member.name ?? '',
            caughtUp: this.processOf(id)?.up === true,
            lostLog: false,
          }))
        : [],
    };
  }

  #start(): void {
    for (const member of this.wanted) {
      if (this.processes.has(member.name)) continue;
      this.processes.set(member.name, { member, memberId: this.#newId(), formed: false, up: true });
    }
  }

  #change(change: 'add-learner' | 'promote' | 'remove', id: string): void {
    this.#configIndex++;
    this.learners = this.learners.filter((other) => other !== id);
    if (change === 'add-learner') this.learners.push(id);
    if (change === 'promote') this.voters = [...this.voters, id];
    if (change !== 'remove') return;
    invariant(id !== this.leader, 'a leader is not removed');
    this.voters = this.voters.filter((other) => other !== id);
  }

  #named(name: string): Process {
    const process = this.processes.get(name);
    if (process === undefined) throw new Error(`${name} does not run`);
    return process;
  }

  #newId(): string {
    this.#ids++;
    return `id-${this.#ids}`;
  }
}

function namesOfVoters(shard: Shard): readonly string[] {
  return shard.voters.map((id) => shard.processOf(id)?.member.name ?? '').toSorted();
}

function finish(shard: Shard): void {
  let reconciles = 0;
  while (shard.reconcile()) expect(++reconciles).toBeLessThan(200);
  expect(namesOfVoters(shard)).toEqual(shard.wanted.map(({ name }) => name).toSorted());
  expect([...shard.processes.keys()].toSorted()).toEqual(namesOfVoters(shard));
}

test.each<[string, Counts, Counts, readonly string[]]>([
  [
    'adding a replica replaces the log member',
    shape(1),
    shape(2),
    ['add-learner 003', 'promote 003', 'remove l01', 'l01 is gone'],
  ],
  [
    'removing the last replica adds a log member',
    shape(1),
    shape(0),
    ['add-learner l02', 'promote l02', 'remove 002', '002 is gone'],
  ],
  [
    'removing two replicas never leaves fewer than three voters',
    shape(2),
    shape(0),
    [
      'add-learner l01',
      'promote l01',
      'remove 003',
      '003 is gone',
      'add-learner l02',
      'promote l02',
      'remove 002',
      '002 is gone',
    ],
  ],
  [
    'raising the log copies adds log members',
    shape(1),
    shape(1, 5),
    ['add-learner l02', 'promote l02', 'add-learner l03', 'promote l03'],
  ],
])('%s', (_, before, after, expected) => {
  const shard = new Shard(before);
  shard.wanted = membersOf(after);
  finish(shard);
  expect(shard.steps.map((step) => step.replaceAll('shop-0001-', ''))).toEqual(expected);
});

test('a leaving primary switches over first and is removed last', () => {
  const shard = new Shard(shape(3));
  const primary = shard.voters[2];
  shard.leader = primary;
  shard.wanted = membersOf(shape(1));
  finish(shard);
  expect(shard.steps.map((step) => step.replaceAll('shop-0001-', ''))).toEqual([
    'remove 004',
    '004 is gone',
    '001 leads',
    'remove 003',
    '003 is gone',
  ]);
});

test('no member is removed while the remaining data member cannot serve, and the reason is reported', () => {
  const shard = new Shard(shape(1));
  shard.wanted = membersOf(shape(0));
  const [first, second] = shard.voters;
  const stays = shard.processOf(first);
  if (stays !== undefined) stays.up = false;
  shard.leader = second;
  for (let reconciles = 0; reconciles < 10; reconciles++) shard.reconcile();
  expect(shard.voters).toContain(second);
  expect(nextMembershipStep(shard.record, shard.seats())).toEqual({
    step: 'wait',
    why: 'shop-0001-002 stays until shop-0001-001 can replace it',
  });
  if (stays !== undefined) stays.up = true;
  finish(shard);
});

test('every shape is reachable from every other, even if the desired shape changes and members fail', () => {
  const random = new Prng(SEED);
  const any = (): Counts => shape(random.below(6), [3, 5, 7][random.below(3)]);
  for (let round = 0; round < 150; round++) {
    const shard = new Shard(any());
    for (let changes = 0; changes < 3; changes++) {
      shard.wanted = membersOf(any());
      for (let reconciles = random.below(25); reconciles > 0; reconciles--) {
        const before = shard.voters.length;
        const all = [...shard.processes.values()];
        for (const one of all) one.up = true;
        // At most one member fails, so a majority remains.
        if (random.below(3) === 0) all[random.below(all.length)].up = false;
        shard.elect();
        shard.reconcile();
        const live = shard.voters.filter((id) => shard.processOf(id)?.up === true);
        const serving = live.some((id) => shard.processOf(id)?.member.kind === 'data');
        const couldServe = all.some(({ up, member }) => up && member.kind === 'data');
        const fine =
          live.length > shard.voters.length / 2 &&
          shard.voters.length >= Math.min(before, shard.wanted.length) &&
          (serving || !couldServe || shard.voters.length >= before);
        if (!fine) throw new Error(`seed ${SEED}, round ${round}: ${shard.steps.join(', ')}`);
      }
    }
    for (const one of shard.processes.values()) one.up = true;
    finish(shard);
  }
});
