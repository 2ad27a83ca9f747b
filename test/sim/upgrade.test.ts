/** Tests a shard with members of two versions. An older member must receive nothing that it cannot read. */
import { expect, test } from 'vitest';
import { BASELINE_LEVEL, FORMAT_LEVEL, levelOf } from '#protocol/log/entry.ts';
import { readVersion } from '#storage/snapshot/format.ts';
import { pass } from './clients/ask.ts';
import type { SimConnection } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

function write(shard: SimShard, client: SimConnection, count: number): void {
  for (let i = 0; i < count; i++) {
    const before = client.replies.length;
    client.command('SET', `k${i}`, '.'.repeat(100));
    expect(shard.world.runUntilDone(() => client.replies.length > before, 2000)).toBe(true);
  }
}

/** The highest format level of an entry in the log on the disk of `node`. */
function levelOn({ disk }: SimMember): number {
  return Math.max(0, ...disk.entries.map(({ kind }) => levelOf(kind)));
}

/** The format version of the newest snapshot file of `node`. */
function versionAt({ disk }: SimMember): number {
  const { snapshots } = disk;
  return readVersion(snapshots.read(snapshots.files.at(-1)?.index ?? 0, 0, 100));
}

function logged(shard: SimShard): (boolean | undefined)[] {
  return shard.members.map(({ member }) => member?.ownership.logged);
}

/** Returns the format level that each member has recorded for the log. */
function levels(shard: SimShard): (number | undefined)[] {
  return shard.members.map(({ member }) => member?.formatLevel);
}

test('a shard logs its slots and the baseline level before it serves, even while a member is down', () => {
  const shard = new SimShard({ seed: 60 });
  const [, , log] = shard.members;
  shard.crash(log);
  shard.formatLevels.delete(log.id);
  const isServing = ({ member }: SimMember): boolean => member?.state === 'primary';
  expect(shard.world.runUntilDone(() => shard.members.some(isServing), 10_000)).toBe(true);
  const member = shard.members.find(isServing)?.member;
  expect([member?.formatLevel, member?.ownership.logged]).toEqual([BASELINE_LEVEL, true]);
  shard.formatLevels.set(log.id, FORMAT_LEVEL);
  shard.start(log);
  pass(shard, 3000);
  expect(levels(shard)).toEqual([FORMAT_LEVEL, FORMAT_LEVEL, FORMAT_LEVEL]);
});

test('no new format is written until every member can read it', () => {
  const shard = new SimShard({
    seed: 61,
    formatLevel: BASELINE_LEVEL,
    limits: { snapshotLogBytes: 4096 },
  });
  const primary = shard.ready();
  const client = shard.connect(primary);
  const [first, second, log] = shard.members;
  const writeAndWait = (): void => {
    write(shard, client, 80);
    pass(shard, 3000);
  };
  for (const node of [first, second]) {
    writeAndWait();
    expect(Math.max(...shard.members.map(levelOn))).toBeLessThanOrEqual(BASELINE_LEVEL);
    expect(shard.members.map(versionAt)).toEqual(shard.members.map(() => BASELINE_LEVEL + 1));
    expect(levels(shard)).toEqual([BASELINE_LEVEL, BASELINE_LEVEL, BASELINE_LEVEL]);
    shard.formatLevels.set(node.id, FORMAT_LEVEL);
  }
  shard.crash(log);
  pass(shard, 1500);
  shard.formatLevels.set(log.id, FORMAT_LEVEL);
  pass(shard, 1500);
  // A member that is down could restart with a different version.
  write(shard, client, 1);
  expect(levels(shard)).toEqual([BASELINE_LEVEL, BASELINE_LEVEL, undefined]);
  shard.start(log);
  pass(shard, 3000);
  expect(logged(shard)).toEqual([true, true, true]);
  expect(levels(shard)).toEqual([FORMAT_LEVEL, FORMAT_LEVEL, FORMAT_LEVEL]);
  writeAndWait();
  writeAndWait();
  expect(shard.members.map(versionAt)).toEqual(shard.members.map(() => FORMAT_LEVEL + 1));
  for (const node of [second, log]) {
    shard.crash(node);
    expect(levelOn(node)).toBe(0);
    shard.start(node);
  }
  pass(shard, 3000);
  // The state comes from the snapshots, because the logs no longer contain those entries.
  expect(logged(shard)).toEqual([true, true, true]);
  expect(levels(shard)).toEqual([FORMAT_LEVEL, FORMAT_LEVEL, FORMAT_LEVEL]);
  expect(second.member?.ownership.ranges).toEqual([{ first: 0, last: 16383, epoch: 1 }]);
});

test('a downgraded member stops replicating, and catches up after it is upgraded again', () => {
  const shard = new SimShard({ seed: 62, formatLevel: BASELINE_LEVEL });
  const primary = shard.ready();
  const client = shard.connect(primary);
  const replica = shard.members.find((node) => node.kind === 'data' && node !== primary);
  if (replica === undefined) throw new Error('there is a replica');
  pass(shard, 1000);
  // The entry is proposed, and the replica crashes before it receives it.
  shard.network.cut(primary.id, replica.id);
  for (const { id } of shard.members) shard.formatLevels.set(id, FORMAT_LEVEL);
  const { member } = primary;
  const before = member?.raft.lastIndex ?? 0;
  expect(shard.world.runUntilDone(() => (member?.raft.lastIndex ?? 0) > before, 1000)).toBe(true);
  // Let the cut link drop the frames in flight.
  pass(shard, 5);
  shard.crash(replica);
  shard.formatLevels.set(replica.id, BASELINE_LEVEL);
  shard.network.heal();
  shard.start(replica);
  write(shard, client, 20);
  pass(shard, 2000);
  expect(levelOn(primary)).toBe(FORMAT_LEVEL);
  expect(levelOn(replica)).toBe(BASELINE_LEVEL);
  expect(replica.disk.lastIndex).toBe(before);
  expect(replica.member?.raft.leaderId).toBe(primary.id);
  const reports = primary.events.filter((event) => event.endsWith(`${replica.name} is too old`));
  expect(reports).toHaveLength(1);
  shard.formatLevels.set(replica.id, FORMAT_LEVEL);
  pass(shard, 2000);
  expect(replica.digest()).toEqual(primary.digest());
  expect(replica.member?.formatLevel).toBe(FORMAT_LEVEL);
});
