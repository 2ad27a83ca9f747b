/** Tests that no acknowledged write is lost when the operator's steps add and remove replicas under load. */
import { expect, test } from 'vitest';
import {
  nextMembershipStep,
  type ShardMember,
  memberTransitions,
} from '#control/topology/membership.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

/** A member name, the member that has it, and whether that member is to be removed. */
interface NamedMember {
  readonly name: string;
  readonly member: SimMember;
  leaving: boolean;
}

function seatOf(shard: SimShard, { name, member: node, leaving }: NamedMember): ShardMember {
  const { member, id, kind, clock } = node;
  if (member === null) return { name, kind, leaving, status: null };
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
    followers: raft.progress().map((follower) => ({
      memberId: follower.id,
      name: shard.nameOf(follower.id),
      caughtUp: follower.caughtUp,
      lostLog: follower.lostLog,
    })),
  };
  return { name, kind, leaving, status };
}

/** Applies membership steps until the shard has the desired members. Returns the lowest number of voters on the way. */
function settle(
  shard: SimShard,
  named: NamedMember[],
  record: Parameters<typeof memberTransitions>[0],
): number {
  let least = Number.POSITIVE_INFINITY;
  for (let turn = 0; turn < 400; turn++) {
    shard.world.runUntil(shard.world.nowMs + 50);
    const seats = named.map((node) => seatOf(shard, node));
    for (const name of memberTransitions(record, seats).departed) {
      const at = named.findIndex((node) => node.name === name);
      const [gone] = named.splice(at, 1);
      shard.crash(gone.member);
    }
    const step = nextMembershipStep(record, seats);
    const leader = named.find(({ member }) => member.member?.raft.role === 'leader')?.member.member;
    least = Math.min(least, leader?.raft.membership.voters.length ?? least);
    if (step.step === 'settled' && !named.some(({ leaving }) => leaving)) return least;
    if (step.step !== 'change' && step.step !== 'switchover') continue;
    const asked = named.find(({ name }) => name === step.leader)?.member.member;
    const { configIndex, term, memberId } = step;
    if (step.step === 'change') {
      void asked?.changeMembership({ kind: step.change, id: memberId }, configIndex, term);
    } else {
      void asked?.switchover({ configIndex, term, target: memberId, timeoutMs: 1000 });
    }
  }
  throw new Error(`seed ${shard.options.seed}: not settled`);
}

test('scaling from 1 replica to 2, 0 and 1 under load loses no acknowledged write', () => {
  for (let seed = 300; seed < 304; seed++) {
    const shard = new SimShard({ seed, kinds: ['data', 'data', 'log'] });
    const voters = shard.members.map(({ id }, at) => ({ name: `s-${at + 1}`, memberId: id }));
    const named = shard.members.map((member, at): NamedMember => {
      return { name: `s-${at + 1}`, member, leaving: false };
    });
    const [stays] = named;
    const acknowledged = new Map<string, string>();
    let count = 0;
    /** Writes to the current primary. Unacknowledged writes may be lost. */
    const write = (): void => {
      const client = shard.connect(shard.ready(10_000));
      const next = (): void => {
        const [key, value] = [`k${count % 500}`, `${++count}`];
        client.onReply = (reply) => {
          if (reply !== 'OK') return;
          acknowledged.set(key, value);
          next();
        };
        client.command('SET', key, value);
      };
      next();
    };
    const change = (
      joining: readonly ('data' | 'log')[],
      leaving: readonly NamedMember[],
    ): void => {
      write();
      for (const node of leaving) node.leaving = true;
      for (const kind of joining) {
        const member = shard.add(kind);
        shard.start(member);
        named.push({ name: `s-${shard.members.length}`, member, leaving: false });
      }
      expect(settle(shard, named, { voters }), `seed ${seed}`).toBeGreaterThanOrEqual(3);
    };
    change(['data'], [named[2]]);
    change(
      ['log', 'log'],
      named.filter((node) => node !== stays),
    );
    expect(named.map(({ member }) => member.kind)).toEqual(['data', 'log', 'log']);
    expect(shard.ready(10_000), 'the remaining data member serves').toBe(stays.member);
    change(['data'], [named[1]]);
    const primary = shard.ready(10_000);
    const reader = shard.connect(primary);
    for (const [key, value] of acknowledged) {
      const before = reader.replies.length;
      reader.command('GET', key);
      shard.world.runUntilDone(() => reader.replies.length > before, 2000);
      expect(Number(reader.replies.at(-1)), `seed ${seed}, ${key}`).toBeGreaterThanOrEqual(
        Number(value),
      );
    }
    expect(acknowledged.size).toBeGreaterThan(100);
  }
});
