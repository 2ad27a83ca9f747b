/** Tests the end of a live migration against real servers: slow and paused writers, the fence, and WAIT. */
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { infoField } from '#clients/redis/info.ts';
import { CUTOVER_TIMEOUT_MS } from '#protocol/replicator/status.ts';
import { Fence } from '#replicator/redis/cutover/fence.ts';
import { Relay } from './copy-faults/relay.ts';
import { follow, run, startTestSource, untilMatch } from './following.ts';
import { hasServer } from './oracles.ts';
import { RedisConnection } from './redis-server.ts';
import { type SourceNode, untilReply } from './redis-sources.ts';

const SERVERS = (['redis-server', 'redis-8.8', 'valkey-9.1'] as const).filter(hasServer);
const SETTINGS = 'CONFIG GET min-replicas-to-write';

function addressOf({ port }: { port: number }): string {
  return `127.0.0.1:${port}`;
}

async function minReplicasOf(node: SourceNode): Promise<string> {
  return (await run(node, SETTINGS))[0].split('\r\n')[4];
}

/** Returns a port that forwards to the node, and waits for `onRequests` before each chunk of requests. */
async function relayTo(node: { port: number }, onRequests: Relay['onRequests']): Promise<number> {
  const relay = new Relay(() => node.port);
  relay.onRequests = onRequests;
  onTestFinished(() => relay.close());
  return Number(new URL(await relay.listen()).port);
}

test.each(SERVERS)(
  '%s: a write that a pause holds delays the cutover, and fails behind the fence',
  async (server) => {
    const source = await startTestSource({ server });
    const [primary] = source.primaries;
    const target = await follow(source);
    const writer = await RedisConnection.open(primary.port);
    onTestFinished(() => writer.close());
    await run(primary, 'SET order open', 'CLIENT PAUSE 100000 WRITE');
    const held = writer.call('SET', 'order', 'paid');
    await untilMatch(() => target.cutover(), { result: 'waiting', code: 'SourcePaused' });
    await untilMatch(() => target.fence(), { result: 'ready' });
    await run(primary, 'CLIENT UNPAUSE');
    expect(await held).toMatch(/^-NOREPLICAS/);
    expect(await writer.call('EVAL', "return redis.call('DEL', 'order')", '0')).toMatch(
      /NOREPLICAS/,
    );
    expect(await target.get('order')).toBe('open');
  },
);

test('a client that writes less often than the shortest idle time delays the cutover', async () => {
  const source = await startTestSource({});
  const [primary] = source.primaries;
  const target = await follow(source);
  await target.untilReady();
  await run(primary, 'INCR n');
  await target.untilReady();
  await run(primary, 'INCR n');
  const check = await target.cutover();
  expect(check).toMatchObject({ result: 'waiting', code: 'SourceWriting' });
  expect(Number(/idle for (\d+) s/.exec(JSON.stringify(check))?.[1])).toBeGreaterThanOrEqual(6);
});

test('by default, a busy source stays writable, and a rare writer fails once the source was idle', async () => {
  const source = await startTestSource({});
  const [primary] = source.primaries;
  const target = await follow(source);
  await target.untilReady();
  await run(primary, 'SET report 1', 'INCR n');
  expect(await target.fenceIfIdle()).toMatchObject({ result: 'waiting', code: 'SourceWriting' });
  expect(await run(primary, 'INCR n')).toEqual([':2\r\n']);
  await untilMatch(() => target.fenceIfIdle(), { result: 'ready', isFenced: true });
  expect((await run(primary, 'SET report 2'))[0]).toMatch(/^-NOREPLICAS/);
  expect([await target.get('report'), await target.get('n')]).toEqual(['1', '2']);
});

test('a check that ends after its time limit sets no fence', async () => {
  const source = await startTestSource({});
  const now = performance.now.bind(performance);
  let [isSlow, addedMs] = [false, 0];
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + addedMs);
  onTestFinished(() => clock.mockRestore());
  // Only the cutover check tests for a pause.
  const port = await relayTo(source.config, (text) => {
    if (isSlow && text.includes('PFCOUNT')) addedMs = CUTOVER_TIMEOUT_MS;
    return null;
  });
  const target = await follow({ ...source, config: { ...source.config, port } });
  await target.untilReady();
  isSlow = true;
  await vi.waitUntil(() => target.fenceIfIdle().then(() => addedMs > 0), { timeout: 40_000 });
  expect(await minReplicasOf(source.primaries[0])).toBe('0');
  await untilMatch(() => target.fenceIfIdle(), { result: 'ready', isFenced: true });
});

test('the fence covers replicas, needs the token, and is removed by a restarted replicator', async () => {
  const source = await startTestSource({ hasReplicas: true });
  const [[primary], [replica]] = [source.primaries, source.replicas];
  await run(primary, 'CONFIG SET min-replicas-to-write 1 min-replicas-max-lag 0');
  const target = await follow(source);
  expect(await target.fence('00')).toMatchObject({ result: 'refused', code: 'Unauthorized' });
  expect(await run(primary, 'INCR n')).toEqual([':1\r\n']);

  await untilMatch(() => target.fence(), { result: 'ready' });
  expect(await target.get('n')).toBe('1');
  expect((await run(primary, 'INCR n'))[0]).toMatch(/^-NOREPLICAS/);
  expect((await run(replica, SETTINGS))[0]).toContain('1000000');
  await target.restart(() => Promise.resolve());
  await untilMatch(() => target.status(), {
    fence:
      `run "CONFIG SET min-replicas-to-write 0" on 127.0.0.1:${replica.port}; ` +
      `run "CONFIG SET min-replicas-to-write 1 min-replicas-max-lag 0" on 127.0.0.1:${primary.port}`,
  });

  await target.unfence();
  await expect.poll(() => target.status()?.fence).toBeUndefined();
  expect(await run(primary, 'INCR n', SETTINGS)).toEqual([
    ':2\r\n',
    expect.stringMatching(/\n1\r\n$/),
  ]);
  expect((await run(replica, SETTINGS))[0]).toMatch(/\n0\r\n$/);
});

test('if one primary forbids the fence, the cutover is refused and the others stay writable', async () => {
  const source = await startTestSource({ mode: 'cluster' });
  await run(source.primaries[2], 'ACL SETUSER default -config|set');
  const target = await follow(source, { shards: 2 });
  await untilMatch(() => target.fence(), { result: 'refused', code: 'FenceForbidden' });
  await untilMatch(() => target.fenceIfIdle(), { result: 'refused', code: 'FenceForbidden' });
  expect(await run(source.primaries[0], 'INCR b')).toEqual([':1\r\n']);
  expect(target.status()?.fence).toBeUndefined();
});

test('a source with a round-trip time of 200 ms passes the cutover check', async () => {
  const source = await startTestSource({ password: 'secret' });
  const [primary] = source.primaries;
  const port = await relayTo(primary, () => sleep(200));
  const target = await follow({ ...source, config: { ...source.config, port } });
  await run(primary, 'INCR n');
  await untilMatch(() => target.fenceIfIdle(), { result: 'ready', isFenced: true });
  expect(await target.get('n')).toBe('1');
});

test('the fence is set on all primaries at once, and a later process removes it from each', async () => {
  const { config, primaries } = await startTestSource({ mode: 'cluster' });
  const allAsked = Promise.withResolvers<void>();
  let asked = 0;
  const untilAllAsked = (text: string): Promise<void> | null => {
    if (!text.includes('1000000')) return null;
    if (++asked === primaries.length) allAsked.resolve();
    return allAsked.promise;
  };
  const ports = await Promise.all(primaries.map((node) => relayTo(node, untilAllAsked)));
  const settings = (): Promise<string[]> => Promise.all(primaries.map(minReplicasOf));
  await new Fence(config, 'shop').set(
    ports.map((port) => addressOf({ port })),
    addressOf(config),
  );
  expect(await settings()).toEqual(['1000000', '1000000', '1000000']);
  await new Fence(config, 'shop').remove();
  expect(await settings()).toEqual(['0', '0', '0']);
});

test('a node that is fenced under two addresses gets its previous setting back', async () => {
  const { config, primaries } = await startTestSource({});
  const address = addressOf(config);
  const fence = new Fence(config, 'shop');
  await fence.set([address], address);
  await fence.set([addressOf({ port: await relayTo(config, () => null) })], address);
  expect(fence.undo).toBe(`run "CONFIG SET min-replicas-to-write 0" on ${address}`);
  await fence.remove();
  expect([await minReplicasOf(primaries[0]), fence.undo]).toEqual(['0', '']);
});

test('a fence that reaches its node after the removal is reported and removed', async () => {
  const { config, primaries } = await startTestSource({});
  const relay = new Relay(() => config.port);
  onTestFinished(() => relay.close());
  relay.onRequests = (text) => {
    if (text.includes('1000000')) relay.dropConnections();
    return null;
  };
  const { host } = new URL(await relay.listen());
  const first = new Fence(config, 'shop');
  const setting = first.set([host], host);
  expect(first.undo).not.toBe('');
  await expect(setting).rejects.toThrow(host);

  const fence = new Fence(config, 'shop');
  await fence.remove();
  expect([fence.isSet, fence.undo]).toEqual([false, expect.stringContaining(host)]);
  await run(primaries[0], 'CONFIG SET min-replicas-to-write 1000000');
  await fence.remove();
  expect(await minReplicasOf(primaries[0])).toBe('0');
  vi.setSystemTime(Date.now() + 120_000);
  onTestFinished(() => void vi.useRealTimers());
  await fence.remove();
  expect(fence.undo).toBe('');
});

test.each(['cluster', 'sentinel'] as const)(
  '%s: if a replica is down, the fence is refused',
  async (mode) => {
    const source = await startTestSource({ mode, hasReplicas: true, password: 'secret' });
    const [down] = source.replicas;
    if (source.sentinel) await untilReply(source.sentinel, 'SENTINEL REPLICAS shop', /slave/);
    const target = await follow(source, { shards: mode === 'cluster' ? 2 : 1 });
    await down.stop();
    for (const cutover of [() => target.fence(), () => target.fenceIfIdle()]) {
      await untilMatch(cutover, {
        result: 'refused',
        code: 'FenceIncomplete',
        message: expect.stringContaining(addressOf(down)),
      });
      expect(await minReplicasOf(source.primaries[0])).toBe('0');
      await target.unfence();
    }
  },
);

test('the fence is incomplete if Sentinel does not list the replicas', async () => {
  const { config, primaries, sentinel } = await startTestSource({ mode: 'sentinel' });
  await sentinel?.client.call('ACL', 'SETUSER', 'default', '-sentinel|replicas');
  const fence = new Fence(config, 'shop');
  await expect(fence.set(primaries.map(addressOf), addressOf(config))).rejects.toMatchObject({
    code: 'FenceIncomplete',
    message: expect.stringContaining('sentinel|replicas'),
  });
  expect(await minReplicasOf(primaries[0])).toBe('0');
});

test('the fence is refused while a source behind Sentinel has two primaries', async () => {
  const source = await startTestSource({ mode: 'sentinel', hasReplicas: true });
  const { config, primaries, replicas, sentinel } = source;
  if (sentinel) await untilReply(sentinel, 'SENTINEL REPLICAS shop', /slave/);
  // Sentinel would otherwise turn the node into a replica again.
  await run(replicas[0], 'REPLICAOF NO ONE', 'ACL SETUSER default -slaveof -replicaof');
  const setting = new Fence(config, 'shop').set(primaries.map(addressOf), addressOf(config));
  await expect(setting).rejects.toMatchObject({ code: 'SourceFailingOver' });
  expect(await minReplicasOf(primaries[0])).toBe('0');
});

test.each(SERVERS)(
  '%s: the removal rewrites only a configuration file with the fence',
  async (server) => {
    const { config, primaries } = await startTestSource({ server, hasConfigFile: true });
    const [primary] = primaries;
    const path = infoField(await primary.client.call('INFO', 'server'), 'config_file') ?? '';
    const fence = new Fence(config, 'shop');
    const fileAfter = async (...whileFenced: string[]): Promise<string> => {
      await fence.set([addressOf(config)], addressOf(config));
      await run(primary, ...whileFenced);
      await fence.remove();
      return await readFile(path, 'utf8');
    };
    expect(await fileAfter('PING')).toBe('');
    expect(await fileAfter('CONFIG REWRITE')).not.toContain('to-write 1000000');
    expect(fence.undo).toBe('');

    expect(await fileAfter('CONFIG REWRITE', 'ACL SETUSER default -config|rewrite')).toContain(
      'to-write 1000000',
    );
    await fence.remove();
    expect([await minReplicasOf(primary), fence.undo]).toEqual([
      '0',
      expect.stringContaining('CONFIG REWRITE'),
    ]);
    await run(
      primary,
      'ACL SETUSER default +@all',
      'CONFIG REWRITE',
      'ACL SETUSER default -config|rewrite',
    );
    await fence.remove();
    expect(fence.undo).toBe('');
  },
);

test('the fence of an earlier promotion stays, and the printed command removes it', async () => {
  const { config, primaries } = await startTestSource({
    options: { 'min-replicas-to-write': 1_000_000 },
  });
  const fence = new Fence(config, 'shop');
  await fence.set([addressOf(config)], addressOf(config));
  expect(fence.undo).toContain('"CONFIG SET min-replicas-to-write 0"');
  await fence.remove();
  expect(await minReplicasOf(primaries[0])).toBe('1000000');
});

test('each WAIT gets its own acknowledgement', async () => {
  const source = await startTestSource({});
  const [primary] = source.primaries;
  await follow(source);
  await untilReply(primary, 'INFO replication', /state=online/);
  await run(primary, 'INCR n', 'WAIT 1 0');
  await run(primary, 'CONFIG RESETSTAT');
  const startedMs = performance.now();
  for (let i = 0; i < 40; i++) expect((await run(primary, 'INCR n', 'WAIT 1 0'))[1]).toBe(':1\r\n');
  const stats = await primary.client.call('INFO', 'commandstats');
  // The replicator also acknowledges every 250 ms.
  const periodic = Math.ceil((performance.now() - startedMs) / 250) + 1;
  expect(Number(/replconf:calls=(\d+)/.exec(stats)?.[1])).toBeGreaterThan(periodic);
});
