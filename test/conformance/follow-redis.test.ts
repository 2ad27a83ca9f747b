/** Follows real Redis and Valkey servers with a real replicator and real members. */
import { rm } from 'node:fs/promises';
import { assert, expect, test } from 'vitest';
import { admittedCommands } from '#engine/commands/table.ts';
import { Receiver } from '#replicator/redis/receiver.ts';
import { Spool } from '#replicator/spool/spool.ts';
import { follow, type Follower, run, startTestSource } from './following.ts';
import { hasServer } from './oracles.ts';
import { RedisConnection } from './redis-server.ts';
import { type SourceNode, untilReply } from './redis-sources.ts';
import { NEWER_WRITES, WRITES } from './write-commands.ts';

const SERVERS = (['redis-server', 'redis-8.8', 'valkey-9.1'] as const).filter(hasServer);
const MIB = 2 ** 20;

/** An overloaded machine can pause the writer, and the source is then rightly considered idle. */
async function expectNoCutoverWhileWriting(target: Follower, node: SourceNode): Promise<void> {
  const results: unknown[] = [];
  let [lastMs, longestPauseMs] = [Date.now(), 0];
  await run(node, 'INCR busy');
  void target.cutover().then((check) => results.push(check?.result));
  while (results.length === 0) {
    await run(node, 'INCR busy');
    longestPauseMs = Math.max(longestPauseMs, Date.now() - lastMs);
    lastMs = Date.now();
  }
  expect(results[0] === 'waiting' || longestPauseMs > 1000).toBe(true);
}

test('the sweep includes every write command', () => {
  const swept = new Set(
    [...WRITES, ...NEWER_WRITES, ['RESTORE']].map(([name]) => name.toLowerCase()),
  );
  const writes = admittedCommands(false, '7.3').filter(
    ({ flags, name }) => flags.includes('write') && !name.includes('.'),
  );
  expect(writes.map(({ name }) => name).filter((name) => !swept.has(name))).toEqual([]);
});

test.each(SERVERS)(
  '%s: all write commands replicate, and only clients delay the cutover',
  async (server) => {
    const source = await startTestSource({
      server,
      hasTls: server === 'redis-server',
      password: 'secret',
    });
    const [primary] = source.primaries;
    await primary.client.pipeline(NEWER_WRITES);
    const target = await follow(source);
    await target.expectEqual(primary);
    expect(
      (await primary.client.pipeline(WRITES)).filter((reply) => reply.startsWith('-')),
    ).toEqual([]);
    await primary.client.pipeline(NEWER_WRITES);
    const payload = (await primary.client.call('DUMP', 'h')).replace(/^.*\r\n/, '').slice(0, -2);
    expect(await primary.client.call('RESTORE', 'restored', '9000000', payload)).toBe('+OK\r\n');
    // The source drops the second entry as a duplicate, but replicates both commands.
    await run(primary, 'XADD once IDMP p 1 * f v', 'XADD once IDMP p 1 * f v');
    await target.expectEqual(primary);

    const expiring = Array.from({ length: 1000 }, (_, i) => [
      `SET e${i} 1 PX ${100 * i + 1}`,
      `HSETEX eh${i} PX ${100 * i + 1} FIELDS 1 f 1`,
    ]);
    await run(primary, ...expiring.flat());
    await target.untilReady();
  },
);

test('a lost spool is read again from the backlog, and a source that restarts empty stops the following', async () => {
  const source = await startTestSource({ options: { 'repl-diskless-sync': 'no' } });
  const [primary] = source.primaries;
  await run(primary, 'SET a 1');
  const target = await follow(source, { spoolBytes: 2 * MIB });
  await run(
    primary,
    'SELECT 2',
    ...Array.from({ length: 50 }, () => `APPEND long ${'x'.repeat(100_000)}`),
  );
  await target.untilReady();
  await target.restart(async () => {
    await rm(source.config.spool.dir, { recursive: true });
    await run(primary, 'INCR n');
  });
  await target.expectEqual(primary);
  expect(await primary.client.call('WAIT', '1', '0')).toBe(':1\r\n');

  await primary.stop();
  await startTestSource({ options: { port: primary.port } });
  expect(await target.untilStopped()).toMatchObject({
    code: 'CannotResume',
    isInconsistent: false,
  });
  expect(await target.get('a')).toBe('1');
});

test.skipIf(!hasServer('redis-8.8'))(
  'an unknown command stops the following before its transaction',
  async () => {
    const source = await startTestSource({ server: 'redis-8.8' });
    const target = await follow(source);
    await run(
      source.primaries[0],
      'INCR a',
      'MULTI',
      'INCR a',
      'VADD v VALUES 1 1 e',
      'EXEC',
      'INCR a',
    );
    expect(await target.untilStopped()).toMatchObject({
      code: 'UnsupportedCommand',
      message: expect.stringContaining('VADD'),
    });
    expect(await target.get('a')).toBe('1');
  },
);

test.skipIf(!hasServer('redis-8.8'))(
  'a stream with the state of idempotent producers is copied, and gets no duplicate',
  async () => {
    const source = await startTestSource({ server: 'redis-8.8' });
    const [primary] = source.primaries;
    await run(primary, 'XADD once IDMP p 1 * f v', 'XADD once IDMPAUTO q * f w');
    const target = await follow(source);
    await run(
      primary,
      'XADD once IDMP p 1 * f v',
      'XADD once IDMPAUTO q * f w',
      'XADD once IDMP p 2 * f x',
    );
    await target.expectEqual(primary);
    expect(await target.call('XLEN', 'once')).toEqual([':3\r\n']);
  },
);

test('a Sentinel failover discards the spooled writes that the new primary lacks', async () => {
  const source = await startTestSource({
    mode: 'sentinel',
    hasReplicas: true,
    hasTls: true,
    password: 'secret',
  });
  const {
    primaries: [primary],
    replicas: [replica],
    sentinel,
  } = source;
  const target = await follow(source);
  await target.untilReady();
  await expectNoCutoverWhileWriting(target, primary);
  await run(primary, 'INCR a', 'WAIT 2 0');
  await run(replica, 'CONFIG SET masterauth wrong', 'CLIENT KILL TYPE master');
  await run(primary, 'INCRBY a 100', 'WAIT 1 0');
  await primary.stop();
  assert(sentinel !== null);
  await untilReply(sentinel, 'SENTINEL FAILOVER shop', /^\+OK/);
  // Sentinel disconnects all clients when it promotes the replica.
  await replica.client.ended;
  await run(
    { ...replica, client: await RedisConnection.open(replica.port) },
    'AUTH secret',
    'INCR a',
  );
  await target.expectEqual(replica);
  expect(await target.get('a')).toBe('2');
});

test('a cluster is followed through a flush and the loss of the configured node, until it reshards', async () => {
  const source = await startTestSource({ mode: 'cluster', hasReplicas: true, hasTls: true });
  const {
    primaries: [first, second, third],
    replicas: [replica],
  } = source;
  const increments = Array.from({ length: 100 }, (_, i) => `INCR k${i}`);
  for (const node of source.primaries) await run(node, 'INCR a', ...increments);
  const target = await follow(source, { shards: 2 });
  await run(second, 'FLUSHALL');
  for (const node of source.primaries) await run(node, ...increments, 'WAIT 2 0');
  await untilReply(first, 'CLUSTER SLOTS', new RegExp(`:${replica.port}\r`));
  await target.restart(async () => {
    await first.stop();
    await run(replica, 'CLUSTER FAILOVER TAKEOVER', ...increments);
  });
  await target.expectEqual(replica);

  const [, id] = (await second.client.call('CLUSTER', 'MYID')).split('\r\n');
  for (const node of [second, third]) await run(node, `CLUSTER SETSLOT 16383 NODE ${id}`);
  await run(second, 'CLUSTER BUMPEPOCH');
  expect(await target.untilStopped()).toMatchObject({
    code: 'SourceResharded',
    isInconsistent: true,
  });
  expect(await target.get('a')).toBe('1');
});

test('a failover that loses applied writes stops the following', async ({ signal }) => {
  const { config, primaries, replicas } = await startTestSource({ hasReplicas: true });
  const receiver = await Receiver.open(await Spool.open(config.spool, 'shop'), 'redis');
  const receive = ({ port }: SourceNode): Promise<unknown> =>
    receiver.receive(config, `127.0.0.1:${port}`, signal).catch((error: unknown) => error);
  const receiving = receive(primaries[0]);
  await run(primaries[0], 'INCR a', 'WAIT 2 0');
  await run(replicas[0], 'REPLICAOF NO ONE', 'INCRBY a 100');
  await run(primaries[0], 'INCR a', 'WAIT 1 0');
  receiver.expose(receiver.commands.end);
  await primaries[0].stop();
  await receiving;
  expect(await receive(replicas[0])).toMatchObject({ reason: { code: 'SourceDiverged' } });
});
