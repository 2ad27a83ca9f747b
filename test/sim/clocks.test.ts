/** Tests the shard time under wrong clocks (rule W8 in docs/internals/write-path.md). */
import { expect, test } from 'vitest';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import { ask, pass } from './clients/ask.ts';
import { EPOCH_MS } from './parts/clock.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const DAY_MS = 86_400_000;

function setClocks(nodes: readonly SimMember[], leadMs: number): void {
  for (const { clock } of nodes) clock.wallOffsetMs = EPOCH_MS + leadMs;
}

function run(shard: SimShard, line: string): unknown {
  return ask(shard, shard.connect(shard.ready()), ...line.split(' '));
}

function replicaOf(shard: SimShard): SimMember {
  return shard.members.filter((node) => node.kind === 'data' && node !== shard.primary)[0];
}

function expectTrueTime(shard: SimShard): void {
  const nowSeconds = (EPOCH_MS + shard.world.nowMs) / 1000;
  const [seconds] = run(shard, 'TIME') as string[];
  expect(Math.abs(Number(seconds) - nowSeconds)).toBeLessThan(1.1);
  run(shard, `SET token 1 EXAT ${Math.floor(nowSeconds) + 3600}`);
  run(shard, 'SET lock 1 PX 500');
  pass(shard, 400);
  expect(run(shard, 'EXISTS lock')).toBe(1);
  pass(shard, 200);
  expect([run(shard, 'EXISTS lock'), run(shard, 'EXISTS token')]).toEqual([0, 1]);
}

test.each([DAY_MS, -DAY_MS])(
  "the primary's clock changes nothing when it is off by %i ms",
  (ms) => {
    const shard = new SimShard({ seed: 1 });
    const primary = shard.ready();
    run(shard, 'SET session 1 EX 3600');
    setClocks([primary], ms);
    expect(run(shard, 'EXISTS session')).toBe(1);
    expectTrueTime(shard);
    const skews = shard.members.map(({ member }) =>
      Math.round((member?.time.skewMs() ?? 0) / 1000),
    );
    expect(skews).toEqual(shard.members.map((node) => (node === primary ? ms / 1000 : 0)));
    setClocks([primary], 0);
    expectTrueTime(shard);
    expect(run(shard, 'EXISTS session')).toBe(1);
    expect(primary.member?.time.skewMs()).toBe(0);
  },
);

test.each([DAY_MS, -DAY_MS])(
  'a replica whose clock is off by %i ms expires keys on time, also after a restart and a failover',
  (ms) => {
    const shard = new SimShard({ seed: 2 });
    const primary = shard.ready();
    const replica = replicaOf(shard);
    shard.crash(replica);
    setClocks([replica], ms);
    shard.start(replica);
    run(shard, 'SET session 1 EX 3600');
    pass(shard, 500);
    const reader = shard.connect(replica);
    ask(shard, reader, 'READONLY');
    expect(ask(shard, reader, 'TTL', 'session')).toBeCloseTo(3599.5, -0.5);
    // The two remaining clocks have no majority.
    shard.crash(primary);
    pass(shard, 15_000);
    expectTrueTime(shard);
    shard.crash(replica);
    shard.start(replica);
    expectTrueTime(shard);
    expect(run(shard, 'EXISTS session')).toBe(1);
  },
);

test('the time returns after all clocks were ahead, and stays after a failover and a restart', () => {
  const shard = new SimShard({ seed: 3 });
  const primary = shard.ready();
  setClocks(shard.members, DAY_MS);
  pass(shard, 1000);
  run(shard, 'SET written ahead');
  expect(primary.member?.applier.shardTimeMs).toBeGreaterThan(EPOCH_MS + DAY_MS);
  setClocks(shard.members, 0);
  expect(run(shard, 'SET first 1 PX 100')).toBe('OK');
  pass(shard, 110);
  expect(run(shard, 'EXISTS first')).toBe(0);
  expectTrueTime(shard);
  const rewindIndex = primary.member?.settings?.rewindIndex;
  expect(rewindIndex).toBeGreaterThan(0);
  shard.ask(primary, (member) => member.checkpoint());
  pass(shard, 2000);
  shard.crash(primary);
  expectTrueTime(shard);
  for (const node of shard.members) shard.crash(node);
  for (const node of shard.members) shard.start(node);
  expectTrueTime(shard);
  expect(shard.primary?.member?.settings?.rewindIndex).toBe(rewindIndex);
  expect(run(shard, 'GET written')).toBe('ahead');
});

test('a time that a primary of 0.3.0 left ahead returns once all members are upgraded', () => {
  const shard = new SimShard({ seed: 4, formatLevel: 8 });
  const primary = shard.ready();
  setClocks([primary], DAY_MS);
  run(shard, 'SET written ahead');
  setClocks([primary], 0);
  pass(shard, 1000);
  expect(primary.member?.time.skewMs()).toBeLessThan(2000 - DAY_MS);
  for (const { id } of shard.members) shard.formatLevels.set(id, FORMAT_LEVEL);
  pass(shard, 1000);
  expectTrueTime(shard);
});

test('commands after a suspension of all machines use the new time', () => {
  const shard = new SimShard({ seed: 5 });
  const client = shard.connect(shard.ready());
  ask(shard, client, 'SET', 'old', '1', 'EX', '10');
  for (const node of shard.members) shard.suspend(node, 60_000);
  pass(shard, 59_999);
  client.commands([
    ['SET', 'lock', '1', 'EX', '30'],
    ['EXISTS', 'old'],
  ]);
  pass(shard, 500);
  expect(client.replies).toEqual(['OK', 'OK', 0]);
  expect(ask(shard, client, 'EXISTS', 'lock')).toBe(1);
});
