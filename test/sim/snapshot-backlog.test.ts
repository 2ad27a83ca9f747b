/** Tests the memory of a snapshot whose disk is slower than the changes to keys that its scan has not reached. */
import { expect, test } from 'vitest';
import { ask, pass } from './clients/ask.ts';
import { SimShard } from './parts/shard.ts';

const KEYS = Array.from({ length: 3000 }, (_, at) => `{k}${at}`);

/** Starts a snapshot of 24 MB, which the member with this role cannot write. */
function start(role: string) {
  const shard = new SimShard({
    seed: 231,
    kinds: ['data', 'data', 'log'],
    limits: { snapshotLogBytes: 1 << 30 },
  });
  const primary = shard.ready();
  const client = shard.connect(primary);
  for (const key of KEYS) client.command('SETRANGE', key, '8000', 'x');
  shard.world.runUntilDone(() => client.replies.length === KEYS.length, 10_000);
  const [slow] = shard.members.filter((one) => one.kind === 'data' && one.member?.state === role);
  const resume = slow.disk.snapshots.hang();
  shard.ask(primary, (member) => member.checkpoint());
  pass(shard, 200);
  return { shard, client, slow, resume };
}

test.each(['primary', 'replica'])('deletions on a %s wait for its snapshot file', (role) => {
  const { shard, client, slow, resume } = start(role);
  for (let at = 0; at < KEYS.length; at += 100) {
    client.command('DEL', ...KEYS.slice(at, at + 100));
    pass(shard, 20);
  }
  expect(slow.disk.snapshots.pendingBytes).toBeGreaterThan(8 << 20);
  expect(slow.disk.snapshots.pendingBytes).toBeLessThan(10 << 20);
  pass(shard, 6000);
  const isFresh = () => slow.member?.state === 'replica' && slow.member.host.freshReplica;
  expect(isFresh()).toBe(false);
  resume();
  pass(shard, 2000);
  expect(isFresh()).toBe(role === 'replica');
  expect(slow.member?.keyspace.size).toBe(0);
  expect(slow.disk.snapshots.files[0].sizeBytes).toBeGreaterThan(24e6);
});

test('a snapshot is repeated if one command changes more than the free memory can hold', () => {
  const { shard, client, slow, resume } = start('primary');
  shard.ask(
    slow,
    ({ host }) =>
      (host.clientMemory.measureContainer = () => ({ freeBytes: 30 << 20, socketBytes: 0 })),
  );
  ask(shard, client, 'DEL', ...KEYS);
  expect(slow.disk.snapshots.pendingBytes).toBeLessThan(9 << 20);
  resume();
  pass(shard, 2000);
  expect(slow.disk.snapshots.files).toHaveLength(1);
  expect(slow.disk.snapshots.files[0].sizeBytes).toBeLessThan(1e6);
});

test('the scan of one large element completes although memory is short', () => {
  const shard = new SimShard({ seed: 232, kinds: ['data'], limits: { snapshotLogBytes: 1 << 30 } });
  const primary = shard.ready();
  pass(shard, 500);
  const key = Uint8Array.of(1);
  const element = new Uint8Array(10 << 20);
  const resume = primary.disk.snapshots.hang();
  const index = shard.ask(primary, (member) => {
    member.keyspace.sets.add(key, 0, 1, element, 0, element.length);
    member.host.clientMemory.measureContainer = () => ({ freeBytes: 30 << 20, socketBytes: 0 });
    return member.checkpoint();
  });
  pass(shard, 1000);
  resume();
  pass(shard, 1000);
  expect(primary.disk.snapshots.files.map((file) => file.index)).toEqual([Number(index) + 1]);
});

test.each([
  ['is finished after 30 s', 30_000, 'OK'],
  [
    'never finishes',
    70_000,
    expect.objectContaining({ line: expect.stringMatching(/^OOM .*disks/) }),
  ],
])('a write waits for disk space during a snapshot that %s', (_, durationMs, reply) => {
  const shard = new SimShard({ seed: 233, kinds: ['data', 'log', 'log'] });
  const primary = shard.ready();
  const [writer, other] = [shard.connect(primary), shard.connect(primary)];
  ask(shard, writer, 'SET', 'k', 'old');
  primary.disk.snapshots.publishMs = [durationMs, durationMs + 1];
  shard.ask(primary, (member) => member.checkpoint());
  pass(shard, 100);
  for (const { disk } of shard.members) disk.freeBytes = 1000;
  pass(shard, 100);
  writer.command('SET', 'k', 'new');
  pass(shard, 2500);
  expect(writer.replies).toEqual(['OK']);
  expect(ask(shard, other, 'GET', 'k')).toBe('old');
  expect(ask(shard, other, 'DEL', 'k')).toBe(1);
  pass(shard, Math.min(durationMs, 60_000) - 2000);
  for (const { disk } of shard.members) disk.freeBytes = disk.totalBytes;
  pass(shard, 200);
  expect(writer.replies).toEqual(['OK', reply]);
});
