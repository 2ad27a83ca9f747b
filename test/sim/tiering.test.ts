/** Tests how a shard reacts to the cost of cold values: replicas with a slow tier, and the length of a replay. */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { ask, pass } from './clients/ask.ts';
import { ReplyError } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';
import type { ShardOptions } from './parts/shard-options.ts';
import { SimShard } from './parts/shard.ts';

const KEYS = 600;

function coldShard(options: ShardOptions, keyCount = KEYS) {
  const shard = new SimShard({ ...options, isTiered: true });
  const primary = shard.ready();
  const client = shard.connect(primary);
  for (let i = 0; i < keyCount; i++) ask(shard, client, 'SET', `k${i}`, 'value');
  pass(shard, 500);
  const replicas = shard.members.filter((node) => node !== primary && node.kind === 'data');
  let next = 0;
  /** Changes cold values for this long, and returns the number of acknowledged writes. */
  const appendFor = (durationMs: number): number => {
    const [first, endMs] = [next, shard.world.nowMs + durationMs];
    while (shard.world.nowMs < endMs) {
      client.command('APPEND', `k${next++ % KEYS}`, 'x');
      const awaited = client.replies.length + 1;
      while (client.replies.length < awaited) pass(shard, 5);
    }
    return next - first;
  };
  return { shard, primary, client, replicas, appendFor };
}

const lagOf = ({ member }: SimMember): number => member?.tiering?.applyLagMs ?? Number.NaN;

test('a replica acknowledges entries before their cold values are loaded, and loads them without blocking', () => {
  const { shard, client, replicas } = coldShard({ seed: 1, kinds: ['data', 'data'] });
  const [replica] = replicas;
  replica.tierDelayMs = 1000;
  const startMs = shard.world.nowMs;
  for (let i = 0; i < 10; i++) expect(ask(shard, client, 'APPEND', `k${i}`, 'x')).toBe(6);
  expect(shard.world.nowMs - startMs).toBeLessThan(500);
  expect(replica.member?.applier.caughtUp).toBe(false);
  pass(shard, 5000);
  expect(replica.member?.applier.caughtUp).toBe(true);
  expect(replica.member?.keyspace.tier?.statistics.blockingLoads).toBe(0);
  expect(shard.divergence()).toEqual([]);
});

test('the primary delays writes while its only replica lags, so that the lag stays bounded', () => {
  const { shard, replicas, appendFor } = coldShard({ seed: 2 });
  const [replica] = replicas;
  const usual = appendFor(1000);
  replica.tierDelayMs = 200;
  appendFor(15_000);
  expect(appendFor(15_000) / 15).toBeLessThan(usual * 0.7);
  expect(lagOf(replica)).toBeLessThan(6000);
  replica.tierDelayMs = 0;
  pass(shard, 2000);
  expect(appendFor(1000)).toBeGreaterThan(usual * 0.7);
});

test.each([3, 4, 5])(
  'one lagging replica of two delays no write, and loses the election (seed %i)',
  (seed) => {
    const { shard, primary, replicas, appendFor } = coldShard({
      seed,
      kinds: ['data', 'data', 'data'],
    });
    const [slow, fast] = seed % 2 === 0 ? replicas : replicas.toReversed();
    const usual = appendFor(1000);
    slow.tierDelayMs = 1000;
    expect(appendFor(4000) / 4).toBeGreaterThan(usual * 0.7);
    expect(lagOf(slow)).toBeGreaterThan(2000);
    shard.crash(primary);
    expect(shard.ready()).toBe(fast);
  },
);

test('small changes to cold values lead to a snapshot early, and reads do not', () => {
  const { shard, primary, client } = coldShard({ seed: 6, limits: { snapshotLogBytes: 1 << 20 } });
  const confirmedIndex = () => primary.member?.snapshots.confirmedIndex;
  for (let i = 0; i < KEYS; i++) ask(shard, client, 'GET', `k${i}`);
  pass(shard, 2000);
  expect(confirmedIndex()).toBe(0);
  for (let i = 0; i < KEYS; i++) ask(shard, client, 'APPEND', `k${i}`, 'x');
  pass(shard, 2000);
  expect(confirmedIndex()).toBeGreaterThan(0);
});

test('the cooldown after a snapshot does not delay one that the loads of cold values make due', () => {
  const limits = { snapshotLogBytes: 1 << 20, snapshotRestPercent: 100_000 };
  const { shard, primary, client } = coldShard({ seed: 7, limits });
  primary.disk.snapshots.publishMs = [100, 101];
  for (let round = 1; round <= 3; round++) {
    // These loads count as 1.2 MiB of log.
    for (let i = 0; i < 300; i++) ask(shard, client, 'APPEND', `k${i}`, 'x');
    pass(shard, 2000);
    expect(primary.member?.snapshots.madeCount).toBe(round);
  }
});

test.each(['command', 'pipeline', 'transaction'])(
  `each data member counts the size of the cold values that a %s changes (seed ${SEED})`,
  (form) => {
    const random = new Prng(SEED);
    const { shard, primary, client, replicas } = coldShard({ seed: SEED }, 0);
    const keys = Array.from({ length: 20 + random.below(20) }, (_, i) => `{a}${i}`);
    const valueBytes = 2000 + random.below(1500);
    for (const key of keys) ask(shard, client, 'RPUSH', key, 'x'.repeat(valueBytes));
    pass(shard, 500);
    if (form === 'transaction') client.command('MULTI');
    for (const key of keys) {
      client.command('RPUSH', key, 'y');
      if (form === 'command') pass(shard, 100);
    }
    if (form === 'transaction') client.command('EXEC');
    pass(shard, 3000);
    for (const { member } of [primary, ...replicas]) {
      const bytesPerKey = (member?.keyspace.tier?.costs.replayBytes ?? 0) / keys.length;
      expect(bytesPerKey).toBeGreaterThan(4 * valueBytes);
      expect(bytesPerKey).toBeLessThan(12 * valueBytes);
    }
  },
);

test.each([0, 1, 2, 3].map((n) => SEED + n))(
  'a replica applies a large unit in slices of loads, and no read sees a part of it (seed %i)',
  (seed) => {
    const random = new Prng(seed);
    const clusterMode = seed % 2 === 0;
    const limits = { maxEntryBytes: seed % 4 < 2 ? 300 : 1 << 16 };
    const { shard, client, replicas } = coldShard({ seed, clusterMode, limits }, 0);
    const [replica] = replicas;
    const { member } = replica;
    const tier = member?.keyspace.tier;
    if (!member || !tier) throw new Error('the replica has no tier');
    const keys = Array.from({ length: 60 + random.below(60) }, (_, i) => `{a}${i}`);
    for (const key of keys) ask(shard, client, 'SET', key, 'x');
    pass(shard, 500);
    const reader = shard.connect(replica);
    ask(shard, reader, 'READONLY');
    const rounds = 2 + random.below(3);
    for (let round = 0; round < rounds; round++) {
      client.command('MULTI');
      for (const key of keys) client.command('APPEND', key, 'x');
      client.command('EXEC');
    }
    let [loads, mostLoads, reads] = [tier.statistics.loads, 0, 0];
    // One step is one event-loop iteration.
    for (const endMs = shard.world.nowMs + 2000; shard.world.nowMs < endMs; pass(shard, 0.01)) {
      mostLoads = Math.max(mostLoads, tier.statistics.loads - loads);
      ({ loads } = tier.statistics);
      if (member.applier.isMidEntry && reader.replies.length > reads) {
        reader.command('MGET', keys[0], keys[keys.length - 1]);
        reads++;
      }
    }
    expect(mostLoads).toBeLessThan(10);
    expect(reads).toBeGreaterThan(0);
    expect(reader.replies).toHaveLength(1 + reads);
    for (const reply of reader.replies.slice(1)) {
      const isMoved = clusterMode && reply instanceof ReplyError && reply.line.startsWith('MOVED');
      expect(isMoved || (Array.isArray(reply) && reply[0] === reply[1])).toBe(true);
    }
    expect(ask(shard, reader, 'STRLEN', keys[0])).toBe(1 + rounds);
    expect(shard.divergence()).toEqual([]);
  },
);
