/** Runs one load in a random form, and checks the rules for limits and client memory in docs/internals/sessions.md. */
import { expect } from 'vitest';
import type { Prng } from '#base/prng.ts';
import type { RawClient } from '../raw-client.ts';
import { chunksOf, type Command, type Outcome, READERS, run, write } from './client.ts';
import { type Load, MIB, repeat } from './loads.ts';
import { infoOf, type Shard } from './shard.ts';

const POLL = { interval: 20, timeout: 30_000 };
/** The clients of one round send or receive about this much at most. */
const MAX_ROUND_BYTES = 700 * MIB;
const MAX_IDLE_CLIENTS = 11_000;
/** Client buffers leave this much memory free, for two of the largest replies. */
const REPLY_RESERVE_BYTES = 2 * 48 * MIB;
const LIMIT_ERROR =
  /^(OOM|EXECABORT) |^ERR .*(exceeds?|limit|too many|not enough memory|rolled back|timeout)/;
const WRAPPER = "return {redis.call('LPOP', 'queue'), redis.call(unpack(ARGV))}";
const SWEEP = `local found = redis.call('SCAN', ARGV[1], 'COUNT', 5000)
  for _, key in ipairs(found[2]) do redis.call('DEL', key) end return found[1]`;

export function planRound(random: Prng, load: Load, scale: number) {
  const pick = <T>(values: readonly T[]): T => values[random.below(values.length)];
  const total = load.limit * scale;
  const most =
    load.isShared === true ? load.maxClients : Math.min(load.maxClients, MAX_ROUND_BYTES / total);
  const clients = Math.ceil(pick([1, Math.sqrt(most), most]));
  return {
    scale,
    clients,
    size: Math.floor(load.isShared === true ? total / clients : total),
    form: pick(load.forms),
    reader: pick(READERS),
    role: pick(['primary', 'replica'] as const),
    hasSnapshot: random.below(4) === 0,
  };
}

type Plan = ReturnType<typeof planRound>;
type Connector = () => Promise<RawClient>;

/** Each client takes a job together with its load. */
function* requestsOf(load: Load, { form, size }: Plan, key: string): Generator<Command> {
  if (form === 'script') {
    for (const command of load.commands(size, key)) yield ['EVAL', WRAPPER, 0, ...command];
    return;
  }
  if (form === 'transaction') yield ['MULTI'];
  yield ['LPOP', 'queue'];
  yield* load.commands(size, key);
  if (form === 'transaction') yield ['EXEC'];
}

/** Loads use database 0, and database 1 has the keys that may be evicted. Returns a summary of the outcomes. */
export async function runRound(shard: Shard, load: Load, plan: Plan): Promise<string> {
  const [direct, open] = [await shard.connectorTo('primary'), await shard.connectorTo(plan.role)];
  const observer = await direct();
  const jobs = Array.from({ length: plan.clients + 2 }, (_, at) => `job:${at}`);
  await run(observer.socket, [
    ['RPUSH', 'queue', ...jobs],
    ['SET', 'mib', { bytes: MIB }],
  ]);
  const freeBytes =
    (await infoOf(observer, 'memory', 'maxmemory')) -
    (await infoOf(observer, 'memory', 'used_memory'));
  const fits =
    plan.size * plan.clients * (load.stores ?? 0) + 2 * MIB <
    Math.min(freeBytes, load.maxStoredBytes ?? Infinity);
  const evicted = await infoOf(observer, 'stats', 'evicted_keys');
  const [worker, quitter, ...clients] = await Array.fromAsync({ length: plan.clients + 2 }, open);
  for (const client of clients) await client.call('HELLO', 3);
  worker.socket.write('BLMOVE late lost LEFT LEFT 0\r\n');
  await expect.poll(() => infoOf(observer, 'clients', 'blocked_clients'), POLL).toBe(1);
  if (load.bystanders !== undefined) for (const client of clients) await client.call('DBSIZE');
  await addBystanders(load, plan, open);
  if (plan.hasSnapshot)
    await shard.cluster.clientOf((await shard.cluster.primaryOf('0001')) ?? '').checkpoint();

  const freeBeforeBytes = shard.freeBytes();
  const running = Promise.all(
    clients.map(({ socket }, at) => run(socket, requestsOf(load, plan, `key${at}`), plan.reader)),
  );
  await write(
    quitter.socket,
    chunksOf([['MULTI'], ['LPOP', 'queue'], ['SET', 'lost', { bytes: 4 * MIB }]]).take(8),
  );
  for (const { socket } of [worker, quitter]) socket.destroy();
  const outcomes = await running;

  expect(shard.restarts(), 'no member is killed').toEqual([0, 0, 0]);
  const errors = [...new Set(outcomes.flatMap((outcome) => [...outcome.errors]))];
  expect(
    errors.filter((error) => !LIMIT_ERROR.test(error)),
    'L1: errors name a limit',
  ).toEqual([]);
  expect(fits && plan.scale < 1 ? errors : [], 'M4: a load that fits succeeds').toEqual([]);
  const closed = outcomes.filter(({ isClosed }) => isClosed).length;
  // Garbage can distort either measurement, so the larger one counts.
  const spareBytes = Math.max(freeBeforeBytes, shard.freeBytes()) - REPLY_RESERVE_BYTES;
  if (!mayDeadlock(plan, spareBytes))
    expect(closed, 'M3: no client with progress is closed').toBe(0);
  await checkData(observer, load, plan, outcomes, jobs);
  const evictedNow = await infoOf(observer, 'stats', 'evicted_keys');
  expect(fits ? evictedNow - evicted : 0, 'L7: only live data evicts').toBe(0);
  await observer.call('RENAME', 'queue', 'late');
  expect(await observer.call('EXISTS', 'lost'), 'L6: closed clients take nothing').toBe(':0');
  shard.closeClients();
  await cleanUp(direct);
  const failed = outcomes.filter((outcome) => outcome.errors.size > 0).length;
  return `${closed} closed, ${failed} refused ${errors.at(0)?.slice(0, 90) ?? ''}`;
}

/**
 * A client that writes more than the member can hold, and reads nothing meanwhile, makes no progress. The member
 * always holds half of a limit, and holds twice the limit if that fits into `spareBytes`.
 */
function mayDeadlock({ reader, form, scale, size, clients }: Plan, spareBytes: number): boolean {
  const isTooLarge = scale > 2 || (scale > 1 && size * clients > spareBytes);
  return reader === 'late' && form === 'pipeline' && isTooLarge;
}

async function addBystanders({ bystanders }: Load, { size }: Plan, open: Connector) {
  const subscribers = bystanders === 'subscribers' ? 20 : 0;
  const idle = bystanders === 'idle' ? Math.min(size, MAX_IDLE_CLIENTS) : 0;
  for (let count = 0; count < subscribers; count++)
    await run((await open()).socket, [
      ['HELLO', 3],
      ['SUBSCRIBE', 'news'],
    ]);
  for (let count = 0; count < idle; count += 50) {
    const replies = await Promise.all(
      Array.from({ length: 50 }, async () => (await open()).call('EXISTS', 'absent')),
    );
    if (replies.every((reply) => reply === ':0')) continue;
    expect(replies.filter((reply) => !/^(:0|-ERR max number of clients)/.test(reply))).toEqual([]);
    expect(count).toBeGreaterThan(2500);
    return;
  }
}

async function checkData(
  observer: RawClient,
  load: Load,
  plan: Plan,
  outcomes: Outcome[],
  jobs: string[],
) {
  const rest = await run(observer.socket, [['LRANGE', 'queue', 0, -1]]);
  expect([rest.isClosed, ...rest.errors], 'M3: an idle client is served').toEqual([false]);
  const found = [...outcomes, rest].flatMap((outcome) => outcome.jobs);
  const unread = outcomes.filter((outcome) => outcome.isClosed && outcome.jobs.length === 0).length;
  expect(new Set(found).size, 'no job is delivered twice').toBe(found.length);
  expect(jobs.length - found.length, 'L1: every job is accounted for').toBeLessThanOrEqual(unread);
  for (const [at, { errors, jobs: taken, isClosed }] of outcomes.entries()) {
    const count = errors.size === 0 ? 1 : 0;
    if (plan.form !== 'pipeline') expect(taken, 'L1: whole or nothing').toHaveLength(count);
    if (load.createsKey !== true || isClosed) continue;
    expect(await observer.call('EXISTS', `key${at}`), 'L1: whole or nothing').toBe(`:${count}`);
  }
}

async function cleanUp(direct: Connector) {
  await expect.poll(async () => (await direct()).call('PING'), POLL).toBe('+PONG');
  const client = await direct();
  let cursor = '0';
  do {
    const reply = await client.call('EVAL', SWEEP, 0, cursor);
    expect(reply, 'L5: a script can remove data').toMatch(/^\$/);
    [, cursor] = reply.split('\r\n');
  } while (cursor !== '0');
  const last = await run(client.socket, [
    ['FUNCTION', 'FLUSH'],
    ['SCRIPT', 'FLUSH'],
    ['SET', 'mib', { bytes: MIB }],
  ]);
  expect(last, 'L8: the overload has ended').toEqual({
    errors: new Set(),
    jobs: [],
    isClosed: false,
  });
}

/** Adds the keys that are missing for this much data. */
export async function fill(shard: Shard, bytes: number): Promise<void> {
  const client = await (await shard.connectorTo('primary'))();
  await client.call('SELECT', 1);
  const add =
    "for i = 1, 100 do redis.call('SET', ARGV[1] .. ':' .. i, ARGV[2], 'EX', 1e5, 'NX') end";
  const { errors } = await run(
    client.socket,
    repeat(bytes / 819_200, (at) => ['EVAL', add, 0, at, { bytes: 8000 }]),
  );
  expect([...errors]).toEqual([]);
}
