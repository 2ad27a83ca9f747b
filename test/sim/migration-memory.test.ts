/** Tests that a slot import stays within the memory limit of its target. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { slotOfKey } from '#base/slot.ts';
import { SEED } from '#base/testing/seeds.ts';
import { Backfill } from '#engine/search/index/backfill.ts';
import type { Reply } from './clients/client.ts';
import { ClusterClient } from './migration/movers.ts';
import { SimCluster } from './parts/cluster.ts';
import { OPEN_ACCESS } from './parts/shard.ts';

const LIMIT_BYTES = 4 << 20;
const VALUE = 'x'.repeat(20_000);
/** This many values fill about 97% of the limit. */
const NEARLY_ALL_KEYS = 198;
/** The source owns the first tag, and the target owns the second. */
const [SOURCE, TARGET] = ['{k}', '{a}'];
const slotOf = (tag: string) => slotOfKey(utf8(tag), 0, tag.length);
const SLOT = slotOf(SOURCE);

function setPolicy(cluster: SimCluster, policy: string, revision: number) {
  const settings = { ...OPEN_ACCESS, revision, parameters: { 'maxmemory-policy': policy } };
  for (const shard of cluster.shards) {
    invariant(shard.primary !== undefined, 'the shard has a primary');
    void shard.ask(shard.primary, (one) => one.propose(settings));
  }
  cluster.pass(500);
}

/** The last shard is the target, and the others share the first half of the slots. */
function startCluster(seed: number, policy: string, sourceCount = 1, isTiered = false) {
  const size = 8192 / sourceCount;
  const ranges = Array.from({ length: sourceCount }, (_, i): [number, number][] => [
    [i * size, (i + 1) * size - 1],
  ]);
  const cluster = new SimCluster([...ranges, [[8192, 16383]]], {
    seed,
    limits: { maxmemoryBytes: LIMIT_BYTES * (isTiered ? 10 : 1) },
    ...(isTiered && { isTiered, residentBytes: LIMIT_BYTES }),
  });
  cluster.ready();
  setPolicy(cluster, policy, 2);
  const primaries = cluster.shards.flatMap(({ primary }) => primary?.member ?? []);
  invariant(primaries.length === sourceCount + 1, 'all shards have a primary');
  const [sources, target] = [primaries.slice(0, -1), primaries[sourceCount]];
  expect(target.host.settings.get('maxmemory-policy')).toBe(policy);
  return { cluster, client: new ClusterClient(cluster), source: sources[0], sources, target };
}

function setUp(
  seed: number,
  policy: string,
  sourceKeys: number,
  targetKeys: number,
  isScaleIn = false,
) {
  const { cluster, client, source, target } = startCluster(seed, policy);
  const keysOf = (tag: string, count: number) => Array.from({ length: count }, (_, i) => tag + i);
  const [moving, staying] = [keysOf(SOURCE, sourceKeys), keysOf(TARGET, targetKeys)];
  for (const key of [...moving, ...staying]) client.ask('SET', key, VALUE);
  const { migrations } = source.slotMigration;
  migrations.setGoal([{ shard: cluster.shards[1].name, slots: [[SLOT, SLOT]], isScaleIn }]);
  const hasMoved = (): boolean => target.ownership.owns(SLOT);
  return { cluster, client, target, migrations, moving, staying, hasMoved };
}

test.each([
  ['allkeys-lru', true],
  ['allkeys-random', true],
  ['noeviction', false],
  ['volatile-lru', false],
])(
  `with %s and isScaleIn=%s, a slot that does not fit evicts nothing, and migrates after a deletion (SEED=${SEED})`,
  (policy, isScaleIn) => {
    const prng = new Prng(SEED);
    const { cluster, client, target, migrations, moving, staying, hasMoved } = setUp(
      SEED,
      policy,
      110 + prng.below(50),
      110 + prng.below(50),
      isScaleIn,
    );
    for (let round = 0; round < 300; round++) {
      client.ask('SET', `${TARGET}small`, String(round));
      cluster.pass(prng.below(10));
    }
    expect(migrations.status(0).lastFailure?.reason).toMatch(/no free memory/);
    expect([hasMoved(), target.keyspace.statistics.evicted]).toEqual([false, 0]);
    expect(client.ask('EXISTS', ...staying)).toBe(staying.length);

    client.ask('DEL', ...staying.slice(10));
    expect(cluster.world.runUntilDone(hasMoved, 70_000)).toBe(true);
    expect(client.ask('EXISTS', ...moving)).toBe(moving.length);
    expect(target.keyspace.statistics.evicted).toBe(0);
    cluster.pass(500);
    expect(cluster.shards.flatMap((shard) => shard.divergence())).toEqual([]);
  },
);

test(`a cache that its clients keep full accepts slots (SEED=${SEED})`, () => {
  const { cluster, client, target, moving, hasMoved } = setUp(SEED, 'allkeys-lru', 50, 250);
  for (let round = 0; round < 200 && !hasMoved(); round++) {
    expect(client.ask('SET', `${TARGET}new${round}`, VALUE)).toBe('OK');
    cluster.pass(100);
  }
  expect(hasMoved()).toBe(true);
  expect(client.ask('EXISTS', ...moving)).toBeGreaterThan(0);
  expect(target.keyspace.memoryBytes).toBeLessThan(LIMIT_BYTES * 1.05);
});

test(`the imports of a scale-out evict keys like client writes (SEED=${SEED})`, () => {
  const { cluster, target, hasMoved } = setUp(SEED, 'allkeys-lru', 150, 100);
  expect(cluster.world.runUntilDone(hasMoved, 5000)).toBe(true);
  cluster.pass(500);
  expect(target.keyspace.statistics.evicted).toBeGreaterThan(30);
  expect(target.keyspace.statistics.evicted).toBeLessThan(60);
  expect(target.keyspace.memoryBytes).toBeLessThan(LIMIT_BYTES * 1.05);
  expect(cluster.shards.flatMap((shard) => shard.divergence())).toEqual([]);
});

test.each([100, 3000, 12_000])(
  `a scale-in evicts nothing from a full cache that gets a write every %d ms (SEED=${SEED})`,
  (intervalMs) => {
    const sourceKeys = 20 + new Prng(SEED).below(100);
    const { cluster, client, target, migrations, moving, hasMoved } = setUp(
      SEED,
      'allkeys-lru',
      sourceKeys,
      250,
      true,
    );
    const { statistics } = target.keyspace;
    const evictedBefore = statistics.evicted;
    let writes = 0;
    for (; writes * intervalMs < 25_000; writes++) {
      expect(client.ask('SET', `${TARGET}new${writes}`, VALUE)).toBe('OK');
      cluster.pass(intervalMs);
    }
    expect(hasMoved()).toBe(false);
    expect(migrations.status(0).lastFailure?.reason).toMatch(/no free memory/);
    // The longer names of the new keys can displace one more key.
    expect(statistics.evicted - evictedBefore).toBeLessThanOrEqual(writes + 1);
    expect(client.ask('EXISTS', ...moving)).toBe(moving.length);
  },
);

test.each([true, false])(
  `only a scale-in leaves memory for client writes: isScaleIn=%s (SEED=${SEED})`,
  (isScaleIn) => {
    const sourceKeys = 20 + new Prng(SEED).below(100);
    const { cluster, client, target, staying, hasMoved } = setUp(
      SEED,
      'allkeys-lru',
      sourceKeys,
      NEARLY_ALL_KEYS - sourceKeys,
      isScaleIn,
    );
    expect(cluster.world.runUntilDone(hasMoved, 15_000)).toBe(!isScaleIn);
    expect(target.keyspace.memoryBytes > LIMIT_BYTES * 0.95).toBe(!isScaleIn);
    client.ask('DEL', ...staying.slice(0, 20));
    expect(cluster.world.runUntilDone(hasMoved, 70_000)).toBe(true);
    expect(target.keyspace.statistics.evicted).toBe(0);
  },
);

test.each([
  ['allkeys-lru', true, 1],
  ['noeviction', false, 1],
  ['allkeys-lru', true, 12],
  ['noeviction', true, 12],
])(
  `with %s and isScaleIn=%s, the index entries of %d slots count toward the limit (SEED=${SEED})`,
  (policy, isScaleIn, slotCount) => {
    const prng = new Prng(SEED);
    const { cluster, client, source, target } = startCluster(SEED, policy);
    expect(client.ask(...'FT.CREATE i SCHEMA t TAG'.split(' '))).toBe('OK');
    const tags = Array.from({ length: 100 }, (_, i) => `{${i}}`)
      .filter((tag) => source.ownership.owns(slotOf(tag)))
      .slice(0, slotCount);
    let count = 0;
    // The index takes several times the memory of these keys.
    for (; source.keyspace.memoryBytes < LIMIT_BYTES * 0.6; count++) {
      const value = Array.from({ length: 100 }, () => prng.below(1e9).toString(36)).join();
      client.ask('HSET', tags[count % slotCount] + count, 't', value);
    }
    const staying = Array.from({ length: 115 + prng.below(30) }, (_, i) => TARGET + i);
    for (const key of staying) client.ask('SET', key, VALUE);
    const { memoryBytes, searchIndexBytes } = source.keyspace;
    expect(target.keyspace.memoryBytes + memoryBytes - searchIndexBytes).toBeLessThan(
      LIMIT_BYTES * 0.9,
    );

    const slots = tags.map((tag): [number, number] => [slotOf(tag), slotOf(tag)]);
    const { migrations } = source.slotMigration;
    migrations.setGoal([{ shard: cluster.shards[1].name, slots, isScaleIn }]);
    const hasMoved = () => slots.every(([slot]) => target.ownership.owns(slot));
    cluster.pass(5000);
    expect([hasMoved(), target.keyspace.statistics.evicted]).toEqual([false, 0]);
    expect(target.keyspace.memoryBytes).toBeLessThan(LIMIT_BYTES * 0.96);
    expect(migrations.status(0).lastFailure?.reason).toMatch(/no free memory/);

    client.ask('DEL', ...staying);
    expect(cluster.world.runUntilDone(hasMoved, 70_000)).toBe(true);
    cluster.pass(500);
    expect(client.ask('FT.SEARCH', 'i', '*', 'LIMIT', '0', '0')).toEqual([count]);
    expect(target.keyspace.statistics.evicted).toBe(0);
  },
);

test.each([
  ['noeviction', true],
  ['noeviction', false],
  ['volatile-lru', true],
])(
  `with %s and isScaleIn=%s, an import that does not fit fails no client write (SEED=${SEED})`,
  (policy, isScaleIn) => {
    const prng = new Prng(SEED);
    const { cluster, client, source, target } = startCluster(SEED, policy);
    for (let i = 0; i < 20; i++) client.ask('SET', SOURCE + i, 'small');
    client.ask('SET', `${SOURCE}string`, 'x'.repeat(1_000_000 + prng.below(500_000)));
    for (let i = 0; i < 60; i++) client.ask('HSET', `${SOURCE}hash`, String(i), VALUE);
    for (let i = 130 + prng.below(40); i > 0; i--) client.ask('SET', TARGET + i, VALUE);
    const { migrations } = source.slotMigration;
    migrations.setGoal([{ shard: cluster.shards[1].name, slots: [[SLOT, SLOT]], isScaleIn }]);

    const replies: (Reply | undefined)[] = [];
    const writers = Array.from({ length: 8 }, () => new ClusterClient(cluster));
    for (const writer of writers) writer.ask('GET', TARGET);
    for (const writer of writers) {
      const write = () =>
        writer.sendHere([['SET', TARGET, 'value']], (answer) => {
          replies.push(answer?.[0]);
          cluster.world.after(prng.below(10), write);
        });
      write();
    }
    cluster.pass(5000);
    expect(migrations.status(0).lastFailure?.reason).toMatch(/no free memory/);
    expect(target.ownership.owns(SLOT)).toBe(false);
    expect(replies.length).toBeGreaterThan(1000);
    expect(replies.filter((reply) => reply !== 'OK')).toEqual([]);
  },
);

test.each([
  ['allkeys-lru', 'indexed'],
  ['allkeys-lru', 'plain'],
  ['noeviction', 'indexed'],
])(
  `with %s, a target accepts none of the %s slots that several sources retry (SEED=${SEED})`,
  (policy, kind) => {
    const prng = new Prng(SEED);
    const { cluster, client, sources, target } = startCluster(SEED, policy, 4);
    if (kind === 'indexed') client.ask(...'FT.CREATE i SCHEMA t TAG'.split(' '));
    // Large values make the estimate for a dropped import of small keys much too high.
    while (target.keyspace.memoryBytes < LIMIT_BYTES * 0.8)
      client.ask('SET', TARGET + prng.below(1e9), VALUE);
    const tags = Array.from({ length: 100 }, (_, i) => `{${i}}`);
    const slots = sources.map(({ keyspace, ownership }) => {
      const tag = tags.find((one) => ownership.owns(slotOf(one))) ?? '';
      while (keyspace.memoryBytes < LIMIT_BYTES * 0.2) {
        const value = Array.from({ length: 40 }, () => prng.below(1e9).toString(36)).join();
        client.ask('HSET', tag + prng.below(1e9), 't', value);
      }
      return slotOf(tag);
    });
    const shard = cluster.shards[sources.length].name;
    for (const [i, slot] of slots.entries()) {
      const { migrations } = sources[i].slotMigration;
      migrations.setGoal([{ shard, slots: [[slot, slot]], isScaleIn: true }]);
      cluster.pass(prng.below(5));
    }
    cluster.pass(20_000);
    expect(slots.filter((slot) => target.ownership.owns(slot))).toEqual([]);
    expect(target.keyspace.statistics.evicted).toBe(0);
  },
);

test.each(
  ['can spill', 'cannot spill'].flatMap((values) => [
    [values, 'indexed', true],
    [values, 'indexed', false],
    [values, 'large', true],
  ]),
)(
  `a tiered target whose values %s stays within its resident limit with %s keys, isScaleIn=%s (SEED=${SEED})`,
  (values, kind, isScaleIn) => {
    const prng = new Prng(SEED);
    const policy = isScaleIn ? 'allkeys-lru' : 'noeviction';
    const { cluster, client, source, target } = startCluster(SEED, policy, 1, true);
    const limitBytes = target.keyspace.tier?.limitBytes ?? 0;
    // A value that is longer than a segment of the tier's file cannot spill.
    const value = values === 'can spill' ? 'x'.repeat(4000) : VALUE;
    const staying: string[] = [];
    while (target.keyspace.hotBytes < limitBytes * 0.8) {
      staying.push(TARGET + staying.length);
      client.ask('SET', TARGET + (staying.length - 1), value);
    }
    const prefix = kind === 'indexed' ? SOURCE : 'other';
    client.ask(...`FT.CREATE i PREFIX 1 ${prefix} SCHEMA t TAG`.split(' '));
    // The large keys exceed only the margin of a scale-in.
    const share = kind === 'large' ? 0.16 : 0.3 + prng.below(30) / 100;
    let count = 0;
    for (; source.keyspace.hotBytes < limitBytes * share; count++) {
      const tags = Array.from({ length: 100 }, () => prng.below(1e9).toString(36)).join();
      client.ask('HSET', SOURCE + count, 't', kind === 'large' ? VALUE : tags);
    }
    const shard = cluster.shards[1].name;
    const { migrations } = source.slotMigration;
    migrations.setGoal([{ shard, slots: [[SLOT, SLOT]], isScaleIn }]);
    const hasMoved = () => target.ownership.owns(SLOT);
    expect(cluster.world.runUntilDone(hasMoved, 10_000)).toBe(values === 'can spill');
    const reason = migrations.status(0).lastFailure?.reason ?? '';
    expect(reason.includes('no free memory')).toBe(!hasMoved());
    if (!hasMoved()) client.ask('DEL', ...staying.splice(10));
    expect(cluster.world.runUntilDone(hasMoved, 70_000)).toBe(true);
    cluster.pass(1000);
    expect(client.ask('SET', `${TARGET}small`, 'x')).toBe('OK');
    expect(target.keyspace.statistics.evicted).toBe(0);
    expect(client.ask('EXISTS', ...staying)).toBe(staying.length);
    const found = client.ask('FT.SEARCH', 'i', '*', 'LIMIT', '0', '0');
    expect(found).toEqual([kind === 'indexed' ? count : 0]);
    cluster.pass(15_000);
    expect(target.keyspace.tier?.reservedBytes).toBe(0);
  },
);

/** A simulated backfill takes no time. This stops all backfills for a while, as if they had many keys to index. */
function delayBackfills({ world }: SimCluster, durationMs: number) {
  const step = vi.spyOn(Backfill.prototype, 'step').mockImplementation(function (this: Backfill) {
    this.isPaused = true;
  });
  const resume = () => {
    for (const backfill of step.mock.contexts as Backfill[]) backfill.isPaused = false;
    step.mockRestore();
  };
  world.after(durationMs, resume);
  onTestFinished(resume);
}

test.each([
  ['documents', 'during the copy', true],
  ['documents', 'during the copy', false],
  ['an index', 'during the copy', true],
  ['an index', 'just before the copy', true],
])(`adding %s %s evicts nothing with isScaleIn=%s (SEED=${SEED})`, (added, time, isScaleIn) => {
  const prng = new Prng(SEED);
  const { cluster, client, source, target } = startCluster(
    SEED,
    isScaleIn ? 'allkeys-lru' : 'noeviction',
  );
  const createIndex = ['FT.CREATE i SCHEMA t TAG'.split(' ')];
  const writeDocuments = Array.from({ length: 250 + prng.below(50) }, (_, i) => {
    const tags = Array.from({ length: 100 }, () => prng.below(1e9).toString(36)).join();
    return ['HSET', SOURCE + i, 't', tags];
  });
  const [early, late] =
    added === 'documents' ? [createIndex, writeDocuments] : [writeDocuments, createIndex];
  const staying = Array.from({ length: 110 + prng.below(15) }, (_, i) => TARGET + i);
  for (const key of staying) client.ask('SET', key, VALUE);
  for (const command of early) client.ask(...command);
  // These keys make the copy last until the late commands have run. The last one connects the client to the source.
  for (let i = 0; i < 50; i++) client.ask('SET', `${SOURCE}plain${i}`, VALUE);

  const { migrations } = source.slotMigration;
  const goal = [{ shard: cluster.shards[1].name, slots: [[SLOT, SLOT] as const], isScaleIn }];
  if (added === 'an index') delayBackfills(cluster, 1000 + prng.below(1000));
  if (time === 'just before the copy') client.ask(...late[0]);
  migrations.setGoal(goal);
  if (time === 'during the copy') {
    cluster.world.runUntilDone(() => source.slotMigration.ledger.leaving.size > 0, 1000);
    client.sendAll(late, () => {});
  }
  const hasMoved = () => target.ownership.owns(SLOT);
  cluster.pass(5000);
  expect([hasMoved(), target.keyspace.statistics.evicted]).toEqual([false, 0]);
  expect(migrations.status(0).lastFailure?.reason).toMatch(/no free memory/);

  client.ask('DEL', ...staying);
  expect(cluster.world.runUntilDone(hasMoved, 70_000)).toBe(true);
  cluster.pass(500);
  expect(client.ask('FT.SEARCH', 'i', '*', 'LIMIT', '0', '0')).toEqual([writeDocuments.length]);
  expect(target.keyspace.statistics.evicted + source.keyspace.statistics.evicted).toBe(0);
});

test(`a scale-out migrates slots whose index does not fit their source (SEED=${SEED})`, () => {
  const prng = new Prng(SEED);
  const { cluster, client, source, target } = startCluster(SEED, 'volatile-lru');
  // The source cannot evict, so its backfill pauses after a part of the documents.
  while (source.keyspace.memoryBytes < LIMIT_BYTES * 0.75)
    client.ask('SET', `{b}${prng.below(1e9)}`, VALUE);
  for (let i = 400 + prng.below(100); i > 0; i--) {
    const tags = Array.from({ length: 100 }, () => prng.below(1e9).toString(36)).join();
    client.ask('HSET', SOURCE + i, 't', tags);
  }
  const staying = Array.from({ length: 100 }, (_, i) => TARGET + i);
  for (const key of staying) client.ask('SET', key, VALUE, 'EX', '9999');
  client.ask(...'FT.CREATE i SCHEMA t TAG'.split(' '));
  cluster.pass(1000);
  const { migrations } = source.slotMigration;
  migrations.setGoal([{ shard: cluster.shards[1].name, slots: [[SLOT, SLOT]] }]);
  const hasMoved = () => target.ownership.owns(SLOT);
  expect(cluster.world.runUntilDone(hasMoved, 10_000)).toBe(true);
  cluster.pass(1000);
  expect(source.host.search.isBackfilling).toBe(false);
  expect(migrations.status(0).lastFailure).toBeNull();
  expect(client.ask('EXISTS', ...staying)).toBe(staying.length);
});
