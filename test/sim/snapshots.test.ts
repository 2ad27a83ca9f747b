/**
 * Tests snapshots, log truncation and catch-up from a snapshot on simulated shards
 * (docs/internals/snapshots-and-backups.md).
 */
import { expect, test } from 'vitest';
import type { SnapshotMeta } from '#node/raft/snapshot.ts';
import { newestSnapshot } from '#node/shard/snapshots/restore.ts';
import { ask, pass } from './clients/ask.ts';
import type { SimConnection } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

function write(shard: SimShard, client: SimConnection, from: number, to: number): void {
  for (let i = from; i < to; i++) {
    ask(shard, client, 'SET', `k${i % 50}`, `${i}`.padStart(100, '.'));
    if (i % 7 === 0) ask(shard, client, 'HSET', 'h', `f${i % 13}`, String(i));
  }
}

/** Expects all data members to have the same digest at the same index. */
function expectLevel(shard: SimShard): void {
  pass(shard, 1000);
  const held = shard.members.filter(({ kind }) => kind === 'data').map((member) => member.digest());
  for (const digest of held) expect(digest).toEqual(held[0]);
}

function smallShard(seed: number, kinds: ('data' | 'log')[] = ['data', 'data', 'log']): SimShard {
  return new SimShard({ seed, kinds, limits: { snapshotLogBytes: 4096 } });
}

function indexes({ disk }: SimMember): number[] {
  return disk.snapshots.files.map(({ index }) => index);
}

test('every voter keeps two snapshots, and the log after the older one', () => {
  const shard = smallShard(201);
  const primary = shard.ready();
  const client = shard.connect(primary);
  write(shard, client, 0, 400);
  pass(shard, 2000);
  for (const node of shard.members) {
    const [older, newer, ...more] = indexes(node);
    expect(more).toEqual([]);
    expect(newer).toBeGreaterThan(older);
    // A log member fetches its snapshots later, and may skip one.
    expect(newer).toBe(indexes(primary).at(-1));
    expect(node.disk.base.index).toBeGreaterThan(0);
    expect(node.disk.base.index).toBeLessThanOrEqual(older);
    expect(node.member?.raft.firstIndex).toBe(older + 1);
  }
  expectLevel(shard);
});

/**
 * Returns a shard that has just made a snapshot and is in a cooldown of several seconds. `made` returns true once there
 * is a newer snapshot.
 */
function restingShard(seed: number): {
  shard: SimShard;
  client: SimConnection;
  made: () => boolean;
} {
  const limits = { snapshotLogBytes: 4096, snapshotRestPercent: 10_000 };
  const shard = new SimShard({ seed, kinds: ['data', 'data', 'log'], limits });
  const primary = shard.ready();
  primary.disk.snapshots.publishMs = [100, 101];
  const client = shard.connect(primary);
  write(shard, client, 0, 40);
  pass(shard, 500);
  const [first, ...more] = indexes(primary);
  expect([first > 0, more]).toEqual([true, []]);
  return { shard, client, made: () => indexes(primary).at(-1) !== first };
}

test('a snapshot that becomes due during the cooldown is made when the cooldown ends', () => {
  const { shard, client, made } = restingShard(221);
  write(shard, client, 40, 140);
  pass(shard, 2000);
  expect(made()).toBe(false);
  pass(shard, 20_000);
  expect(made()).toBe(true);
});

test('the cooldown ends when the log grows to eight times the snapshot threshold', () => {
  const { shard, client, made } = restingShard(222);
  write(shard, client, 40, 340);
  pass(shard, 500);
  expect(made()).toBe(true);
});

test('the cooldown ends when any member is low on disk space', () => {
  const { shard, client, made } = restingShard(223);
  shard.members[2].disk.freeBytes = 8 * 4096;
  write(shard, client, 40, 140);
  pass(shard, 500);
  expect(made()).toBe(true);
});

test('a shard whose members all stop at once comes back from snapshots and logs', () => {
  const shard = smallShard(202);
  const client = shard.connect(shard.ready());
  write(shard, client, 0, 300);
  ask(shard, client, 'ZADD', 'z', '1', 'one', '2', 'two');
  for (const node of shard.members) shard.crash(node);
  for (const node of shard.members) shard.start(node);
  const again = shard.connect(shard.ready());
  expect(ask(shard, again, 'GET', 'k49')).toBe('299'.padStart(100, '.'));
  expect(ask(shard, again, 'ZSCORE', 'z', 'two')).toBe('2');
  expectLevel(shard);
});

test('a member that is behind the start of the leader’s log receives a snapshot', () => {
  for (const kinds of [
    ['data', 'data', 'data'],
    ['data', 'data', 'log'],
  ] as ('data' | 'log')[][]) {
    const shard = smallShard(203, kinds);
    const primary = shard.ready();
    const client = shard.connect(primary);
    write(shard, client, 0, 20);
    const away = shard.members.find((node) => node !== primary && node.kind === 'data');
    if (away === undefined) throw new Error('no replica');
    shard.crash(away);
    write(shard, client, 20, 420);
    const last = away.disk.lastIndex;
    expect(primary.member?.raft.firstIndex).toBeGreaterThan(last + 1);
    shard.start(away);
    pass(shard, 3000);
    expect(away.events.some((event) => event.includes('installed'))).toBe(true);
    expect(away.disk.base.index).toBeGreaterThan(last);
    expectLevel(shard);
    write(shard, client, 420, 440);
    expectLevel(shard);
  }
});

test('the only data member catches up from two log members after a restart', () => {
  const shard = smallShard(204, ['data', 'log', 'log']);
  const client = shard.connect(shard.ready());
  write(shard, client, 0, 300);
  pass(shard, 1000);
  const [data, ...logs] = shard.members;
  for (const log of logs) expect(indexes(log).at(-1)).toBe(indexes(data).at(-1));
  shard.crash(data);
  pass(shard, 2000);
  shard.start(data);
  const again = shard.connect(shard.ready());
  expect(ask(shard, again, 'GET', 'k49')).toBe('299'.padStart(100, '.'));
});

test('a snapshot that a restart interrupts is repeated once, without further writes', () => {
  const shard = smallShard(210, ['data', 'log', 'log']);
  const primary = shard.ready();
  const restart = (): void => {
    shard.crash(primary);
    shard.start(primary);
    shard.ready();
    pass(shard, 5000);
  };
  shard.connect(primary).command('SET', 'k', '.'.repeat(5000));
  const isLogged = (): boolean => {
    const { member } = primary;
    return member?.snapshots.making === true && member.applier.bytesSinceCheckpoint === 0;
  };
  expect(shard.world.runUntilDone(isLogged, 1000)).toBe(true);
  expect(primary.member?.snapshots.scanning).toBe(true);
  restart();
  const made = indexes(primary);
  expect(made).toHaveLength(1);
  restart();
  expect(shard.members.map(indexes)).toEqual([made, made, made]);
});

test('a replica that was down during the last snapshot creates one when it becomes the primary', () => {
  const shard = smallShard(211);
  const primary = shard.ready();
  const [replica] = shard.members.filter((node) => node !== primary && node.kind === 'data');
  shard.crash(replica);
  write(shard, shard.connect(primary), 0, 40);
  pass(shard, 2000);
  shard.start(replica);
  pass(shard, 2000);
  expect([primary, replica].map((node) => indexes(node).length)).toEqual([1, 0]);
  shard.crash(primary);
  expect(shard.ready()).toBe(replica);
  pass(shard, 2000);
  expect(indexes(replica)).toHaveLength(1);
});

test('a primary that steps down discards its snapshot scan, and no snapshot has uncommitted data', () => {
  const shard = smallShard(205, ['data', 'data', 'data']);
  const primary = shard.ready();
  const client = shard.connect(primary);
  write(shard, client, 0, 30);
  pass(shard, 500);
  const before = indexes(primary);
  shard.network.isolate(
    primary.id,
    shard.members.map(({ id }) => id),
  );
  for (let i = 0; i < 60; i++) client.command('SET', `lost${i}`, ''.padStart(100, 'x'));
  pass(shard, 2000);
  expect(indexes(primary)).toEqual(before);
  const next = shard.connect(shard.ready());
  expect(ask(shard, next, 'EXISTS', 'lost1')).toBe(0);
  shard.network.heal();
  write(shard, next, 30, 300);
  expectLevel(shard);
  expect(ask(shard, next, 'EXISTS', 'lost1')).toBe(0);
});

test('a new member fetches its snapshot from another log member if the leader’s file is damaged', () => {
  const shard = smallShard(206, ['data', 'log', 'log']);
  const primary = shard.ready();
  write(shard, shard.connect(primary), 0, 300);
  pass(shard, 2000);
  primary.lost = true;
  shard.crash(primary);
  const leads = (): SimMember | undefined =>
    shard.members.find(({ member }) => member?.raft.ownTermCommitted === true);
  shard.world.runUntilDone(() => leads() !== undefined, 5000);
  const leader = leads();
  if (leader === undefined) throw new Error('no log member leads');
  for (const index of indexes(leader)) leader.disk.snapshots.damage(index);
  const newcomer = shard.add('data');
  shard.start(newcomer);
  shard.ask(leader, ({ raft }) =>
    raft.proposeMembership(
      { kind: 'add-learner', id: newcomer.id },
      raft.configIndex,
      leader.clock.monotonicMs(),
    ),
  );
  const level = (): boolean =>
    newcomer.member?.applier.appliedIndex === leader.member?.raft.commitIndex;
  expect(shard.world.runUntilDone(level, 10_000)).toBe(true);
  expect(newcomer.member?.keyspace.size).toBe(51);
});

test('a requested snapshot is made even if the log is short or an earlier snapshot is in progress', () => {
  const shard = new SimShard({ seed: 207, kinds: ['data', 'data', 'log'] });
  const primary = shard.ready();
  const client = shard.connect(primary);
  const checkpoint = (node: SimMember): number | null =>
    shard.ask(node, (member) => member.checkpoint());
  // A replica skips a checkpoint that arrives while it still writes the previous snapshot.
  const covered = (index: number): boolean =>
    shard.members
      .filter((node) => node === primary || node.kind === 'log')
      .every((node) => (indexes(node).at(-1) ?? 0) >= index);
  write(shard, client, 0, 10);
  pass(shard, 1000);
  expect(shard.members.flatMap(indexes)).toEqual([]);
  const others = shard.members.filter((node) => node !== primary);
  expect(others.map(checkpoint)).toEqual([null, null]);
  const first = checkpoint(primary) ?? 0;
  expect(first).toBe(primary.member?.raft.lastIndex);
  const making = (): boolean => primary.member?.snapshots.making === true;
  expect(shard.world.runUntilDone(making, 1000)).toBe(true);
  ask(shard, client, 'SET', 'late', 'yes');
  const second = checkpoint(primary) ?? 0;
  expect(second).toBeGreaterThan(first);
  expect(shard.world.runUntilDone(() => covered(second), 10_000)).toBe(true);
  const made = indexes(primary);
  pass(shard, 5000);
  expect(indexes(primary)).toEqual(made);
  expect(made).toHaveLength(2);
});

test('a snapshot held by an external reader is kept for a minute, without the log after it', () => {
  const shard = smallShard(208);
  const primary = shard.ready();
  const client = shard.connect(primary);
  write(shard, client, 0, 200);
  pass(shard, 1000);
  const [oldest] = indexes(primary);
  shard.ask(primary, (member) => member.snapshots.hold(oldest));
  write(shard, client, 200, 600);
  // The last snapshot may still be in progress.
  pass(shard, 1000);
  const [held, older, newer, ...more] = indexes(primary);
  expect(more).toEqual([]);
  expect(held).toBe(oldest);
  expect(newer).toBeGreaterThan(older);
  expect(primary.member?.raft.firstIndex).toBe(older + 1);
  pass(shard, 61_000);
  expect(indexes(primary)).toEqual([older, newer]);
});

test('a primary that was replaced while paused returns no checkpoint index', () => {
  const shard = new SimShard({ seed: 209, kinds: ['data', 'data', 'data'] });
  const { world, network, members } = shard;
  const primary = shard.ready();
  write(shard, shard.connect(primary), 0, 5);
  const ids = members.map(({ id }) => id);
  network.isolate(primary.id, ids);
  shard.pause(primary, 3000);
  const serves = (node: SimMember): boolean => node !== primary && node.member?.state === 'primary';
  world.runUntilDone(() => members.some(serves), 2500);
  const next = members.find(serves);
  if (next === undefined) throw new Error('no other member was elected');
  write(shard, shard.connect(next), 5, 10);
  world.runUntil(primary.pausedUntilMs);
  const answers = new Set<unknown>();
  const states = new Set<unknown>();
  for (let i = 0; i < 500; i++) {
    world.runUntil(world.nowMs + 1);
    shard.ask(primary, (member) => {
      states.add(member.state);
      answers.add(member.checkpoint());
    });
  }
  // It briefly remains in the primary state, although its lease has expired.
  expect(states).toEqual(new Set(['primary', 'replica']));
  expect(answers).toEqual(new Set([null]));
});

test('a fetched snapshot that arrives after the log has passed it still counts for the member', () => {
  const shard = new SimShard({ seed: 213, kinds: ['data', 'data', 'data'] });
  const primary = shard.ready();
  const late = shard.members.find((node) => node !== primary) as SimMember;
  write(shard, shard.connect(primary), 0, 20);
  shard.ask(primary, (member) => member.checkpoint());
  // The member receives the checkpoint entry, but makes no snapshot when it replays that entry after its restart.
  late.disk.snapshots.publishMs = [100_000, 100_001];
  pass(shard, 1000);
  shard.crash(late);
  late.disk.snapshots.publishMs = [1, 2];
  shard.start(late);
  pass(shard, 1000);
  expect(indexes(late)).toEqual([]);
  const offered = newestSnapshot(primary.disk.snapshots) as SnapshotMeta;
  shard.ask(late, ({ snapshots }) => snapshots.want(offered, primary.id, late.clock.monotonicMs()));
  pass(shard, 1000);
  expect(late.raft?.snapshotIndex).toBe(offered.index);
  expectLevel(shard);
});

test.each(['primary', 'followers'])(
  'small commits that fill the 4 KiB sectors of the %s cause a snapshot',
  (role) => {
    const shard = new SimShard({
      seed: 230,
      kinds: ['data', 'data', 'log'],
      limits: { snapshotLogBytes: 100_000, diskReserveBytes: 1000 },
    });
    const primary = shard.ready();
    for (const { disk } of shard.members.filter(
      (one) => (one === primary) === (role === 'primary'),
    ))
      disk.maxFillerBytes = 3584;
    write(shard, shard.connect(primary), 0, 40);
    pass(shard, 2000);
    expect(indexes(primary)).toEqual([]);
    for (const { disk } of shard.members) disk.freeBytes = 300_000;
    pass(shard, 5000);
    expect(primary.member?.snapshots.madeCount).toBe(1);
  },
);
