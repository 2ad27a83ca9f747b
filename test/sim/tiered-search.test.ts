/** Tests that a sort by a SORTABLE field loads only the documents that the reply shows. */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { ask, pass } from './clients/ask.ts';
import { SimShard } from './parts/shard.ts';

/** Each query, with the number of documents that it may load. */
const QUERIES = [
  ['FT.SEARCH INDEX * SORTBY v NOCONTENT WITHSORTKEYS LIMIT 0 100', 0],
  ['FT.SEARCH INDEX * SORTBY v DESC LIMIT 0 3', 3],
  ['FT.AGGREGATE INDEX * GROUPBY 1 @v REDUCE COUNT 0 AS n SORTBY 2 @v ASC MAX 100', 0],
] as const;

test.each(
  ['HASH', 'JSON'].flatMap((on) => ['TEXT', 'TAG', 'TAG NOINDEX'].map((type) => [on, type])),
)(`SORTABLE changes no result and saves the loads, on %s with %s (seed ${SEED})`, (on, type) => {
  const random = new Prng(SEED);
  const shard = new SimShard({ seed: SEED, isTiered: true, clusterMode: false });
  const primary = shard.ready();
  const client = shard.connect(primary);
  const run = (line: string) => ask(shard, client, ...line.split(' '));
  const loads = () => primary.member?.keyspace.tier?.statistics.loads ?? Number.NaN;
  pass(shard, 1000);
  const schema = `ON ${on} SCHEMA ${on === 'JSON' ? '$.v' : 'v'} AS v ${type}`;
  expect(run(`FT.CREATE plain ${schema}`)).toBe('OK');
  expect(run(`FT.CREATE sorted ${schema} SORTABLE UNF`)).toBe('OK');
  const odd = ['', '?', '-', 'A,b', true, null, 1.5, ['b', 'a']];
  for (let i = 0; i < 150; i++) {
    const key = `k${random.below(80)}`;
    const name = random.chance(0.1) ? 'other' : 'v';
    const value = random.chance(0.3) ? odd[random.below(odd.length)] : `w${random.below(99)}`;
    if (random.chance(0.1)) run(`DEL ${key}`);
    else if (on === 'HASH') run(`HSET ${key} ${name} ${String(value)}`);
    else run(`JSON.SET ${key} $ ${JSON.stringify({ [name]: value })}`);
  }
  for (const [query, maxLoads] of QUERIES) {
    const expected = run(query.replace('INDEX', 'plain'));
    expect(expected).toBeInstanceOf(Array);
    // Any command spills all values.
    run('EXISTS k0');
    const before = loads();
    expect(run(query.replace('INDEX', 'sorted'))).toEqual(expected);
    expect(loads() - before).toBeLessThanOrEqual(maxLoads);
  }
  const long = 'x'.repeat(5000);
  run(on === 'HASH' ? `HSET long v ${long}` : `JSON.SET long $ {"v":"${long}"}`);
  expect(run(QUERIES[0][0].replace('INDEX', 'sorted'))).toContain(`$${long}`);
});
