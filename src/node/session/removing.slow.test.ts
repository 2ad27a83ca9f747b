/** Checks on a full member that scripts and transactions can remove data, and that they roll back in memory. */
import { describe, expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { MemoryTierFile } from '#storage/keyspace/testing/memory-file.ts';
import { type TestClient, TestHost } from './testing/host.ts';

const MIB = 1024 * 1024;
/** More than the undo log holds outside its stash. */
const DATA_BYTES = 8 * MIB;

type Words = (string | number)[];
interface Case {
  readonly add: (at: number, value: string, random: Prng) => Words;
  readonly remove: (count: number) => Words[];
  /** The values are small enough for the tier. */
  readonly spills?: true;
}

const PUSH: Case['add'] = (_, value) => ['RPUSH', 'k', value];
const ZADD: Case['add'] = (_, value, random) => ['ZADD', 'k', random.below(1000), value];
const XADD: Case['add'] = (at, value) => ['XADD', 'k', at + 1, 'f', value];
const HSET: Case['add'] = (at, value) => ['HSET', 'k', at, value];
const SET: Case['add'] = (at, value) => ['SET', at, value];

/** Returns commands that name the numbers from 1 to `count - 1`. */
function naming(...words: Words): Case['remove'] {
  return (count) => {
    const groups = Map.groupBy(Array(count).keys().drop(1), (at) => at >> 10);
    return [...groups.values()].map((names) => [...words, ...names]);
  };
}

const CASES: Record<string, Case> = {
  DEL: { add: SET, remove: naming('DEL'), spills: true },
  UNLINK: { add: HSET, remove: () => [['UNLINK', 'k']] },
  HDEL: { add: HSET, remove: naming('HDEL', 'k') },
  'LTRIM of the head': { add: PUSH, remove: () => [['LTRIM', 'k', -1, -1]] },
  'LTRIM of the tail': { add: PUSH, remove: () => [['LTRIM', 'k', 0, 0]] },
  'LTRIM of many lists': {
    add: (at, value) => ['RPUSH', at >> 3, value],
    remove: (count) => Array.from({ length: count >> 3 }, (_, at) => ['LTRIM', at, 0, 0]),
    spills: true,
  },
  LREM: {
    add: (at, value) => ['RPUSH', 'k', value, at < 2000 ? 'x' : 'y'],
    remove: () => [['LREM', 'k', 0, 'x']],
  },
  ZREMRANGEBYRANK: { add: ZADD, remove: () => [['ZREMRANGEBYRANK', 'k', 1, -1]] },
  ZREMRANGEBYSCORE: { add: ZADD, remove: () => [['ZREMRANGEBYSCORE', 'k', 0, 900]] },
  XTRIM: { add: XADD, remove: () => [['XTRIM', 'k', 'MAXLEN', 1]] },
  XDEL: { add: XADD, remove: naming('XDEL', 'k') },
};

/** Runs the commands in its arguments, each of which follows its number of words. */
const SCRIPT = `local at = 1
  while at < #ARGV do
    redis.call(unpack(ARGV, at + 1, at + ARGV[at]))
    at = at + ARGV[at] + 1
  end`;

function scriptOf(commands: Words[]): Words {
  return ['EVAL', SCRIPT, 0, ...commands.flatMap((words) => [words.length, ...words])];
}

function exec(client: TestClient, commands: Words[]): string {
  client.send('MULTI');
  for (const words of commands) expect(client.send(...words)).toBe('+QUEUED\r\n');
  return client.send('EXEC');
}

/** Returns a member with the budget of a default one, and with more data than its `maxmemory`. */
function fullMember({ add, spills }: Case, random: Prng, hasTier: boolean) {
  const residentBytes = spills ? DATA_BYTES : 4 * DATA_BYTES;
  const tier = hasTier ? { file: new MemoryTierFile(MIB), residentBytes } : null;
  const limits = { memoryLimitBytes: 512 * MIB, maxmemoryBytes: 192 * MIB };
  const host = new TestHost(undefined, undefined, tier, limits);
  host.clusterMode = false;
  const client = host.connect();
  client.send('SETRANGE', 'large', MIB, 'x');
  const count = Math.ceil(DATA_BYTES / 2 ** (12 + random.below(spills ? 3 : 8)));
  for (let at = 0; at < count; at++) {
    const value = `${at}`.padEnd(random.below(Math.floor((2 * DATA_BYTES) / count)), 'v');
    client.send(...add(at, value, random));
  }
  client.send('CONFIG', 'SET', 'maxmemory', host.keyspace.memoryBytes - MIB);
  do tier?.file.settle();
  while (host.keyspace.tier?.work());
  expect(client.send('SET', 'new', 1)).toMatch(/^-OOM/);
  return { host, client, count };
}

describe.each([false, true])(`with tiering: %s (SEED=${SEED})`, (hasTier) => {
  test.each(Object.keys(CASES))('%s rolls back in memory, and works on a full member', (name) => {
    const random = new Prng(SEED + 2 * Object.keys(CASES).indexOf(name) + Number(hasTier));
    const { host, client, count } = fullMember(CASES[name], random, hasTier);
    const { keyspace } = host;
    const commands = CASES[name].remove(count);
    const digest = keyspace.digest();
    const { memoryBytes } = keyspace;

    const failing = [
      'MGET',
      ...Array<string>(2 * Math.ceil(host.limits.replyBytes / MIB)).fill('large'),
    ];
    expect(exec(client, [...commands, failing])).toMatch(/^-EXECABORT .* reply exceeds/);
    expect(client.send(...scriptOf([...commands, failing]))).toMatch(/^-.*reply/);
    expect([keyspace.digest(), host.reloads]).toEqual([digest, 0]);

    const script = scriptOf(commands);
    const forms = [
      () => exec(client, commands),
      () => exec(client, [script]),
      () => client.send(...script),
    ];
    expect(forms[random.below(forms.length)]()).not.toMatch(/^-/m);
    expect(keyspace.digest()).not.toBe(digest);
    // The elements that LREM removes are too short to free a block.
    expect(name === 'LREM' || keyspace.memoryBytes < memoryBytes).toBe(true);
  });
});
