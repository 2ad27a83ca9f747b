/**
 * Tests that a member whose data differs from the primary's detects the difference and converges without an
 * administrator.
 */
import { expect, test } from 'vitest';
import { invariant } from '#base/invariant.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { PEER_FRAME_COMPARE } from '#node/shard/ports.ts';
import { ask, pass } from './clients/ask.ts';
import { NO_OBSERVER } from './observer.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

/** A shard with three data members and the key `other`. */
function setUp() {
  const shard = new SimShard({ seed: 1, kinds: ['data', 'data', 'data'] });
  const conflicts: string[] = [];
  shard.onConflict = ({ name }, _index, reason) => conflicts.push(`${name}: ${reason}`);
  shard.observer = { ...NO_OBSERVER, differs: () => {} };
  const primary = shard.ready();
  const client = shard.connect(primary);
  ask(shard, client, 'SET', 'other', 'intact');
  pass(shard, 500);
  const replicas = shard.members.filter((node) => node !== primary);
  return { shard, primary, replicas, client, conflicts };
}

/** Changes one member's keyspace without logging the change, as a bug or faulty memory would. */
function damage({ member }: SimMember, ...command: string[]): void {
  invariant(member !== null, 'the member runs');
  const engine = new Engine();
  engine.call(...command);
  const { keyspace } = member;
  const { recording } = keyspace;
  keyspace.recording = false;
  keyspace.apply(engine.keyspace.effects.bytes, 0, engine.keyspace.effects.length);
  keyspace.recording = recording;
}

function digests(shard: SimShard): Set<string | undefined> {
  return new Set(shard.members.map(({ member }) => member?.digest()?.digest));
}

test('a replica skips an effect that does not fit, requests a digest comparison and reloads', () => {
  const { shard, replicas, client, conflicts } = setUp();
  damage(replicas[0], 'RPUSH', 'k', 'x');
  expect(ask(shard, client, 'SADD', 'k', 'm')).toBe(1);
  for (let i = 0; i < 20; i++) {
    ask(shard, client, 'INCR', 'meanwhile');
    pass(shard, 100);
  }
  pass(shard, 1000);
  expect(conflicts).toEqual([`${replicas[0].name}: setAdd does not fit: the key holds a list`]);
  expect(replicas.map(({ member }) => member?.convergence.repairs)).toEqual([1, 0]);
  expect(digests(shard).size).toBe(1);
  const reader = shard.connect(replicas[0]);
  ask(shard, reader, 'READONLY');
  expect(ask(shard, reader, 'SMEMBERS', 'k')).toEqual(['m']);
  expect(ask(shard, reader, 'GET', 'other')).toBe('intact');

  // The comparison is not repeated, and a restart does not replay the entry.
  const { confirmedIndex } = replicas[0].member?.snapshots ?? {};
  shard.crash(replicas[0]);
  shard.start(replicas[0]);
  pass(shard, 20_000);
  expect(replicas[0].member?.snapshots.confirmedIndex).toBe(confirmedIndex);
  expect(conflicts).toHaveLength(1);
});

test("replicas converge to the primary even if only the primary's data differs", () => {
  const { shard, primary, replicas, client } = setUp();
  damage(primary, 'SET', 'k', 'x');
  expect(ask(shard, client, 'EXPIRE', 'k', '1000')).toBe(1);
  pass(shard, 3000);
  expect(replicas.map(({ member }) => member?.convergence.repairs)).toEqual([1, 1]);
  expect(digests(shard).size).toBe(1);
});

test('a difference without a conflict is repaired at the next snapshot', () => {
  const { shard, primary, replicas } = setUp();
  damage(replicas[1], 'SET', 'other', 'flipped');
  shard.ask(primary, (member) => member.checkpoint());
  pass(shard, 3000);
  expect(replicas.map(({ member }) => member?.convergence.repairs)).toEqual([0, 1]);
  expect(digests(shard).size).toBe(1);
});

test('the members converge if the primary fails at any moment of the repair', () => {
  for (let delayMs = 20; delayMs < 1000; delayMs += 70) {
    const { shard, primary, replicas, client } = setUp();
    damage(replicas[0], 'RPUSH', 'k', 'x');
    ask(shard, client, 'SADD', 'k', 'm');
    pass(shard, delayMs);
    shard.crash(primary);
    pass(shard, 2000);
    shard.start(primary);
    pass(shard, 15_000);
    expect([delayMs, digests(shard).size]).toEqual([delayMs, 1]);
  }
});

test('a request for a comparison during the slow scan of the primary causes no further snapshot', () => {
  const { shard, primary, replicas, client } = setUp();
  const madeCount = () => primary.member?.snapshots.madeCount;
  shard.ask(primary, (member) => member.checkpoint());
  shard.world.runUntilDone(() => primary.member?.snapshots.making === true, 1000);
  ask(shard, client, 'SET', 'k', 'v');
  expect(primary.member?.snapshots.making).toBe(true);
  shard.ask(primary, (member) =>
    member.receive(replicas[0].id, PEER_FRAME_COMPARE, new Uint8Array(0)),
  );
  pass(shard, 10_000);
  expect(madeCount()).toBe(1);
});
