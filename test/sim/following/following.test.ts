/** Tests the rules of a following shard (docs/internals/following-shard.md). */
import { expect, test } from 'vitest';
import { latin1, utf8 } from '#base/bytes.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { combineKeyDigests } from '#storage/following/state.ts';
import { UnitWriter } from '#storage/following/unit.ts';
import { prefixOf } from '#storage/keyspace/databases.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ask, pass } from '../clients/ask.ts';
import { runFollowingSeed } from './run.ts';
import { commands, Target } from './target.ts';

const LIBRARY =
  "#!lua name=lib\nredis.register_function('f', function() return redis.call('del', 'k') end)";
const digestOf = (target: Target): string => String(target.request((shard) => shard.keyDigest()));

/** Runs commands on a writable shard, and returns their effects as the items of a unit. */
function effectsOf(source: Target, ...lines: string[]): UnitWriter {
  const writer = new UnitWriter();
  source.shard.ask(source.shard.ready(), ({ batches }) => {
    const close = batches.close.bind(batches);
    batches.close = (raft, effects, ...times) => {
      writer.addEffects(effects.written);
      return close(raft, effects, ...times);
    };
  });
  for (const line of lines) expect(JSON.stringify(source.call(line))).not.toContain('"line"');
  return writer;
}

test.each([1, 2, 3, 4])('each unit is applied exactly once during faults, seed %i', (seed) => {
  const { failure, acknowledged } = runFollowingSeed(seed);
  expect(failure).toBeNull();
  expect(acknowledged).toBeGreaterThan(10);
});

test('clients change nothing between a demotion and a promotion', () => {
  const target = new Target({ seed: 1 });
  const { shard } = target;
  const [blocked, queued] = [shard.connect(shard.ready()), shard.connect(shard.ready())];
  blocked.command('BLPOP', 'list', '0');
  ask(shard, queued, 'MULTI');
  ask(shard, queued, 'DEL', 'k');
  target.demote();
  expect(
    target.apply(commands('SET k v', 'PFADD p a', 'RPUSH list a', ['FUNCTION', 'LOAD', LIBRARY])),
  ).toBe('OK');
  const before = shard.ready().digest();
  expect(JSON.stringify(blocked.replies)).toContain('UNBLOCKED');
  expect(JSON.stringify(ask(shard, queued, 'EXEC'))).toContain('READONLY');
  for (const line of [
    'DEL k',
    'FLUSHALL',
    'FUNCTION FLUSH',
    'FCALL f 0',
    "EVAL redis.call('del','k') 0",
    'FT.CREATE i SCHEMA t TAG',
  ]) {
    expect(JSON.stringify(target.call(line))).toContain('READONLY');
  }
  expect(target.call('SCRIPT LOAD return', 'PFCOUNT p')).toBe(1);
  expect(shard.ready().digest()).toEqual(before);
  expect(shard.ready().member?.slotMigration.isFollowing).toBe(true);
  expect(target.call('INFO holdfast')).toContain('following:1');
  target.request((one) => one.promote({ epoch: 1, token: 't' }));
  expect(target.call('DEL k')).toBe(1);
  expect(target.demote().apply(commands())).toMatch(/^NotFollowing/);
});

test('a replicated addition to a full Bloom filter is refused, and does not lose its item', () => {
  const target = new Target({ seed: 3 }).demote();
  expect(target.apply(commands('BF.RESERVE f 0.01 2 NONSCALING', 'BF.ADD f a'))).toBe('OK');
  expect(target.apply(commands('BF.MADD f b c'))).toMatch(/^UnitRefused.*"f".*filter is full/);
  expect(target.call('BF.MEXISTS f a b')).toEqual([1, 0]);
});

test.each([
  ['XTRIM x ACKED MINID = 2', /^UnitRefused.*omit ~ and =/],
  ['XADD x DELREF MINID = 2 2 a b', /^UnitRefused.*omit ~ and =/],
  ['XTRIM x DELREF MINID 2', /^OK/],
  ['XTRIM x MINID = 2', /^OK/],
  ['XTRIM x ACKED MAXLEN = 0', /^OK/],
])('a trim stops following only if the source may have removed more: %s', (line, expected) => {
  expect(new Target({ seed: 1 }).demote().apply(commands('XADD x 1 a b', line))).toMatch(expected);
});

test('expired keys and fields are hidden from clients and present for replicated changes', () => {
  const target = new Target({ seed: 2 }).demote();
  expect(target.apply(commands('SET n 1', 'PEXPIREAT n 5', 'HSETEX h PXAT 5 FIELDS 1 f 1'))).toBe(
    'OK',
  );
  expect([target.call('GET n'), target.call('HGET h f')]).toEqual([null, null]);
  pass(target.shard, 500);
  target.apply(commands('INCR n', 'PERSIST n', 'HINCRBY h f 1', 'HPERSIST h FIELDS 1 f'));
  expect([target.call('GET n'), target.call('HGET h f')]).toEqual(['2', '2']);
});

test.each([10, 10_000])('a refused unit that replaced %i bytes is undone', (size) => {
  const target = new Target({ seed: 3 }).demote();
  target.apply(commands(`HSET h f ${'x'.repeat(size)}`));
  const before = digestOf(target);
  for (const unfit of ['INCR h', 'NOSUCH', 'EVAL return 0', 'SET k', 'XGROUP', 'MULTI']) {
    expect(target.apply(commands('HSET h f y', ['FUNCTION', 'LOAD', LIBRARY], unfit))).toMatch(
      /^UnitRefused/,
    );
    pass(target.shard, 100);
    expect([digestOf(target), target.call('FUNCTION LIST')]).toEqual([before, []]);
  }
  expect(target.apply(commands('BLPOP none 0'))).toBe('OK');
});

test('replicated commands obey the limits on keys, and may delete a long key', () => {
  const target = new Target({ seed: 3 }).demote();
  target.shard.ask(target.shard.ready(), ({ host }) => {
    host.limits = { ...host.limits, keyBytes: 100 };
  });
  const long = 'k'.repeat(101);
  expect(target.apply(commands(`SET ${long} v`))).toMatch(/^TooLarge: ERR key name exceeds/);
  expect(target.apply(commands('SET k v', `DEL k ${long}`))).toBe('OK');
  expect(target.apply(commands(['SET', `${latin1(prefixOf(3))}k`, 'v']))).toMatch(
    /^UnitRefused: cannot apply SET .*: a key has a reserved prefix$/,
  );
  expect(target.apply(commands('SETRANGE k 536870912 x'))).toMatch(/^TooLarge: ERR string exceeds/);
  expect(target.apply(commands('SETRANGE k -1 x'))).toMatch(/^UnitRefused/);
  expect(target.call('DBSIZE')).toBe(0);
});

test('malformed items and unfit effects are refused', () => {
  const target = new Target({ seed: 4 }).demote();
  for (const bytes of [
    [0],
    [EFFECT.set, 200],
    [EFFECT.listPop, 1, 107, 0],
    [EFFECT.followingDelete, 0],
  ]) {
    const items = commands('SET k v');
    items.addEffects(Uint8Array.from(bytes));
    expect(target.apply(items)).toMatch(/^UnitRefused/);
  }
  const items = commands('SET k v');
  items.addCommands(0, utf8('*2\r\n$3\r\nDEL\r\n'));
  expect(target.apply(items)).toMatch(/^UnitRefused/);
  expect(target.call('DBSIZE')).toBe(0);
});

test('effects reach the replicas, search indexes and blocked readers', () => {
  const options = { seed: 5, commands: new CommandIndex(admittedCommands(false, '7.3')) };
  const [source, target] = [new Target(options), new Target(options).demote()];
  const reader = target.shard.connect(target.shard.ready());
  reader.command('XREAD', 'BLOCK', '0', 'STREAMS', 'x', '0');
  pass(target.shard, 10);
  const lines = `SET a 1;FLUSHALL;SET a 1;SWAPDB 0 1;FT.CREATE i SCHEMA t TAG;SET a 1;APPEND a 2;EXPIRE a 999;COPY a b
    RENAME b c;DEL c;HSET h t red f 1 g 2;HEXPIRE h 999 FIELDS 1 f;HINCRBY h f 1;HDEL h g;SADD s a b;SPOP s
    ZADD z 1 a 2 b;ZPOPMIN z;RPUSH l a b c d e;LPOP l;LSET l 0 x;LINSERT l AFTER x y;LREM l 1 c;LTRIM l 0 1
    XADD x 1 a b;XADD x 2 a b;XADD x 3 a b;XGROUP CREATE x g 0;XREADGROUP GROUP g c STREAMS x >;XACK x g 1
    XCLAIM x g d 0 2;XDEL x 2;XTRIM x MAXLEN 1;XSETID x 9;XGROUP DELCONSUMER x g c;JSON.SET j $ [1];JSON.ARRAPPEND j $ 2
    BF.RESERVE f 0.01 1;BF.MADD f a b c`;
  expect(target.apply(effectsOf(source, ...lines.split(/;|\n */)))).toBe('OK');
  pass(target.shard, 500);
  expect(JSON.stringify(reader.replies)).toContain('3-0');
  expect(target.apply(commands('HSET h t blue'))).toBe('OK');
  expect(target.call('FT.SEARCH i @t:{blue} NOCONTENT')).toEqual([1, 'h']);
  source.call('HSET h t blue');
  target.shard.crash(target.shard.ready());
  expect(digestOf(target)).toBe(digestOf(source.demote()));
});

test('a replicated change invalidates client-side caches', () => {
  const target = new Target({ seed: 6 }).demote();
  const { shard } = target;
  const listener = shard.connect(shard.ready());
  const id = Number(ask(shard, listener, 'CLIENT', 'ID'));
  ask(shard, listener, 'SUBSCRIBE', '__redis__:invalidate');
  target.call(`CLIENT TRACKING ON REDIRECT ${id}`, 'GET k');
  target.apply(commands('SET k v'));
  pass(shard, 50);
  expect(listener.replies.at(-1)).toEqual(['message', '__redis__:invalidate', ['k']]);
});

test('the key digests of slot ranges combine to that of all keys', () => {
  const [low, high, all] = [
    [8000, 16383],
    [0, 7999],
    [0, 0],
  ].map(([first, last]) => {
    const target = new Target({ seed: 7, clusterMode: true }).demote();
    const items = commands('SET a 1', 'SET b 2');
    items.addDrop(first, last);
    target.apply(items);
    return digestOf(target);
  });
  expect(new Set([low, high, all]).size).toBe(3);
  expect(combineKeyDigests([low, high])).toBe(all);
});

test('a full shard delays units, and a stop survives a failover', () => {
  const target = new Target({ seed: 8, limits: { maxmemoryBytes: 1_000_000 } }).demote();
  const { shard } = target;
  const results = Array.from({ length: 30 }, (_, i) =>
    target.apply(commands(`SETRANGE k${i} 50000 x`)),
  );
  expect(results.at(-1)).toMatch(/^OutOfMemory/);
  for (const { disk } of shard.members) disk.freeBytes = 0;
  pass(shard, 100);
  expect(target.apply(commands())).toMatch(/^DiskFull/);
  for (const { disk } of shard.members) disk.freeBytes = disk.totalBytes;
  target.request((one) =>
    one.stop({ epoch: 1, reason: { code: 'Moved', message: 'moved', isInconsistent: true } }),
  );
  shard.crash(shard.ready());
  expect(target.apply(commands())).toBe('Stopped: moved');
});

test('a promotion fences a demotion that has not arrived yet', () => {
  const target = new Target({ seed: 9 });
  target.request((one) => one.promote({ epoch: 1, token: '' }));
  expect(target.demote().call('SET k v')).toBe('OK');
});

test('a unit is not acknowledged before its commit, even with async durability', () => {
  const target = new Target({ seed: 10, durability: 'async' }).demote();
  for (const { disk } of target.shard.members) disk.stuck = true;
  expect(target.apply(commands('SET k v'))).toMatch(/^(no response|OutcomeUnknown)/);
});
