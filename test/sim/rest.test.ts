/** Tests that a shard whose members rest reacts to faults as quickly as one whose members tick, and no more often. */
import { expect, test } from 'vitest';
import { HEARTBEATS_PER_TIMEOUT } from '#node/net/heartbeat/heartbeat-side.ts';
import { ask } from './clients/ask.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const ELECTION_MS = 400;
const RESTS = 5000;
/** A `maxStallMs` that is too short for rests. */
const TICKS = 3900;
const SEEDS = Array.from({ length: 20 }, (_, at) => at + 1);

type Fault = (shard: SimShard, primary: SimMember, others: SimMember[]) => void;

function idleShard(seed: number, maxStallMs: number) {
  const shard = new SimShard({
    seed,
    electionTimeoutMs: ELECTION_MS,
    maxStallMs,
    threadHeartbeats: HEARTBEATS_PER_TIMEOUT,
  });
  const primary = shard.ready();
  const pass = (ms: number): void => shard.world.runUntil(shard.world.nowMs + ms);
  pass(shard.world.between(3000, 5000));
  return { shard, primary, others: shard.members.filter((node) => node !== primary), pass };
}

const isolate: Fault = ({ network }, primary, others) => {
  for (const { id } of others) {
    network.cut(primary.id, id);
    network.cut(id, primary.id);
  }
};

const FAULTS: Record<string, Fault> = {
  'a crash': (shard, primary) => shard.crash(primary),
  'a freeze': (shard, primary) => shard.pause(primary, 5000),
  isolation: isolate,
};

test.each(Object.keys(FAULTS))('a rest does not delay the election after %s', (name) => {
  const meanMs = (maxStallMs: number): number => {
    const times = SEEDS.map((seed) => {
      const { shard, primary, others } = idleShard(seed, maxStallMs);
      const fromMs = shard.world.nowMs;
      FAULTS[name](shard, primary, others);
      const hasBegun = () => others.some(({ raft }) => raft?.role !== 'follower');
      expect(shard.world.runUntilDone(hasBegun, 1.55 * ELECTION_MS)).toBe(true);
      return shard.world.nowMs - fromMs;
    });
    return times.reduce((sum, one) => sum + one) / times.length;
  };
  expect(meanMs(RESTS)).toBeLessThan(meanMs(TICKS) + 0.025 * ELECTION_MS);
});

test('a resting primary that is isolated steps down on time', () => {
  for (const seed of SEEDS) {
    const { shard, primary, others, pass } = idleShard(seed, RESTS);
    isolate(shard, primary, others);
    pass(1.2 * ELECTION_MS);
    expect(primary.raft?.role, `seed ${seed}`).not.toBe('leader');
  }
});

const HARMLESS: Record<string, Fault> = {
  'the loss of the heartbeat links': ({ heartbeatThreads }, primary, others) => {
    for (const { id } of others) heartbeatThreads?.network.cut(primary.id, id);
  },
  'a pause of all members': (shard) => {
    const pauseMs = shard.world.between(100, 3000);
    for (const node of shard.members) shard.pause(node, pauseMs);
  },
  'a long command': (shard, primary) => shard.stall(primary, RESTS - ELECTION_MS),
};

test.each(Object.keys(HARMLESS))('a resting shard keeps its primary after %s', (name) => {
  for (const seed of SEEDS) {
    const { shard, primary, others, pass } = idleShard(seed, RESTS);
    const term = primary.raft?.term;
    HARMLESS[name](shard, primary, others);
    pass(6000);
    expect(primary.raft?.term, `seed ${seed}`).toBe(term);
    expect(ask(shard, shard.connect(primary), 'SET', 'k', 'v')).toBe('OK');
  }
});
