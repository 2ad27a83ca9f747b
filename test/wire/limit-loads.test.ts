/**
 * Runs generated loads at half, twice and ten times each limit on a default shard in memory cgroups. Each load goes to
 * one of the shards below. SEED repeats a run, and LIMIT_ROWS selects the loads whose first row matches a pattern.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { type Command, run } from './limit-loads/client.ts';
import { LOADS, MIB, repeat, ROWS_WITHOUT_LOAD } from './limit-loads/loads.ts';
import { fill, planRound, runRound } from './limit-loads/round.ts';
import { infoOf, startShard } from './limit-loads/shard.ts';
import { tryCgroups } from './memory-cgroups.ts';
import type { RawClient } from './raw-client.ts';

/** Ends a round that hangs. The longest one takes about a minute on two CPUs. */
const ROUND_TIMEOUT_MS = 300_000;
const SHARDS = [
  ['an empty shard', 0, {}],
  ['a half-full shard', 96, {}],
  ['a full shard', 170, {}],
  ['a tiered shard', 300, { dataTiering: { capacity: '1Gi' } }],
] as const;

const random = new Prng(SEED);
const rounds = LOADS.flatMap((load) =>
  [0.5, 2, 10, ...(load.extraScales ?? [])].map((scale) => ({
    load,
    plan: planRound(random, load, scale),
    shard: SHARDS[random.below(SHARDS.length)][0],
  })),
).filter(({ load }) => new RegExp(process.env['LIMIT_ROWS'] ?? '').test(load.rows[0]));
const cgroups = tryCgroups();
cgroups?.remove();

async function openMany(open: () => Promise<RawClient>, count: number): Promise<RawClient[]> {
  const clients: RawClient[] = [];
  const add = async (): Promise<void> => {
    const client = await open();
    expect(await client.call('HELLO', 3)).toMatch(/^%/);
    clients.push(client);
  };
  while (clients.length < count) await Promise.all(Array.from({ length: 100 }, add));
  return clients;
}

test('each limit on memory, scripts and connections has a load', () => {
  const rows = readFileSync('docs/reference/limits.md', 'utf8')
    .split(/^#+ /m)
    .filter((section) =>
      /^(The memory budget|Scripts and functions|Connections and time)/.test(section),
    )
    .flatMap((section) => section.match(/(?<=^\| ).*/gm)?.slice(1) ?? []);
  const known = [...LOADS.flatMap((load) => load.rows), ...ROWS_WITHOUT_LOAD];
  expect(rows.filter((row) => !known.some((start) => row.startsWith(start)))).toEqual([]);
  expect(known.filter((start) => !rows.some((row) => row.startsWith(start)))).toEqual([]);
});

describe.skipIf(cgroups === null)(`SEED=${SEED}`, { timeout: 1_500_000 }, () => {
  test.for(SHARDS)('%s keeps the rules for limits', async ([name, fillMib, spec]) => {
    const parameters = { 'maxmemory-policy': 'volatile-lru' };
    const shard = await startShard({
      ...spec,
      parameters,
      tlsEnabled: (SEED + name.length) % 2 === 0,
    });
    const failures: string[] = [];
    for (const { load, plan } of rounds.filter((round) => round.shard === name)) {
      await fill(shard, fillMib * MIB);
      const title = `${name}, ${load.rows[0]}: ${Object.values(plan).join(' ')}`;
      const startedMs = Date.now();
      // A client that still waits then counts as closed.
      const deadline = setTimeout(shard.closeClients, ROUND_TIMEOUT_MS);
      const summary = await runRound(shard, load, plan).catch(
        async (error: Error & { actual?: unknown }) => {
          failures.push(`${title}: ${error.message} ${JSON.stringify(error.actual)}`);
          shard.closeClients();
          await shard.cluster.ready();
          await (await (await shard.connectorTo('primary'))()).call('FLUSHDB');
          return `FAILED: ${error.message}`;
        },
      );
      clearTimeout(deadline);
      console.log(
        `${title}: ${summary}; ${Date.now() - startedMs} ms, ${shard.takePeaksMib().join('/')} MiB`,
      );
      if (shard.restarts().some(Boolean)) break;
    }
    expect({ failures, restarts: shard.restarts() }).toEqual({ failures: [], restarts: [0, 0, 0] });
  });

  test('one write wakes many large commands on a full tiered shard', async () => {
    const shard = await startShard({ dataTiering: { capacity: '1Gi' } });
    await fill(shard, 300 * MIB);
    const open = await shard.connectorTo('primary');
    /** Returns the errors, and the number of lists that have an element afterward. */
    const wake = async (waits: Iterable<Command>, ...writes: Command[]) => {
      const commands = [...waits];
      const [writer, clients] = [await open(), await Array.fromAsync(commands, open)];
      const running = clients.map(({ socket }, at) => run(socket, [commands[at]]));
      await expect
        .poll(() => infoOf(writer, 'clients', 'blocked_clients'), { timeout: 30_000 })
        .toBe(clients.length);
      const outcomes = await Promise.all([run(writer.socket, writes), ...running]);
      expect(shard.restarts()).toEqual([0, 0, 0]);
      expect(outcomes.filter(({ isClosed }) => isClosed)).toEqual([]);
      console.log(`${clients.length} woken commands: ${shard.takePeaksMib().join('/')} MiB`);
      const lists = await writer.call('DEL', ...Array.from({ length: 201 }, (_, at) => `q${at}`));
      shard.closeClients();
      return { errors: outcomes.flatMap(({ errors }) => [...errors]), lists };
    };
    const read = () => ['XREAD', 'BLOCK', 0, 'STREAMS', 'events', '$'];
    const move = (at: number) => ['BLMOVE', `q${at}`, `q${at + 1}`, 'LEFT', 'LEFT', 10];
    const entry = ['XADD', 'events', '*', 'field', { bytes: MIB }];
    expect(await wake(repeat(800, read), entry)).toEqual({ errors: [], lists: ':0' });
    // If the DEL overtook a reader, that reader would wait forever.
    const deleted = await wake(repeat(400, read), entry, ['DEL', 'events']);
    expect(deleted).toEqual({ errors: [], lists: ':0' });
    const small = await wake(repeat(200, move), ['RPUSH', 'q0', { bytes: MIB }]);
    expect(small).toEqual({ errors: [], lists: ':1' });
    // A woken command does not wait for free memory. Its error ends the chain and leaves the element in place.
    const { errors, lists } = await wake(repeat(6, move), ['RPUSH', 'q0', { bytes: 30 * MIB }]);
    expect([errors.filter((error) => !error.startsWith('ERR reply')), lists]).toEqual([[], ':1']);
  });

  test.for([
    ['serves', 2000, 16, false],
    ['serves', 1000, 30, true],
    ['survives', 5000, 8, false],
  ] as const)('a full member %s %i clients that pipeline %i writes', async (load) => {
    const [outcome, count, depth, tlsEnabled] = load;
    const shard = await startShard({ tlsEnabled });
    await fill(shard, 170 * MIB);
    const clients = await openMany(await shard.connectorTo('primary'), count);
    const sets = (at: number) => repeat(depth, () => ['SET', `key${at % 100}`, { bytes: 10_000 }]);
    const outcomes = await Promise.all(clients.map(({ socket }, at) => run(socket, sets(at))));
    expect(shard.restarts()).toEqual([0, 0, 0]);
    console.log(`${count} pipelines: ${shard.takePeaksMib().join('/')} MiB`);
    const errors = new Set(outcomes.flatMap((one) => [...one.errors]));
    expect([...errors]).toEqual([]);
    const closed = outcomes.filter(({ isClosed }) => isClosed).length;
    // The socket buffers of 5,000 clients leave too little memory for the requests of all.
    expect(closed).toBeLessThanOrEqual(outcome === 'serves' ? 0 : count / 2);
  });

  test('a full member survives 5,000 subscribers that do not read', async () => {
    const shard = await startShard({ tlsEnabled: false });
    await fill(shard, 170 * MIB);
    const open = await shard.connectorTo('primary');
    const subscribers = await openMany(open, 5000);
    await Promise.all(subscribers.map((one) => one.call('SUBSCRIBE', 'news')));
    const messages = repeat(100, () => ['PUBLISH', 'news', { bytes: 10_000 }]);
    const { errors, isClosed } = await run((await open()).socket, messages);
    expect([[...errors], isClosed, shard.restarts()]).toEqual([[], false, [0, 0, 0]]);
    console.log(`5,000 subscribers: ${shard.takePeaksMib().join('/')} MiB`);
  });

  test('a half-full member holds 5,000 idle TLS connections', async () => {
    const shard = await startShard({});
    await fill(shard, 96 * MIB);
    const open = await shard.connectorTo('primary');
    for (let count = 0; count < 5000; count += 100) {
      const replies = await Promise.all(
        Array.from({ length: 100 }, async () => (await open()).call('SET', 'k', 1)),
      );
      expect(new Set(replies)).toEqual(new Set(['+OK']));
    }
    console.log(`5,000 connections: ${shard.takePeaksMib().join('/')} MiB`);
  });

  test('2,000 TLS clients reconnect together through the replica after a failover', async () => {
    const shard = await startShard({});
    const burst = async () => {
      const open = await shard.connectorTo('replica');
      const clients = await Promise.all(Array.from({ length: 2000 }, open));
      return await Promise.all(clients.map((client) => client.call('INCR', 'served')));
    };
    await burst();
    const primary = (await shard.cluster.primaryOf('0001')) ?? '';
    shard.cluster.kill(primary, 'SIGKILL');
    await expect.poll(() => shard.cluster.restartsOf(primary), { timeout: 60_000 }).toBe(1);
    await shard.cluster.ready();
    const startedMs = Date.now();
    expect(new Set(await burst())).toEqual(
      new Set(Array.from({ length: 2000 }, (_, at) => `:${2001 + at}`)),
    );
    console.log(`2,000 clients were served in ${Date.now() - startedMs} ms`);
  });
});
