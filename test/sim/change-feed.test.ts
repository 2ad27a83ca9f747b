/** Tests the entries that a member offers to the change feed, and their times. */
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { invariant } from '#base/invariant.ts';
import { readLogPage } from '#node/admin/log-page.ts';
import { decodePage } from '#storage/feed/page.ts';
import { effectsTimeMs, KIND_EFFECTS } from '#storage/feed/payload.ts';
import type { FeedLog } from '#node/shard/ports.ts';
import { ask, pass } from './clients/ask.ts';
import { SimCluster } from './parts/cluster.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

const OPTIONS = { seed: 1, retainsLog: true };

function timesOf({ disk }: SimMember): number[] {
  return disk.entries
    .filter(({ kind }) => kind === KIND_EFFECTS)
    .map(({ payload }) => effectsTimeMs(payload));
}

async function lastServedIndex({ member, disk }: SimMember): Promise<number> {
  invariant(member !== null, 'the member runs');
  const log: FeedLog = {
    firstRetainedIndex: 1,
    readRetained: async (...range) => disk.read(...range),
  };
  const { octets } = await readLogPage(
    member,
    log,
    { shard: '0001', role: 'primary' },
    { after: 'last', bytes: 0 },
  );
  return decodePage(await buffer(octets)).lastIndex;
}

test.each([
  { retainsLog: true, count: 4 },
  { retainsLog: false, count: 0 },
])(
  'an idle primary without slots logs its time only with retention: %j',
  ({ retainsLog, count }) => {
    const [, shard] = new SimCluster([[[0, 16383]], []], { seed: 1, retainsLog }).shards;
    const primary = shard.ready();
    pass(shard, 3700);
    expect(new Set(timesOf(primary)).size).toBe(count);
    expect(primary.member?.batches.committedNumber).toBe(0);
  },
);

test('no idle entries are logged while the disks are full', () => {
  const shard = new SimShard(OPTIONS);
  const primary = shard.ready();
  pass(shard, 500);
  for (const { disk } of shard.members) disk.freeBytes = 1000;
  pass(shard, 3000);
  expect(timesOf(primary)).toHaveLength(1);
  for (const { disk } of shard.members) disk.freeBytes = 1 << 30;
  pass(shard, 500);
  expect(timesOf(primary)).toHaveLength(2);
});

test('idle entries count toward the next checkpoint with their size on disk', () => {
  const shard = new SimShard({ ...OPTIONS, limits: { snapshotLogBytes: 4096 } });
  const primary = shard.ready();
  pass(shard, 5000);
  expect(primary.member?.snapshots.madeCount).toBe(1);
});

test("an entry's time is between the arrival and the acknowledgment of its write", () => {
  const shard = new SimShard(OPTIONS);
  const primary = shard.ready();
  const client = shard.connect(primary);
  for (const pauseMs of [0, 3, 500, 990, 1010, 2000]) {
    pass(shard, pauseMs);
    const sentMs = primary.clock.wallMs();
    ask(shard, client, 'INCR', 'n');
    const acknowledgedMs = primary.clock.wallMs();
    pass(shard, 10);
    expect(timesOf(primary).at(-1)).toBeGreaterThanOrEqual(sentMs);
    expect(timesOf(primary).at(-1)).toBeLessThanOrEqual(acknowledgedMs);
  }
});

test('idle entries continue after a switchover, and their time does not follow a clock backward', () => {
  const shard = new SimShard(OPTIONS);
  const primary = shard.ready();
  pass(shard, 1000);
  void shard.ask(primary, (member) => {
    const { configIndex, term } = member.raft;
    return member.switchover({ configIndex, term, target: '', timeoutMs: 100 });
  });
  pass(shard, 100);
  const successor = shard.ready();
  expect(successor.id).not.toBe(primary.id);
  successor.clock.wallOffsetMs -= 60_000;
  pass(shard, 3500);
  const times = timesOf(successor);
  expect(times.length).toBeGreaterThan(4);
  expect(times).toEqual(times.toSorted((a, b) => a - b));
});

test.each(['uncommitted', 'unsynced'])('a member does not serve an %s entry', async (state) => {
  const shard = new SimShard({ seed: 1 });
  const primary = shard.ready();
  pass(shard, 200);
  const before = await lastServedIndex(primary);
  for (const node of shard.members) node.disk.stuck = (node === primary) === (state === 'unsynced');
  shard.connect(primary).command('SET', 'k', 'v');
  pass(shard, 100);
  expect(await lastServedIndex(primary)).toBe(before);
  for (const { disk } of shard.members) disk.stuck = false;
  pass(shard, 100);
  expect(await lastServedIndex(primary)).toBe(before + 1);
});
