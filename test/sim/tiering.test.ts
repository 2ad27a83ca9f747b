/** Tests how a shard reacts to the cost of cold values: replicas with a slow tier, and the length of a replay. */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { ask, pass } from './clients/ask.ts';
import type { SimMember } from './parts/member.ts';
import type { ShardOptions } from './parts/shard-options.ts';
import { SimShard } from './parts/shard.ts';

const KEYS = 600;
const SEED = Number(process.env['SEED'] ?? Date.now() % 1_000_000);

function coldShard(options: ShardOptions) {
  const shard = new SimShard({ ...options, isTiered: true });
  const primary = shard.ready();
  const client = shard.connect(primary);
  for (let i = 0; i < KEYS; i++) ask(shard, client, 'SET', `k${i}`, 'value');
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

test.each(['command', 'pipeline', 'transaction'])(
  `each data member counts the size of the cold values that a %s changes (seed ${SEED})`,
  (form) => {
    const random = new Prng(SEED);
    const { shard, primary, client, replicas } = coldShard({ seed: SEED });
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
