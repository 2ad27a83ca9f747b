// Compares random queries with a scan of the keyspace, while random changes run between their steps.
import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { slotOfKey } from '#base/slot.ts';
import { IndexHarness, type Reply, vectorOf } from '#engine/search/testing/index-harness.ts';

type Fields = Readonly<Record<string, string | undefined>>;
type Condition = readonly [query: string, accepts: (fields: Fields) => boolean];

const WORDS = ['ab', 'abc', 'bc', 'cab', 'longword1', 'longword2'];
const KEYS = Array.from({ length: 50 }, (_, i) => `d:${i}`);

function distanceOf({ v }: Fields): number {
  return v === undefined ? Infinity : new Float32Array(fromLatin1(v).buffer)[0] ** 2;
}

class Run {
  readonly harness: IndexHarness;
  /** The states that each key has had during the current query; null if it was not a document. */
  readonly history = new Map<string, (Fields | null)[]>();
  readonly #random: Prng;
  readonly #dimensions: number;
  #committed = 0;

  constructor(seed: number) {
    this.#random = new Prng(seed);
    this.#dimensions = seed % 2 === 0 ? 1 : 40;
    this.harness = new IndexHarness(`PREFIX 1 d: SCHEMA t TEXT g TAG INDEXMISSING n NUMERIC
      v VECTOR FLAT 6 TYPE FLOAT32 DIM ${this.#dimensions} DISTANCE_METRIC L2`);
    this.harness.limits.stepUnits = [1, 5, 20][seed % 3];
    if (seed % 4 === 0) this.harness.shards = [null];
  }

  vector(x: number): string {
    return vectorOf(x, ...new Float32Array(this.#dimensions - 1));
  }

  condition(depth: number): Condition {
    if (depth === 0 || this.#random.chance(0.3)) return this.#leaf();
    const [a, inA] = this.condition(depth - 1);
    const [b, inB] = this.condition(depth - 1);
    return this.#pick<Condition>([
      [`(${a} ${b})`, (fields) => inA(fields) && inB(fields)],
      [`(${a} | ${b})`, (fields) => inA(fields) || inB(fields)],
      [`(${a} ~${b})`, inA],
      [`-${a}`, (fields) => !inA(fields)],
    ]);
  }

  /** Returns the fields of each hit. */
  search(query: string, hasWrites: boolean): Map<string, Fields> {
    for (let i = 0; i < 25; i++) this.#change();
    for (const key of KEYS) this.history.set(key, [this.#read(key)]);
    this.harness.betweenSteps = () => {
      if (!hasWrites || this.#random.chance(0.7)) return;
      for (const key of this.#change()) this.history.get(key)?.push(this.#read(key));
    };
    const [total, ...rest] = this.harness.search(
      query,
      'LIMIT 0 99 RETURN 4 t g n v PARAMS 2 q',
      this.vector(0),
    );
    const hits = new Map(
      pairsOf(rest).map(([key, fields]) => [
        key,
        Object.fromEntries(pairsOf(fields as Reply[])) as Fields,
      ]),
    );
    invariant(hits.size === total && rest.length === 2 * total, 'each key counts once');
    return hits;
  }

  /** Makes one of the changes after which the shard restarts its queries. */
  disrupt(): void {
    const { harness } = this;
    const key = fromLatin1(this.#pick(KEYS));
    if (this.#random.chance(0.2)) harness.keyspace.dropSlot(slotOfKey(key, 0, key.length));
    if (this.#random.chance(0.02)) harness.keyspace.flushAll();
    if (this.#random.chance(0.05)) harness.recreate();
    harness.indexes.work();
    if (this.#random.chance(0.2)) harness.keyspace.undo(this.#committed);
    this.#committed = harness.commit();
  }

  #leaf(): Condition {
    const [a, b] = [this.#pick(WORDS), this.#pick(WORDS)];
    const x = this.#random.below(30);
    const has = (part: string) => (fields: Fields) => ` ${fields.t ?? ''} `.includes(part);
    return this.#pick<Condition>([
      ['*', () => true],
      [a, has(` ${a} `)],
      [`@t:"${a} ${b}"`, has(` ${a} ${b} `)],
      [`${a}*`, has(` ${a}`)],
      [`*${a}`, has(`${a} `)],
      [`*${a}*`, has(a)],
      [`@g:{${a}|${b}}`, ({ g }) => g?.split(',').some((tag) => tag === a || tag === b) === true],
      ['ismissing(@g)', ({ g }) => g === undefined],
      [`@n:[(${x - 20} ${x}]`, ({ n }) => Number(n) > x - 20 && Number(n) <= x],
      [`@n>=${x}`, ({ n }) => Number(n) >= x],
      [`@v:[VECTOR_RANGE ${x * 200} $q]`, (fields) => distanceOf(fields) <= x * 200],
    ]);
  }

  /** Returns the keys that may have changed. */
  #change(): readonly string[] {
    const { harness } = this;
    const random = this.#random;
    const [key, other] = [this.#pick(KEYS), this.#pick(KEYS)];
    const words = Array.from({ length: 1 + random.below(4) }, () => this.#pick(WORDS));
    const n = random.chance(0.1) ? 'bad' : String(random.below(30));
    const fields = { t: words.join(' '), g: words.join(','), n, v: this.vector(random.below(100)) };
    const [name, value] = this.#pick(Object.entries(fields));
    const soon = harness.keyspace.nowMs + random.below(4);
    const exists = harness.find(key) !== null;
    const action = random.below(14);
    if (action === 0) harness.delete(key);
    else if (action === 1) harness.setExpiry(key, soon);
    else if (action === 2) harness.hashSetUntil(key, name, soon, value);
    else if (action === 3 && exists && key !== other) harness.rename(key, other);
    else if (action === 4) harness.keyspace.nowMs++;
    else if (action === 5) harness.indexes.work();
    else if (action === 6) harness.keyspace.expireSlice(1);
    else harness.put(key, action < 11 ? { [name]: value } : fields);
    return action === 4 ? KEYS : [key, other];
  }

  #read(key: string): Fields | null {
    this.harness.keyspace.keepsExpired = true;
    const value = this.harness.find(key)?.value;
    this.harness.keyspace.keepsExpired = false;
    if (value?.type !== 'hash' || value.fields.size === 0 || value.fields.get('n') === 'bad')
      return null;
    return Object.fromEntries(value.fields);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)];
  }
}

function pairsOf(items: readonly Reply[]): [string, Reply][] {
  return Array.from({ length: items.length / 2 }, (_, i) => [
    items[2 * i] as string,
    items[2 * i + 1],
  ]);
}

test.each(Array.from({ length: 12 }, (_, i) => i + 1))(
  'each hit is a state that matched, and no steady match is missed (seed %i)',
  (seed) => {
    const run = new Run(seed);
    for (let round = 0; round < 120; round++) {
      run.disrupt();
      const [filter, accepts] = run.condition(2);
      const isKnn = round % 2 === 0;
      const hits = run.search(isKnn ? `${filter}=>[KNN 4 @v $q]` : filter, round % 3 !== 0);
      const horizon = hits.size < 4 ? Infinity : Math.max(...hits.values().map(distanceOf));
      const isDue = (state: Fields | null): boolean =>
        state !== null && accepts(state) && (!isKnn || distanceOf(state) < horizon);
      const missed = KEYS.filter((key) => !hits.has(key) && run.history.get(key)?.every(isDue));
      expect(missed, `round ${round}: ${filter}`).toEqual([]);
      expect(
        [...hits.values()].filter((fields) => !accepts(fields)),
        `round ${round}: ${filter}`,
      ).toEqual([]);
      for (const [key, fields] of hits) expect(run.history.get(key)).toContainEqual(fields);
    }
  },
);

test('a key that moves between the branches of a union at any step is found once', () => {
  const harness = new IndexHarness('SCHEMA g TAG');
  harness.shards = [null];
  harness.limits.stepUnits = 1;
  for (let n = 0; n < 20; n++) harness.put(`k${n}`, { g: 'a' });
  for (let moveAt = 0; moveAt < 30; moveAt++) {
    let step = 0;
    harness.put('moving', { g: 'b' });
    while (harness.indexes.work());
    harness.betweenSteps = () => {
      if (step++ === moveAt) harness.put('moving', { g: 'a' });
      harness.indexes.work();
    };
    expect(harness.search('@g:{a|b}', 'COUNT')).toEqual([21]);
  }
});

test('a selective query takes few steps in a large index', () => {
  const harness = new IndexHarness('SCHEMA t TEXT g TAG n NUMERIC');
  for (let n = 0; n < 5000; n++) harness.put(`k${n}`, { t: `all w${n}`, g: 'all', n });
  expect(harness.search('@n<4000', 'NOCONTENT SORTBY n DESC LIMIT 1 2')).toEqual([
    4000,
    'k3998',
    'k3997',
  ]);
  let steps = 0;
  harness.limits.stepUnits = 50;
  harness.betweenSteps = () => {
    steps++;
  };
  for (const query of ['@g:{all} @n:[777 777]', 'all w777* -w1', '"all w777" @n>0'])
    expect(harness.keys(query)).toEqual(['k777']);
  expect(steps).toBe(0);
});
