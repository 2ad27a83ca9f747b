/**
 * Compares the commands that monitoring tools use (CLIENT LIST, INFO, SLOWLOG, LATENCY and others) between a real
 * Holdfast node and redis-server in the same situations.
 */
import { connect, type Socket } from 'node:net';
import { once } from 'node:events';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { clusterForTests } from '../wire/cluster.ts';
import { type Plain, readPlain } from './plain-reply.ts';
import { RedisConnection, type RedisServer, request, startRedis } from './redis-server.ts';

const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: monitored}
spec: {numReplicasPerShard: 0, aclName: open-access, tlsEnabled: false}
`;

const cluster = clusterForTests(MANIFEST, { enableTestCommands: 'yes' });
let server: RedisServer;

/** Returns the port of each server. */
const ports = (): Readonly<Record<string, number>> => ({
  ours: cluster.endpoints[0].port,
  theirs: server.port,
});

beforeAll(async () => {
  server = await startRedis();
});

afterAll(async () => {
  await server?.stop();
});

/** Parses `name=value` words or `name:value` lines into a map. */
function fieldsOf(text: string, separator: RegExp, sign: string): Map<string, string> {
  const words = text.split(separator).filter((word) => word.includes(sign));
  return new Map(words.map((word) => [word.split(sign)[0], word.slice(word.indexOf(sign) + 1)]));
}

async function infoOf(redis: RedisConnection, ...sections: string[]): Promise<Map<string, string>> {
  return fieldsOf(await redis.call('INFO', ...sections), /\r\n/, ':');
}

/** The CLIENT LIST fields that must match. Buffer capacities are specific to each server. */
const SAME =
  'name flags db sub psub ssub multi qbuf argv-mem obl oll omem events cmd user redir resp'.split(
    ' ',
  );

/**
 * Sends `sent` on one connection and returns its CLIENT LIST fields, read from another connection once they include
 * `until`.
 */
async function seen(port: number, sent: string, until: string): Promise<Map<string, string>> {
  const watcher = await RedisConnection.open(port);
  const socket: Socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  const address = socket.address();
  if (!('port' in address)) throw new Error('no address');
  socket.on('data', () => {});
  socket.write(sent, 'latin1');
  const deadline = performance.now() + 20_000;
  let line = '';
  // Also wait until the connection's replies have been sent.
  while (!(line.includes(until) && line.includes(' obl=0 ')) && performance.now() < deadline) {
    const lines = (await watcher.call('CLIENT', 'LIST')).split('\n');
    line = lines.find((one) => one.includes(` addr=127.0.0.1:${address.port} `)) ?? '';
  }
  watcher.close();
  socket.destroy();
  return fieldsOf(line.trim(), / /, '=');
}

const SITUATIONS: Readonly<Record<string, readonly [sent: string, until: string]>> = {
  'has sent nothing': ['', 'cmd=NULL'],
  'is idle': [request(['CLIENT', 'SETNAME', 'me']) + request(['GET', 'k']), 'cmd=get'],
  'reads replicas': [request(['READONLY']), 'cmd=readonly'],
  'has queued commands': [
    request(['MULTI']) + request(['GET', 'k']) + request(['GET', 'k']),
    'multi=2',
  ],
  'watches a key that was changed': [
    request(['WATCH', 'k']) + request(['INCR', 'k']) + request(['MULTI']),
    'cmd=multi',
  ],
  'has sent a part of a request': [
    `*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$1000\r\n${'v'.repeat(500)}`,
    'qbuf=500',
  ],
  'has sent a part of a large value': [
    `*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$4000000\r\n${'v'.repeat(3_000_000)}`,
    'qbuf=3000000',
  ],
  'speaks RESP3': [request(['HELLO', '3']), 'resp=3'],
};

test('CLIENT LIST shows a connection as redis-server does, whatever it is doing', async () => {
  for (const [situation, [sent, until]] of Object.entries(SITUATIONS)) {
    const { ours, theirs } = ports();
    const [own, expected] = [await seen(ours, sent, until), await seen(theirs, sent, until)];
    const shown = (fields: Map<string, string>): string =>
      `${situation}: ${SAME.map((name) => `${name}=${fields.get(name)}`).join(' ')}`;
    expect(shown(own)).toBe(shown(expected));
    expect(Number(own.get('fd'))).toBeGreaterThan(2);
    expect(Number(own.get('tot-mem'))).toBeGreaterThan(Number(own.get('qbuf')));
  }
});

test('CLIENT INFO includes its own request in the buffer sizes', async () => {
  for (const port of Object.values(ports())) {
    const redis = await RedisConnection.open(port);
    const fields = fieldsOf(await redis.call('CLIENT', 'INFO'), / /, '=');
    expect([fields.get('qbuf'), fields.get('argv-mem')]).toEqual(['26', '10']);
    redis.close();
  }
});

/** Commands that free the memory of `large`, a set of 100,000 members, or `long`, a string of 5 MB. */
const DELETIONS: Readonly<Record<string, readonly string[]>> = {
  'a large set is deleted': ['DEL', 'large'],
  'a large set is replaced': ['SET', 'large', 'small'],
  'a long string is deleted': ['DEL', 'long'],
  'a long string is replaced': ['SET', 'long', 'small'],
  'a long string expires': ['PEXPIRE', 'long', '-1'],
  'everything is deleted': ['FLUSHALL'],
};

test('at maxmemory, writes are accepted again as soon as a deletion frees memory', async () => {
  for (const [side, port] of Object.entries(ports())) {
    const redis = await RedisConnection.open(port);
    for (const [what, deletion] of Object.entries(DELETIONS)) {
      await redis.call('CONFIG', 'SET', 'maxmemory', '0');
      await redis.call('DEL', 'large', 'long', 'kept');
      // A large SET would enlarge the query buffer, which Redis counts in used_memory and shrinks at any moment.
      await redis.call('SETRANGE', 'long', '4999999', 'v');
      for (let from = 0; from < 100_000; from += 10_000) {
        const members = Array.from({ length: 10_000 }, (_, i) => `member:${from + i}`);
        await redis.call('SADD', 'large', ...members);
      }
      const used = Number((await infoOf(redis, 'memory')).get('used_memory'));
      const limit = ['CONFIG', 'SET', 'maxmemory', String(used - 200_000)];
      await redis.call(...limit);
      const refused = await redis.call('SET', 'kept', 'v');
      // Use one pipeline, so that the deletion is still uncommitted when the last write runs.
      const writes = await redis.pipeline([
        ['CONFIG', 'SET', 'maxmemory', '0'],
        deletion,
        limit,
        ...Array.from({ length: 100 }, (_, i) => ['SET', `new:${i}`, 'v'.repeat(1000)]),
      ]);
      const after = Number((await infoOf(redis, 'memory')).get('used_memory'));
      const taken = writes.slice(3).filter((reply) => reply === '+OK\r\n').length;
      expect({ side, what, refused: refused.slice(0, 4), taken }).toEqual({
        side,
        what,
        refused: '-OOM',
        taken: 100,
      });
      expect(after).toBeLessThan(used - 1_000_000);
    }
    await redis.call('CONFIG', 'SET', 'maxmemory', '0');
    redis.close();
  }
}, 120_000);

test('CLIENT PAUSE delays writes, or all commands, until the pause ends', async () => {
  for (const port of Object.values(ports())) {
    const [admin, client] = [await RedisConnection.open(port), await RedisConnection.open(port)];
    expect(await admin.call('CLIENT', 'PAUSE', '1', 'SOME')).toMatch(/must be WRITE or ALL/);
    await admin.call('CLIENT', 'PAUSE', '60000', 'WRITE');
    let isWritten = false;
    const write = client.call('SET', 'k', 'paused').then(() => (isWritten = true));
    expect(await admin.call('GET', 'k')).not.toContain('paused');
    expect(isWritten).toBe(false);
    await admin.call('CLIENT', 'UNPAUSE');
    await write;
    const from = performance.now();
    await admin.call('CLIENT', 'PAUSE', '300');
    await admin.call('CLIENT', 'PAUSE', '1', 'WRITE');
    expect(await client.call('GET', 'k')).toContain('paused');
    expect(performance.now() - from).toBeGreaterThan(295);
    admin.close();
    client.close();
  }
});

/** Returns the arguments and client name of each SLOWLOG entry, oldest first. */
async function slowCommands(redis: RedisConnection): Promise<unknown[]> {
  const entries = readPlain(await redis.call('SLOWLOG', 'GET', '-1'));
  if (!Array.isArray(entries)) throw new Error(JSON.stringify(entries));
  return entries
    .map((entry: Plain) => (Array.isArray(entry) ? [entry[3], entry[5]] : entry))
    .reverse();
}

test('SLOWLOG records the same data for each command as redis-server', async () => {
  const seen: unknown[] = [];
  for (const port of Object.values(ports())) {
    const redis = await RedisConnection.open(port);
    await redis.call('CONFIG', 'SET', 'slowlog-max-len', '5');
    const many = Array.from({ length: 40 }, (_, i) => `{s}${i}`);
    const lines = [
      ['CONFIG', 'SET', 'slowlog-log-slower-than', '0'],
      ['SLOWLOG', 'RESET'],
      ['SLOWLOG', 'LEN'],
      ['AUTH', 'nobody', 'secret'],
      ['CLIENT', 'SETNAME', 'me'],
      ['CONFIG', 'SET', 'requirepass', '', 'hz', '10'],
      ['SLOWLOG', 'GET', '0'],
      ['CONFIG', 'SET', 'slowlog-max-len', '50'],
      ['HELLO', '2', 'AUTH', 'nobody', 'secret', 'SETNAME', 'you'],
      ['SET', 'k', 'v'.repeat(128)],
      ['SET', 'k', 'v'.repeat(129)],
      ['MGET', ...many.slice(0, 31)],
      ['MGET', ...many],
      ['GET', 'a', 'b'],
      ['NOSUCH'],
      ['INCR', 'k'],
      ['MULTI'],
      ['APPEND', 'k', 'w'],
      ['EXEC'],
      ['BLPOP', 'l', '0.01'],
    ];
    const replies: string[] = [];
    for (const line of lines) replies.push(await redis.call(...line));
    const kept = await slowCommands(redis);
    const waiting = await RedisConnection.open(port);
    const popped = waiting.call('BLPOP', 'l', '0');
    while (!(await redis.call('INFO', 'clients')).includes('blocked_clients:1')) {}
    await redis.call('SLOWLOG', 'RESET');
    await redis.call('RPUSH', 'l', 'v');
    replies.push(await popped);
    waiting.close();
    seen.push([replies.map((reply) => reply.slice(0, 12)), kept, await slowCommands(redis)]);
    await redis.call('CONFIG', 'SET', 'slowlog-log-slower-than', '10000');
    for (const count of ['-2', 'x', '']) {
      expect(await redis.call('SLOWLOG', 'GET', count)).toMatch(/^-ERR count should be greater/);
    }
    redis.close();
  }
  expect(seen[0]).toEqual(seen[1]);
});

test('LATENCY records events above its threshold, keeping the worst of each second', async () => {
  for (const port of Object.values(ports())) {
    const redis = await RedisConnection.open(port);
    await redis.call('CONFIG', 'SET', 'latency-monitor-threshold', '200');
    await redis.call('LATENCY', 'RESET');
    await redis.call('DEBUG', 'SLEEP', '0.3');
    await redis.call('PING');
    const latest = await redis.call('LATENCY', 'LATEST');
    expect(latest).toMatch(
      /^\*1\r\n\*4\r\n\$7\r\ncommand\r\n:\d{10}\r\n:([3-9]\d\d|\d{4,})\r\n:\1\r\n$/,
    );
    expect(await redis.call('LATENCY', 'HISTORY', 'command')).toMatch(
      /^\*1\r\n\*2\r\n:\d{10}\r\n:(?:[3-9]\d\d|\d{4,})\r\n$/,
    );
    expect(await redis.call('LATENCY', 'HISTORY', 'nosuch')).toBe('*0\r\n');
    expect(await redis.call('LATENCY', 'GRAPH', 'command')).toMatch(
      /^\$\d+\r\ncommand - high ([3-9]\d\d|\d{4,}) ms, low \1 ms \(all time high \1 ms\)\n-{80}\n \n \n \n_\n \n\d\ns\n\r\n$/,
    );
    expect(await redis.call('LATENCY', 'GRAPH', 'nosuch')).toMatch(/^-ERR No samples available/);
    expect(await redis.call('LATENCY', 'RESET', 'nosuch', 'command')).toBe(':1\r\n');
    await redis.call('CONFIG', 'SET', 'latency-monitor-threshold', '0');
    redis.close();
  }
});

test('a client that is idle or exceeds its output buffer limit is closed, as on redis-server', async () => {
  for (const port of Object.values(ports())) {
    const [admin, idle, waiting] = [
      await RedisConnection.open(port),
      await RedisConnection.open(port),
      await RedisConnection.open(port),
    ];
    await idle.call('PING');
    const popped = waiting.call('BLPOP', 'l', '0');
    await admin.call('CONFIG', 'SET', 'timeout', '1');
    const ended = idle.ended.then(() => 'ended');
    const soon = (): Promise<string> => new Promise((done) => setTimeout(done, 100, 'soon'));
    while ((await Promise.race([ended, soon()])) !== 'ended') await admin.call('PING');
    await admin.call('CONFIG', 'SET', 'timeout', '0');
    await admin.call('RPUSH', 'l', 'v');
    expect(await popped).toContain('\r\nv\r\n');
    const limit = ['CONFIG', 'SET', 'client-output-buffer-limit'];
    await admin.call(...limit, 'normal 100000 0 0');
    await admin.call('SET', 'large', 'v'.repeat(200_000));
    await expect(waiting.call('GET', 'large')).rejects.toThrow('connection closed');
    await admin.call(...limit, 'normal 0 0 0');
    expect(await admin.call(...limit, 'normal 1 2')).toMatch(/Wrong number of arguments in buffer/);
    expect(await admin.call(...limit, 'other 1 2 3')).toMatch(/Invalid client class specified/);
    expect(await admin.call(...limit, 'normal x 2 3')).toMatch(/Error in hard, soft or soft_sec/);
    admin.close();
  }
});

test('ROLE, LASTSAVE and ACL GENPASS reply in the same format as redis-server', async () => {
  for (const port of Object.values(ports())) {
    const redis = await RedisConnection.open(port);
    expect(await redis.call('ROLE')).toMatch(/^\*3\r\n\$6\r\nmaster\r\n:\d+\r\n\*0\r\n$/);
    expect(await redis.call('LASTSAVE')).toMatch(/^:\d+\r\n$/);
    expect(await redis.call('ACL', 'GENPASS')).toMatch(/^\$64\r\n[0-9a-f]{64}\r\n$/);
    expect(await redis.call('ACL', 'GENPASS', '5')).toMatch(/^\$2\r\n[0-9a-f]{2}\r\n$/);
    expect(await redis.call('ACL', 'GENPASS', '0')).toMatch(/a positive number up to 4096\r\n$/);
    redis.close();
  }
});

/**
 * INFO fields of Redis 7.0 that do not apply to Holdfast: features that it lacks, or memory that it does not count
 * separately.
 */
const LEFT_OUT = new RegExp(
  [
    '^(atomicvar_api|gcc_version|allocator_rss_|rss_overhead_|number_of_|repl_backlog_size$)',
    '^used_memory_(lua|vm_|scripts|functions)',
    '^mem_(not_counted_for_evict|replication_backlog|total_replication_buffers|cluster_links)$',
    '^(current_|rdb_last_|rdb_current_|rdb_saves|aof_|module_fork_)',
    '^(total_net_repl_|instantaneous_\\w+_repl_|sync_|expired_|expire_cycle_|evicted_clients|total_eviction_)',
    '^(migrate_cached_|slave_expires_|active_defrag_|total_active_defrag|current_active_)',
    '^(unexpected_error_|dump_payload_|io_threaded_|reply_buffer_)',
  ].join('|'),
);

test('INFO has every field of redis-server that applies to Holdfast', async () => {
  const { ours, theirs } = ports();
  const [us, them] = [await RedisConnection.open(ours), await RedisConnection.open(theirs)];
  const own = await infoOf(us, 'everything');
  const missing = [...(await infoOf(them, 'everything')).keys()].filter(
    (name) => !own.has(name) && !LEFT_OUT.test(name) && !/^(cmdstat|latency|errorstat)_/.test(name),
  );
  expect(missing).toEqual([]);
  us.close();
  them.close();
});

test('INFO reports command statistics, and CONFIG RESETSTAT clears them', async () => {
  for (const port of Object.values(ports())) {
    const redis = await RedisConnection.open(port);
    await redis.call('CONFIG', 'RESETSTAT');
    const until = performance.now() + 1000;
    while (performance.now() < until) {
      await redis.pipeline(Array.from({ length: 50 }, () => ['SET', 'k', 'v'.repeat(100)]));
    }
    const info = await infoOf(redis, 'all');
    const number = (name: string): number => Number(info.get(name));
    expect(number('instantaneous_ops_per_sec')).toBeGreaterThan(50);
    expect(number('instantaneous_input_kbps')).toBeGreaterThan(number('instantaneous_output_kbps'));
    expect(number('instantaneous_output_kbps')).toBeGreaterThan(0);
    expect(info.get('latency_percentiles_usec_set')).toMatch(
      /^p50=\d+\.\d{3},p99=\d+\.\d{3},p99\.9=\d+\.\d{3}$/,
    );
    expect(info.has('latency_percentiles_usec_hget')).toBe(false);
    await redis.call('CONFIG', 'SET', 'latency-tracking-info-percentiles', '0 50.5 100');
    const chosen = await infoOf(redis, 'latencystats');
    expect(chosen.get('latency_percentiles_usec_set')).toMatch(/^p0=[\d.]+,p50.5=[\d.]+,p100=/);
    await redis.call('CONFIG', 'SET', 'latency-tracking-info-percentiles', '50 99 99.9');
    const histogram = await redis.call('LATENCY', 'HISTOGRAM', 'set', 'nosuch');
    expect(histogram).toMatch(/^\*2\r\n\$3\r\nset\r\n\*4\r\n\$5\r\ncalls\r\n:\d+\r\n\$14\r\nhist/);
    await redis.call('CONFIG', 'RESETSTAT');
    expect((await infoOf(redis, 'all')).has('latency_percentiles_usec_set')).toBe(false);
    redis.close();
  }
});
