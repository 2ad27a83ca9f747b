/**
 * A default shard under real memory limits: 512 MiB for each data member and 128 MiB for the log member, with the
 * keyspace almost full. Each case runs with an input that would exceed the limit, and with ten times that input. The
 * kernel kills a member that exceeds its limit, so the tests check that none restarts.
 *
 * It prints the peak memory of each case. MEMORY_IO_THREADS=n sets `io-threads`.
 * MEMORY_FULL=1 tracks 280,000 and 2,800,000 names, which takes several minutes.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { APP } from './cluster.ts';
import { tryCgroups } from './memory-cgroups.ts';
import { encode, encodeAll, RawClient, type Word } from './raw-client.ts';

const MIB = 1024 * 1024;
const IS_FULL_RUN = process.env['MEMORY_FULL'] !== undefined;
const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: small}
spec:
  numReplicasPerShard: 1
  clusterMode: false
  aclName: users
  transactionLog: {resources: {limits: {memory: 128Mi}}}
---
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata: {name: users}
spec: {userNames: [app]}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: app}
spec:
  accessString: "on ~* &* +@all"
  authenticationMode: {type: password, passwords: [{name: secret, key: password}]}
---
apiVersion: v1
kind: Secret
metadata: {name: secret}
stringData: {password: ${APP.password}}
`;

const cgroups = tryCgroups();
const clients: RawClient[] = [];
const measurements: string[] = [];
let directory = '';
let cluster: LocalCluster;
let tls: SecureContext | null = null;

function newCluster(): LocalCluster {
  const [definition] = defineClusters(parseManifests('test', MANIFEST));
  // on a busy machine the default timeouts would cause elections, which close connections
  const nodeOptions = {
    electionTimeoutMs: 1500,
    diskStallMs: 30_000,
    maxStallMs: 30_000,
    peerSilenceMs: 40_000,
    ioThreads: Number(process.env['MEMORY_IO_THREADS'] ?? 0),
  };
  return new LocalCluster({ definition, directory, basePort: 0, nodeOptions });
}

async function portsOf(role: 'primary' | 'replica'): Promise<{ client: number; sentinel: number }> {
  // A status request can time out while the member closes the connections of the previous test.
  const primary = await vi.waitUntil(() => cluster.primaryOf('0001'), 10_000);
  const found = cluster
    .members()
    .find(({ kind, name }) => kind === 'data' && (name === primary) === (role === 'primary'));
  if (found === undefined) throw new Error(`there is no ${role}`);
  return found.ports;
}

async function open(port: number): Promise<RawClient> {
  const client = await RawClient.open(port, tls);
  clients.push(client);
  return client;
}

function closeClients(): void {
  for (const { socket } of clients.splice(0)) socket.destroy();
}

async function logIn(port?: number): Promise<RawClient> {
  const client = await open(port ?? (await portsOf('primary')).client);
  expect(await client.call('AUTH', APP.username, APP.password)).toBe('+OK');
  return client;
}

/** Opens the connections first, then sends the request on each and reads nothing. */
async function sendWithoutReading(
  count: number,
  connect: () => Promise<RawClient>,
  request: Buffer,
): Promise<void> {
  const silent: RawClient[] = [];
  for (let i = 0; i < count; i++) silent.push(await connect());
  const parts = times(Math.ceil(request.length / MIB), (at) =>
    request.subarray(at * MIB, (at + 1) * MIB),
  );
  for (const client of silent) void client.send(parts);
}

/** Returns when the member has stopped reading, because it has read everything or applies backpressure. */
async function untilInputStops(poll?: { timeout: number }): Promise<void> {
  const client = await logIn();
  let before = 0;
  const growth = async (): Promise<number> => {
    const read = Number(
      /total_net_input_bytes:(\d+)/.exec(await client.call('INFO', 'stats'))?.[1],
    );
    const grown = read - before;
    before = read;
    return grown;
  };
  await expect.poll(growth, { interval: 150, ...poll }).toBeLessThan(1000);
}

function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** `count` requests, in chunks of a thousand that are encoded as they are sent. */
function* pipeline(count: number, make: (index: number) => Word[]): Generator<Buffer> {
  for (let from = 0; from < count; from += 1000) {
    yield Buffer.concat(times(Math.min(1000, count - from), (at) => encodeAll(make(from + at))));
  }
}

function* transaction(requests: Iterable<Buffer>): Generator<Buffer> {
  yield encode('MULTI');
  yield* requests;
  yield encode('EXEC');
}

async function startFullShard(): Promise<void> {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-memory-'));
  for (const name of ['001', '002']) cgroups?.add(`small-0001-${name}`, 512 * MIB);
  cgroups?.add('small-0001-l01', 128 * MIB);
  vi.stubEnv('NODE_OPTIONS', `${process.env['NODE_OPTIONS'] ?? ''} ${cgroups?.nodeOptions}`);
  cluster = newCluster();
  await cluster.start();
  tls = cluster.ca === null ? null : createSecureContext({ ca: cluster.ca });
  const client = await logIn();
  await client.call('SET', 'large', Buffer.alloc(32 * MIB, 'l'));
  await client.call('SADD', 'set', 'm'.repeat(200));
  const value = 'v'.repeat(8000);
  await client.exchange(pipeline(18_000, (i) => ['RPUSH', 'list', `${i}${value}`]));
  expect(await client.call('INFO', 'memory')).toMatch(/used_memory_human:17\d\.\d+M/);
}

/** Checks that no member was killed and that the shard takes writes, and records the peaks. */
async function expectSurvival(caseName: string, tookMs: number): Promise<void> {
  const members = cluster.members();
  expect(members.map(({ name }) => cluster.restartsOf(name))).toEqual([0, 0, 0]);
  // the misbehaving connections are still open
  const client = await logIn();
  expect(await client.call('SET', 'probe', tookMs)).toBe('+OK');
  const peaks = members.map(({ name }) => Math.round((cgroups?.takePeakBytes(name) ?? 0) / MIB));
  measurements.push(`${peaks.join(' / ')} MiB, ${tookMs} ms: ${caseName}`);
}

describe.skipIf(cgroups === null)('under a memory limit', () => {
  let startedMs = 0;

  beforeAll(startFullShard, 120_000);

  beforeEach(() => {
    startedMs = performance.now();
  });

  afterEach(({ task }) =>
    expectSurvival(task.name, Math.round(performance.now() - startedMs)).finally(closeClients),
  );

  afterAll(async () => {
    console.log(`peak resident memory of each member, and duration:\n${measurements.join('\n')}`);
    try {
      await cluster.stop();
    } finally {
      vi.unstubAllEnvs();
      cgroups?.remove();
      rmSync(directory, { recursive: true, force: true });
    }
  });

  test('a value of 32 MiB can be replaced and read', async () => {
    const client = await logIn();
    for (const fill of 'abc') {
      expect(await client.call('SET', 'large', Buffer.alloc(32 * MIB, fill))).toBe('+OK');
      const { head, bytes } = await client.exchange([encode('GET', 'large')]);
      expect(head).toContain(`$${32 * MIB}\r\n${fill}`);
      expect(bytes).toBeGreaterThan(32 * MIB);
    }
  });

  test('a range of 200,000 members under a long key name can be removed from a full keyspace', async () => {
    const client = await logIn();
    const key = 'k'.repeat(300);
    const members = (batch: number): Word[] =>
      times(1000, (at) => [batch, batch * 1000 + at]).flat();
    await client.exchange(pipeline(201, (batch) => ['ZADD', key, ...members(batch)]));
    expect(await client.call('ZREMRANGEBYSCORE', key, 0, 199)).toBe(':200000');
    expect(await client.call('ZCARD', key)).toBe(':1000');
    await client.call('DEL', key);
  });

  test.each(['Gap', 'Refuse'])(
    'a stalled consumer of a change capture causes %s',
    async (whenFull) => {
      const declare = async (captures: string): Promise<void> => {
        const manifest = MANIFEST.replace(
          '  aclName',
          `  changeCaptures: [${captures}]\n  aclName`,
        );
        await cluster.follow(defineClusters(parseManifests('test', manifest))[0]);
        await cluster.refresh();
        await cluster.ready();
      };
      const client = await logIn();
      await client.call('DEL', 'large');
      await declare(`{name: all, groups: [stalled], whenFull: ${whenFull}}`);
      // The events of these writes are twice the memory limit.
      await client.exchange(
        pipeline(128_000, (i) => ['SET', `captured:${i % 100}`, 'v'.repeat(8000)]),
      );
      const state = whenFull === 'Gap' ? 'gap' : 'full';
      expect(await client.call('CAPTURE', 'STATUS')).toContain(`"state":"${state}"`);
      await declare('');
      const keys = times(100, (i) => `captured:${i}`);
      expect(await client.call('DEL', '__changes__:all:0', ...keys)).toBe(':101');
      const reply = await client.call('SET', 'large', Buffer.alloc(32 * MIB, 'l'));
      const info = await client.call('INFO', 'memory', 'persistence');
      expect(reply, `after SET: ${info}`).toBe('+OK');
    },
    120_000,
  );

  describe.each([1, 10])('input times %i', (scale) => {
    test(`x${scale} SETBIT and SETRANGE at a huge offset are refused`, async () => {
      const client = await logIn();
      for (let i = 0; i < scale; i++) {
        expect(await client.call('SETBIT', `k${i}`, 4294967295, 1)).toMatch(/^-ERR string exceeds/);
        expect(await client.call('SETRANGE', `k${i}`, 500 * MIB, 1)).toMatch(
          /^-ERR string exceeds/,
        );
        expect(await client.call('EXISTS', `k${i}`)).toBe(':0');
      }
    });

    test(`x${scale} a transaction of 600,000 SETs is refused`, async () => {
      const sets = pipeline(600_000 * scale, (i) => ['SET', `queued:${i}`, 'value']);
      const { tail, closed } = await (await logIn()).exchange(transaction(sets));
      expect(tail).toMatch(/-EXECABORT /);
      expect(closed).toBe(false);
      expect(await (await logIn()).call('EXISTS', 'queued:0')).toBe(':0');
    });

    test(`x${scale} 50 clients that never log in or read do not disturb others`, async () => {
      const { client } = await portsOf('primary');
      const greetings = Buffer.from('HELLO\r\n'.repeat(100_000));
      await sendWithoutReading(50 * scale, () => open(client), greetings);
      await untilInputStops();
    });

    test(`x${scale} 50 Sentinel clients that never read do not disturb others`, async () => {
      const { sentinel } = await portsOf('primary');
      const questions = Buffer.from('SENTINEL MASTERS\r\n'.repeat(100_000));
      await sendWithoutReading(50 * scale, () => open(sentinel), questions);
      await untilInputStops();
      expect(await (await open(sentinel)).ping()).toMatch(/^\+PONG/);
    });

    test(`x${scale} LCS of two 11.5 kB strings is computed, or refused`, async () => {
      const client = await logIn();
      await client.call('MSET', 'a', 'ab'.repeat(5750 * scale), 'b', 'ac'.repeat(5750 * scale));
      expect(await client.call('LCS', 'a', 'b', 'LEN')).toMatch(
        scale === 1 ? /^:5750$/ : /^-ERR Insufficient memory/,
      );
    });

    test(`x${scale} SRANDMEMBER -4000000 is refused`, async () => {
      const reply = await (await logIn()).call('SRANDMEMBER', 'set', -4_000_000 * scale);
      expect(reply).toMatch(scale === 1 ? /^-ERR reply exceeds/ : /^-ERR value is out of range/);
    });

    test(`x${scale} a script that writes in an endless loop is rolled back`, async () => {
      const client = await logIn();
      const keyCount = await client.call('DBSIZE');
      const loop = "for i = 1, math.huge do redis.call('SET', 'endless:' .. i, ARGV[1]) end";
      for (const script of [loop, `#!lua flags=allow-oom\n${loop}`]) {
        expect(await client.call('EVAL', script, 0, 'v'.repeat(100 * scale))).toMatch(
          /^-OOM Script ended and rolled back/,
        );
        expect(await client.call('DBSIZE')).toBe(keyCount);
      }
    });

    test(`x${scale} tracking many names of 1 kB invalidates the oldest`, async () => {
      const client = await logIn();
      await client.exchange([encode('HELLO', 3), encode('CLIENT', 'TRACKING', 'ON')]);
      const padding = 'k'.repeat(1000);
      const count = (IS_FULL_RUN ? 280_000 : 20_000) * (IS_FULL_RUN || scale === 1 ? scale : 2);
      const { closed } = await client.exchange(pipeline(count, (i) => ['GET', `${i}${padding}`]));
      expect(closed).toBe(false);
      const stats = await (await logIn()).call('INFO', 'stats');
      expect(stats).toMatch(/tracking_total_keys:15\d{3}\r/);
    }, 600_000);

    test(`x${scale} 20 clients that never read a large reply are closed`, async () => {
      const { client: port } = await portsOf('primary');
      await sendWithoutReading(20 * scale, () => logIn(port), encode('GET', 'large'));
      await untilInputStops();
    });

    test(`x${scale} 20 clients that never finish a large request are refused or closed`, async () => {
      const { client: port } = await portsOf('primary');
      const request = encode('SET', 'k', Buffer.alloc(30 * MIB)).subarray(0, -10);
      await sendWithoutReading(20 * scale, () => logIn(port), request);
      // The member reads and discards each refused request, up to 6 GB in total.
      await untilInputStops({ timeout: 120_000 });
    });

    test(`x${scale} 20 subscribers that never read are closed`, async () => {
      const { client: port } = await portsOf('primary');
      await sendWithoutReading(20 * scale, () => logIn(port), encode('SUBSCRIBE', 'news'));
      await untilInputStops();
      const client = await logIn();
      for (let i = 0; i < 3; i++) {
        expect(await client.call('PUBLISH', 'news', Buffer.alloc(10 * MIB))).toMatch(/^:\d+$/);
      }
    });
  });

  test('proxied clients that never read do not disturb the replica', async () => {
    const { client: port } = await portsOf('replica');
    await sendWithoutReading(100, () => logIn(port), encode('GET', 'large'));
    // INFO can wait behind a hundred replies of 32 MiB, which take the member 12 s on two idle CPUs.
    await untilInputStops({ timeout: 120_000 });
  }, 180_000);

  test('the primary releases the memory of the floods and accepts 500 connections', async () => {
    const primary = (await cluster.primaryOf('0001')) ?? '';
    const freeMib = (): number => 512 - Math.ceil((cgroups?.residentBytes(primary) ?? 0) / MIB);
    await expect.poll(freeMib, { timeout: 20_000 }).toBeGreaterThan(96);
    measurements.push(`${freeMib()} MiB free after the floods`);
    const { client: port } = await portsOf('primary');
    for (let i = 0; i < 500; i++) await logIn(port);
  }, 60_000);

  test('commands that would build a huge reply, result or value are refused', async () => {
    const client = await logIn();
    const keys = times(500_000, (i) => `${i}`);
    const cases: readonly (readonly [Word[], RegExp])[] = [
      [['MGET', ...times(100, () => 'large')], /^-ERR reply exceeds/],
      [['LRANGE', 'list', 0, -1], /^-ERR reply exceeds/],
      [['LPOP', 'list', 17_000], /^-ERR reply exceeds/],
      [['DUMP', 'list'], /^-ERR result exceeds/],
      [['SORT', 'list', 'ALPHA', 'STORE', 'sorted'], /^-ERR result exceeds/],
      [['COPY', 'list', 'copy'], /^-OOM /],
      [['WATCH', ...keys], /^-ERR too many keys/],
      [['BLPOP', ...keys, 0], /^-ERR too many keys/],
      [['LLEN', 'list'], /^:18000$/],
    ];
    for (const [words, reply] of cases) {
      expect((await client.exchange([encodeAll(words)])).head).toMatch(reply);
    }
  });

  test('the most data that a member accepts is loaded again after a restart', async () => {
    const client = await logIn();
    const grow = async (count: number): Promise<string> => {
      const sets = pipeline(count, (i) => ['SETRANGE', `grown:${i}`, 15 * MIB, 'x']);
      return (await client.exchange(transaction(sets))).tail;
    };
    expect(await grow(100)).toMatch(/-EXECABORT .* OOM /);
    for (let count = 9; (await grow(count)).includes('-EXECABORT');) count--;
    const primary = (await cluster.primaryOf('0001')) ?? '';
    const { digest } = await cluster.digestOf(primary);
    for (const { name } of cluster.members()) expect(cluster.restartsOf(name)).toBe(0);
    await cluster.stop();
    cluster = newCluster();
    await cluster.start();
    for (const { name } of cluster.members().filter(({ kind }) => kind === 'data')) {
      expect((await cluster.digestOf(name)).digest).toBe(digest);
    }
    const again = await logIn();
    expect(await again.call('DEL', ...times(100, (i) => `grown:${i}`))).toMatch(/^:[1-9]$/);
  }, 120_000);

  test('connections are refused before they exhaust the memory', async () => {
    const { client: port } = await portsOf('primary');
    let accepted = 0;
    for (let refused = false; !refused && accepted < 10_000;) {
      const batch = await Promise.all(times(50, async () => (await open(port)).ping()));
      refused = batch.some((reply) => !reply.startsWith('-NOAUTH'));
      if (!refused) accepted += batch.length;
    }
    measurements.push(`${accepted} connections accepted`);
    expect(accepted).toBeGreaterThanOrEqual(800);
    closeClients();
    await expect.poll(async () => (await open(port)).ping()).toMatch(/^-NOAUTH/);
  });
});
