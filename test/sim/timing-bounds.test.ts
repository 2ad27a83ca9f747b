/** Tests that members whose options come from different specs can share a shard, as they do during a rollout. */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { timingOptions } from '#control/resources/node-arguments.ts';
import { heartbeatIntervalMs } from '#node/net/heartbeat/heartbeat-side.ts';
import { clockToleranceMs } from '#node/shard/clock-guard.ts';
import { checkTogether, withDefaults } from '#protocol/config/arguments.ts';

test('the default timeouts add no option', () => {
  expect(timingOptions({})).toEqual({});
  expect(timingOptions({ electionTimeoutMs: 400, maxStallMs: 5000 })).toEqual({});
});

test(`a lease is renewed in time, and ends before any follower may vote (seed ${SEED})`, () => {
  const random = new Prng(SEED);
  const within = (min: number, max: number) =>
    [min, max, min + random.below(max - min)][random.below(3)];
  const draw = () =>
    withDefaults({
      member: 'm',
      shard: '0001',
      cluster: 'c',
      dataDir: 'data',
      ...timingOptions({ electionTimeoutMs: within(400, 2000), maxStallMs: within(3000, 20_000) }),
    });
  for (let round = 0; round < 500; round++) {
    const [leader, follower] = [draw(), draw()];
    const { electionTimeoutMs, leasePercent, clockJumpMs } = leader;
    const leaseMs = (electionTimeoutMs * leasePercent) / 100;
    const toleranceMs = clockToleranceMs(clockJumpMs, electionTimeoutMs, leasePercent / 100);
    expect(checkTogether(leader)).toEqual([]);
    expect(leaseMs).toBeLessThanOrEqual(0.8 * follower.electionTimeoutMs);
    expect(leaseMs + 4 * toleranceMs).toBeLessThanOrEqual(follower.electionTimeoutMs);
    expect(2 * heartbeatIntervalMs(electionTimeoutMs, leasePercent)).toBeLessThan(leaseMs);
    expect(leader.maxStallMs).toBeLessThan(
      Math.min(leader.peerSilenceMs, leader.livenessSilenceMs),
    );
  }
});
