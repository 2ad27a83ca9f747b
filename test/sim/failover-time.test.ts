/** Tests rule R16 in simulated time: when the first election starts after the primary has failed. */
import { expect, test } from 'vitest';
import { ask, pass } from './clients/ask.ts';
import type { Kind } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const ELECTION_MS = 400;

function delaysMs(kinds: Kind[], fault: 'crash' | 'freeze') {
  return Array.from({ length: 12 }, (_, seed) => {
    const shard = new SimShard({ seed: seed + 1, kinds, electionTimeoutMs: ELECTION_MS });
    const primary = shard.ready();
    // Just after the start, the phase of the idle ticks can add a quarter of the timeout.
    pass(shard, 1000);
    ask(shard, shard.connect(primary), 'SET', 'k', 'v');
    const fromMs = shard.world.nowMs;
    if (fault === 'crash') shard.crash(primary);
    else shard.pause(primary, 5000);
    const others = shard.members.filter((node) => node !== primary);
    const hasBegun = () => others.some(({ member }) => member?.raft.role !== 'follower');
    expect(shard.world.runUntilDone(hasBegun, 2000)).toBe(true);
    return shard.world.nowMs - fromMs;
  });
}

test('the only replica starts an election soon after its promise to a crashed primary ends', () => {
  const delays = delaysMs(['data', 'data', 'log'], 'crash');
  expect(Math.min(...delays)).toBeGreaterThan(ELECTION_MS);
  expect(Math.max(...delays)).toBeLessThan(1.15 * ELECTION_MS);
});

test('the random delay remains with two replicas, and while the primary is connected', () => {
  const withRival = delaysMs(['data', 'data', 'data'], 'crash');
  expect(Math.max(...withRival)).toBeGreaterThan(1.2 * ELECTION_MS);
  const connected = delaysMs(['data', 'data', 'log'], 'freeze');
  expect(Math.max(...connected)).toBeGreaterThan(1.2 * ELECTION_MS);
});
