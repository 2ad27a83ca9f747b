/** Tests a member that restarts without a snapshot, and has a long log to replay or to receive. */
import { expect, test } from 'vitest';
import { ask } from './clients/ask.ts';
import { SimShard } from './parts/shard.ts';

const MIB = 1 << 20;

test.each(['log', 'data'])('a restarted %s member holds only a slice of its log', (kind) => {
  const shard = new SimShard({ seed: 91 });
  const primary = shard.ready();
  const client = shard.connect(primary);
  for (let key = 0; key < 24; key++) ask(shard, client, 'SETRANGE', 'k', '0', 'x'.repeat(MIB / 2));
  const node = shard.members.filter((one) => one !== primary && one.kind === kind)[0];
  shard.world.runUntil(shard.world.nowMs + 100);
  shard.crash(node);
  const read = node.disk.read.bind(node.disk);
  let mostUnapplied = 0;
  node.disk.read = (...range) => {
    const entries = read(...range);
    const appliedIndex = node.member?.applier.appliedIndex ?? 0;
    mostUnapplied = Math.max(mostUnapplied, (entries.at(-1)?.index ?? 0) - appliedIndex);
    return entries;
  };
  shard.start(node);
  expect(shard.world.runUntilDone(() => node.member?.caughtUpOnce === true, 5000)).toBe(true);
  expect(mostUnapplied).toBeGreaterThan(0);
  expect(mostUnapplied).toBeLessThan(8);
  expect(shard.divergence()).toEqual([]);
});

test.each([91, 92, 93, 94, 95, 96])(
  'a restarted replica is ready only when it has the writes that it missed (seed %i)',
  (seed) => {
    const shard = new SimShard({ seed });
    const primary = shard.ready();
    const client = shard.connect(primary);
    const node = shard.members.filter((one) => one !== primary && one.kind === 'data')[0];
    shard.crash(node);
    for (let key = 0; key < 24; key++) ask(shard, client, 'SET', `k${key}`, 'x'.repeat(MIB / 8));
    shard.start(node);
    expect(shard.world.runUntilDone(() => node.member?.caughtUpOnce === true, 5000)).toBe(true);
    expect(node.member?.keyspace.size).toBe(24);
  },
);

test.each([0, 1, 2, 3, 5, 8])(
  'a restarted replica is not ready if its primary stalls %i ms after their first contact',
  (delayMs) => {
    const shard = new SimShard({ seed: 97 + delayMs });
    const primary = shard.ready();
    const client = shard.connect(primary);
    const node = shard.members.filter((one) => one !== primary && one.kind === 'data')[0];
    shard.crash(node);
    for (let key = 0; key < 24; key++) ask(shard, client, 'SET', `k${key}`, 'x'.repeat(MIB / 8));
    shard.start(node);
    shard.world.runUntilDone(() => (node.member?.leaderContactMs ?? 0) > 0, 5000);
    shard.world.runUntil(shard.world.nowMs + delayMs);
    shard.pause(primary, 2000);
    expect(shard.world.runUntilDone(() => node.member?.caughtUpOnce === true, 10_000)).toBe(true);
    expect(node.member?.keyspace.size).toBe(24);
  },
);

test.each(['log', 'data'])('a restarted %s member of an idle shard becomes ready', (kind) => {
  const shard = new SimShard({ seed: 91 });
  const primary = shard.ready();
  const node = shard.members.filter((one) => one !== primary && one.kind === kind)[0];
  shard.world.runUntil(shard.world.nowMs + 2000);
  const term = primary.member?.raft.term;
  shard.crash(node);
  shard.start(node);
  expect(shard.world.runUntilDone(() => node.member?.caughtUpOnce === true, 2000)).toBe(true);
  expect(primary.member?.raft.term).toBe(term);
});
