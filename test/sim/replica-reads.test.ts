/**
 * Tests the staleness of replica reads. A replica with readers lags by no more than the network delay of a commit
 * message.
 */
import { expect, test } from 'vitest';
import { ask, pass } from './clients/ask.ts';
import { ReplyError, type SimConnection } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

/** The longest one-way message delay here, plus the time that a member needs to process the message. */
const ONE_WAY_MS = 1.1;

function replicaOf(shard: SimShard, primary: SimMember): SimMember {
  const replica = shard.members.find((node) => node.kind === 'data' && node !== primary);
  if (replica === undefined) throw new Error('there is a replica');
  return replica;
}

function setUp(seed: number): { shard: SimShard; primary: SimMember; replica: SimMember } {
  const shard = new SimShard({ seed });
  const primary = shard.ready();
  pass(shard, 50);
  return { shard, primary, replica: replicaOf(shard, primary) };
}

/**
 * Writes repeatedly, and reads from the replica one message delay after each reply. Returns the number of stale reads.
 */
function oldReads(shard: SimShard, writer: SimConnection, reader: SimConnection): number {
  let old = 0;
  for (let value = 1; value <= 50; value++) {
    expect(ask(shard, writer, 'SET', 'k', `${value}`)).toBe('OK');
    pass(shard, ONE_WAY_MS);
    if (ask(shard, reader, 'GET', 'k') !== `${value}`) old++;
    pass(shard, shard.world.between(0, 15));
  }
  return old;
}

test('a replica with readers returns a write one message delay after its commit', () => {
  const { shard, primary, replica } = setUp(1);
  const reader = shard.connect(replica);
  expect(ask(shard, reader, 'READONLY')).toBe('OK');
  pass(shard, ONE_WAY_MS);
  expect(oldReads(shard, shard.connect(primary), reader)).toBe(0);
});

test('a client that connects to a replica right after a write sees it within one round trip to the leader', () => {
  const { shard, primary, replica } = setUp(2);
  const writer = shard.connect(primary);
  for (let value = 1; value <= 20; value++) {
    // Wait until the leader has forgotten the previous reader.
    pass(shard, shard.world.between(6000, 6015));
    ask(shard, writer, 'SET', 'k', `${value}`);
    const reader = shard.connect(replica);
    ask(shard, reader, 'READONLY');
    pass(shard, 2 * ONE_WAY_MS);
    expect(ask(shard, reader, 'GET', 'k')).toBe(`${value}`);
    reader.leave();
  }
});

test('a new primary learns which replicas have readers from the replies to its first entry', async () => {
  const { shard, primary, replica } = setUp(3);
  const reader = shard.connect(primary);
  ask(shard, reader, 'READONLY');
  const done = primary.member?.switchover({
    configIndex: primary.member.raft.configIndex,
    term: primary.member.raft.term,
    target: replica.id,
    timeoutMs: 1000,
  });
  expect(shard.world.runUntilDone(() => replica.member?.state === 'primary', 2000)).toBe(true);
  await done;
  pass(shard, 2 * ONE_WAY_MS);
  expect(oldReads(shard, shard.connect(replica), reader)).toBe(0);
});

test('a replica hides an expired key even if the delete cannot reach it', () => {
  const { shard, primary, replica } = setUp(4);
  const reader = shard.connect(replica);
  ask(shard, reader, 'READONLY');
  ask(shard, shard.connect(primary), 'SET', 'k', 'v', 'PX', '30');
  pass(shard, ONE_WAY_MS);
  expect(ask(shard, reader, 'GET', 'k')).toBe('v');
  shard.network.cut(primary.id, replica.id);
  pass(shard, 30);
  expect(ask(shard, reader, 'GET', 'k')).toBe(null);
});

test('W11: a replica that receives old messages in order redirects reads beyond its staleness limit', () => {
  const { shard, primary, replica } = setUp(5);
  const writer = shard.connect(primary);
  const reader = shard.connect(replica);
  ask(shard, reader, 'READONLY');
  const ages: number[] = [];
  let last: unknown;
  for (let delayMs = 0; delayMs < 10_000; delayMs += 20) {
    shard.network.slow(primary.id, replica.id, [delayMs, delayMs]);
    ask(shard, writer, 'SET', 'time', `${shard.world.nowMs}`);
    pass(shard, 50);
    last = ask(shard, reader, 'GET', 'time');
    if (typeof last === 'string') ages.push(shard.world.nowMs - Number(last));
  }
  expect(Math.max(...ages)).toBeGreaterThan(3000);
  expect(Math.max(...ages)).toBeLessThan(5100);
  expect(last).toBeInstanceOf(ReplyError);
  expect((last as ReplyError).line).toMatch(/^MOVED /);
  shard.network.heal();
  ask(shard, writer, 'SET', 'time', 'now');
  pass(shard, 1000);
  expect(ask(shard, reader, 'GET', 'time')).toBe('now');
});

test('W11: the replica of an idle shard stays fresh', () => {
  const shard = new SimShard({ seed: 6, maxStallMs: 5000 });
  const reader = shard.connect(replicaOf(shard, shard.ready()));
  pass(shard, 50);
  ask(shard, reader, 'READONLY');
  pass(shard, 30_000);
  expect(ask(shard, reader, 'GET', 'k')).toBe(null);
});
