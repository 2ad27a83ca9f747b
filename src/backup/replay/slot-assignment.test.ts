import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { slotOfKey, type SlotRange } from '#base/slot.ts';
import { seeds } from '#base/testing/seeds.ts';
import { ALL, expectReport, RecordedCluster, UPPER } from './testing/recorded-cluster.ts';
import type { RecordedShard } from './testing/recorded-shard.ts';

test('with OWN beyond the cut, the target supplies only the imported keys, and functions survive', async () => {
  const cluster = await RecordedCluster.create();
  const source = await cluster.addShard('0001', ALL);
  const target = await cluster.addShard('0002');
  const migration = source.migrate(target, ALL);
  migration.next();
  await cluster.takeBase(1000);
  source.write(2000, (keys) => keys.set('a', 'moved'));
  source.write(2000, ({ keyspace }) => keyspace.libraries.put({ name: 'f', source: utf8('code') }));
  target.write(8000);
  Array.from(migration);
  target.write(8000, (keys) => keys.set('a', 'later'));
  await cluster.store(9000, 3);
  const { manifest, parts } = await cluster.replay(3000);
  expect(manifest.parts.map(({ slots }) => slots)).toEqual([[], [ALL]]);
  expect(parts.map((part) => part.get('a'))).toEqual([null, 'moved']);
  expect(parts[0].keyspace.libraries.all.has('f')).toBe(true);
});

test('with OWN inside the cut and RELEASE beyond it, the source supplies the slots', async () => {
  const cluster = await RecordedCluster.create();
  const source = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  const target = await cluster.addShard('0002');
  source.write(2000, (keys) => keys.set('a', 'old'));
  Array.from(source.migrate(target, [0, 0]));
  source.write(8000, (keys) => keys.set('a', 'later'));
  Array.from(source.migrate(target, UPPER));
  await cluster.store(9000);
  expect(await cluster.stringsAt(3000)).toEqual(['0001 a=old']);
});

test('a reused shard name does not confuse migrations with the same number and slots', async () => {
  const cluster = await RecordedCluster.create();
  const home = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  for (const timeMs of [2000, 4000]) {
    const added = await cluster.addShard('0002');
    home.write(timeMs);
    Array.from(home.migrate(added, UPPER));
    added.write(timeMs, (keys) => keys.set('a', `${timeMs}`));
    added.write(timeMs + 1000);
    Array.from(added.migrate(home, UPPER));
    added.logMigration({ op: 'retire' });
  }
  await cluster.store(9000);
  expect(await cluster.stringsAt(2500)).toEqual(['0002 a=2000']);
  expect(await cluster.stringsAt(4500)).toEqual(['0002 a=4000']);
  expect(await cluster.stringsAt(5500)).toEqual(['0001 a=4000']);
});

const KEYS = Array.from({ length: 16 }, (_, number) => `k${number * 7}`);

/** A write or a RELEASE in the life of one key, with the time of its shard's last effects entry. */
interface Step {
  readonly key: string;
  readonly timeMs: number;
  readonly change: { readonly value: string } | { readonly owner: string };
}

/** Writes, migrates, adds and retires shards at random, with clocks that are up to 0.4 s apart. */
class RandomHistory {
  nowMs = 2000;
  readonly #steps: Step[] = [];
  readonly #lastWriteMs = new Map<RecordedShard, number>();
  readonly #cluster: RecordedCluster;
  readonly #random: Prng;

  constructor(cluster: RecordedCluster, random: Prng) {
    this.#cluster = cluster;
    this.#random = random;
  }

  async reshard(): Promise<void> {
    const random = this.#random;
    const { active } = this.#cluster;
    const source = this.#pick(active.filter(({ tracker }) => tracker.slots.length > 0));
    const name = this.#pick(['0001', '0002', '0003'].filter((other) => other !== source.name));
    const target =
      active.find((shard) => shard.name === name) ?? (await this.#cluster.addShard(name));
    const { slots } = source.tracker;
    const { first, last } = this.#pick(slots);
    const end = slots.reduce((to, next) => (next.first === to + 1 ? next.last : to), last);
    const span: SlotRange = [
      first,
      random.chance(0.6) ? end : first + random.below(end - first + 1),
    ];
    const moving = KEYS.filter((key) => isIn(key, ...span));
    const aborts = random.chance(0.2);
    for (const phase of source.migrate(target, span, aborts)) {
      if (phase === 'decided' && !aborts) {
        const timeMs = this.#lastWriteMs.get(source) ?? 0;
        this.#steps.push(...moving.map((key) => ({ key, timeMs, change: { owner: name } })));
      }
      this.#write(this.#pick(this.#cluster.active), phase === 'ended' ? [] : moving);
    }
    target.checkpoint();
    if (source.tracker.slots.length === 0) source.logMigration({ op: 'retire' });
  }

  /** The model: the life of each key ends before its first step that is later than the time. */
  stringsAt(timeMs: number): string[] {
    return KEYS.flatMap((key) => {
      const state = { owner: '0001', value: '' };
      for (const step of this.#steps.filter((one) => one.key === key)) {
        if (step.timeMs > timeMs) break;
        Object.assign(state, step.change);
      }
      return state.value === '' ? [] : [`${state.owner} ${key}=${state.value}`];
    }).toSorted();
  }

  #write(shard: RecordedShard, paused: readonly string[]): void {
    const { tracker } = shard;
    const owned = KEYS.filter((key) =>
      tracker.slots.some(({ first, last }) => isIn(key, first, last)),
    );
    const keys = owned.filter((key) => !paused.includes(key));
    this.nowMs += 10;
    const value = `${this.nowMs}`;
    const clockMs = this.nowMs + (this.#random.chance(0.1) ? this.#random.below(400) : 0);
    shard.write(
      clockMs,
      (driver) => keys.map((key) => driver.set(key, value)),
      1 + this.#random.below(2),
    );
    this.#lastWriteMs.set(shard, tracker.shardTimeMs);
    this.#steps.push(
      ...keys.map((key) => ({ key, timeMs: tracker.shardTimeMs, change: { value } })),
    );
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)];
  }
}

function isIn(key: string, first: number, last: number): boolean {
  const slot = slotOfKey(utf8(key), 0, key.length);
  return first <= slot && slot <= last;
}

test.each(seeds(1))(
  'random reshardings with skewed clocks match the model (seed %i)',
  async (seed) => {
    const random = new Prng(seed);
    const cluster = await RecordedCluster.create();
    await cluster.addShard('0001', ALL);
    await cluster.takeBase(1000);
    const history = new RandomHistory(cluster, random);
    for (let round = 0; round < 20; round++) await history.reshard();
    await cluster.store(9000, 40);
    for (let timeMs = 2100; timeMs < history.nowMs + 200; timeMs += 100 + random.below(200)) {
      const { base, cuts } = expectReport('plan', await cluster.plan(timeMs));
      const indexes = Object.fromEntries(cuts.map(({ shard, index }) => [shard, index]));
      const choices = random.chance(0.5) ? { base, indexes } : {};
      expect(await cluster.stringsAt(timeMs, choices), `at ${timeMs}`).toEqual(
        history.stringsAt(timeMs),
      );
    }
  },
);
