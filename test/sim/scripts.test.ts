/** Tests long-running scripts on a simulated shard. */
import { expect, test } from 'vitest';
import { ask, pass } from './clients/ask.ts';
import type { ReplyError } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';
import { SimShard } from './parts/shard.ts';

/** Overwrites a field that is too long for the undo log, and never ends. */
const NOT_UNDOABLE = "redis.call('HSET', KEYS[1], 'f', 'never') while true do end";
const LONG_VALUE = 'x'.repeat(5000);

/** Makes the member's clock advance while a script reads it, and returns its script runner. */
function slowScriptsOf({ member, clock }: SimMember) {
  if (member === null) throw new Error('the member is not running');
  const { scripts } = member.host.runner;
  let aheadMs = 0;
  const monotonicMs = clock.monotonicMs.bind(clock);
  clock.monotonicMs = () => monotonicMs() + (scripts.running ? (aheadMs += 10) : 0);
  return scripts;
}

/** A shard whose primary has paused {@link NOT_UNDOABLE}, just after another client's write. */
function pausedShard() {
  const shard = new SimShard({ seed: 81 });
  const primary = shard.ready();
  const scripts = slowScriptsOf(primary);
  const [client, other, writer] = [1, 2, 3].map(() => shard.connect(primary));
  ask(shard, client, 'HSET', 'h', 'f', LONG_VALUE);
  if (primary.member === null) throw new Error('the primary is not running');
  const { keyspace } = primary.member;
  keyspace.maxUndoBytes = LONG_VALUE.length / 4;
  // Each tick would restore the member's own limit.
  Object.defineProperty(keyspace, 'maxUndoBytes', { set: () => {} });
  writer.command('SET', 'k', 'kept');
  client.command('EVAL', NOT_UNDOABLE, '1', 'h');
  expect(shard.world.runUntilDone(() => scripts.paused, 100)).toBe(true);
  return { shard, primary, client, other };
}

test('the primary reloads its keyspace after a kill that it cannot undo, and keeps earlier writes', () => {
  const { shard, primary, client, other } = pausedShard();
  expect(ask(shard, other, 'SCRIPT', 'KILL')).toBe('OK');
  expect(ask(shard, other, 'HGET', 'h', 'f')).toBe(LONG_VALUE);
  expect(ask(shard, other, 'GET', 'k')).toBe('kept');
  expect((client.replies.at(-1) as ReplyError).line).toMatch(/killed/);
  expect(shard.ready()).toBe(primary);
});

test('a primary that steps down before that reload still drops the changes of the script', () => {
  const { shard, primary, other } = pausedShard();
  shard.network.isolate(
    primary.id,
    shard.members.map(({ id }) => id),
  );
  other.command('SCRIPT', 'KILL');
  pass(shard, 3000);
  shard.network.heal();
  const next = shard.ready();
  pass(shard, 2000);
  expect(primary.digest()).toEqual(next.digest());
});

test('while a script is paused, SCRIPT FLUSH and SCRIPT LOAD take effect at once and are logged afterwards', () => {
  const shard = new SimShard({ seed: 83 });
  const primary = shard.ready();
  pass(shard, 1000);
  const replica = shard.members.find((one) => one !== primary && one.kind === 'data');
  const stored = (): string[] => [...(replica?.member?.keyspace.scripts.all.keys() ?? [])];
  const scripts = slowScriptsOf(primary);
  const client = shard.connect(primary);
  const first = ask(shard, client, 'SCRIPT', 'LOAD', 'return 1') as string;
  shard.connect(primary).command('EVAL', 'while true do end', '0');
  expect(shard.world.runUntilDone(() => scripts.paused, 100)).toBe(true);
  expect(ask(shard, client, 'SCRIPT', 'FLUSH')).toBe('OK');
  const second = ask(shard, client, 'SCRIPT', 'LOAD', 'return 2') as string;
  expect(ask(shard, client, 'SCRIPT', 'EXISTS', first, second)).toEqual([0, 1]);
  expect(stored()).not.toContain(second);
  expect(ask(shard, client, 'SCRIPT', 'KILL')).toBe('OK');
  pass(shard, 500);
  expect(stored()).toEqual([second]);
});

test('a replica that is elected ends its paused script and serves', () => {
  const shard = new SimShard({ seed: 82 });
  const primary = shard.ready();
  shard.world.runUntil(shard.world.nowMs + 500);
  const replicas = shard.members.filter((one) => one !== primary && one.kind === 'data');
  const clients = replicas.map((replica) => {
    const scripts = slowScriptsOf(replica);
    const client = shard.connect(replica);
    ask(shard, client, 'READONLY');
    client.command('EVAL_RO', 'while true do end', '0');
    expect(shard.world.runUntilDone(() => scripts.paused, 100)).toBe(true);
    return client;
  });
  shard.crash(primary);
  const elected = replicas.indexOf(shard.ready());
  shard.world.runUntil(shard.world.nowMs + 100);
  expect((clients[elected].replies.at(-1) as ReplyError).line).toMatch(/^TRYAGAIN Script ended/);
});

const TRANSFER = `redis.call('DECRBY', KEYS[1], 10) for i = 1, 6e6 do end return redis.call('INCRBY', KEYS[2], 10)`;

test.each(['healthy', 'cut off'])(
  'async: a long script is applied whole or not at all (%s)',
  (state) => {
    const limits = { asyncLossBoundMs: 100 };
    const shard = new SimShard({ seed: 83, durability: 'async', electionTimeoutMs: 2000, limits });
    const primary = shard.ready(20_000);
    const { scripts } = primary.member?.host.runner ?? {};
    const client = shard.connect(primary);
    ask(shard, client, 'MSET', '{a}from', '100', '{a}to', '0');
    shard.world.runUntil(shard.world.nowMs + 200);
    if (state === 'cut off') {
      shard.network.isolate(
        primary.id,
        shard.members.map(({ id }) => id),
      );
      ask(shard, client, 'SET', 'in flight', '1');
      shard.world.runUntil(shard.world.nowMs + 20);
    }
    // True time passes while the script runs, so ticks occur between its slices.
    const { clock } = primary;
    const monotonicMs = clock.monotonicMs.bind(clock);
    clock.monotonicMs = () => {
      if (scripts?.running) shard.world.nowMs += 1;
      return monotonicMs();
    };
    client.commands([
      ['INCR', 'other'],
      ['EVAL', TRANSFER, '2', '{a}from', '{a}to'],
    ]);
    expect(shard.world.runUntilDone(() => scripts?.paused === false, 5000)).toBe(true);
    shard.network.heal();
    shard.world.runUntil(shard.world.nowMs + 1000);
    const values = state === 'healthy' ? ['90', '10'] : ['100', '0'];
    expect(JSON.stringify(client.replies.at(-1))).toMatch(
      state === 'healthy' ? /^10$/ : /NOREPLICAS/,
    );
    expect(ask(shard, client, 'MGET', '{a}from', '{a}to')).toEqual(values);
  },
);

test('on a replica, a script reads an undeclared key only after READONLY', () => {
  const shard = new SimShard({ seed: 84 });
  const primary = shard.ready();
  const get = ['EVAL', "return redis.call('GET', 'k')", '0'];
  const writer = shard.connect(primary);
  ask(shard, writer, 'SET', 'k', 'v');
  expect(ask(shard, writer, ...get)).toBe('v');
  pass(shard, 1000);
  const [replica] = shard.members.filter((one) => one !== primary && one.kind === 'data');
  const reader = shard.connect(replica);
  expect((ask(shard, reader, ...get) as ReplyError).line).toMatch(/non local key/);
  ask(shard, reader, 'READONLY');
  expect(ask(shard, reader, ...get)).toBe('v');
});
