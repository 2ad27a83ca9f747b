/** Compares INFO, CONFIG and MODULE on a member without test commands with Redis 7.2. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { clusterForTests } from '../wire/cluster.ts';
import { hasServer } from './oracles.ts';
import { type RedisServer, startStandalone } from './redis-server.ts';

const STARTED_SECONDS = Math.floor(Date.now() / 1000);

const cluster = clusterForTests(
  `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec:
  clusterMode: false
  numReplicasPerShard: 1
  tlsEnabled: false
  parameters: {notify-keyspace-events: Egx, maxmemory-policy: allkeys-lru}
`,
  { ioThreads: 2 },
);

/** The fields of Redis 7.2 that Holdfast omits, by reason. */
const OMITTED: Readonly<Record<string, string>> = {
  'describes the C compiler': 'atomicvar_api gcc_version',
  'snapshots are not counted in keys':
    'current_save_keys_processed current_save_keys_total rdb_last_load_keys_expired rdb_last_load_keys_loaded',
  'the log has no delayed fsync': 'aof_pending_bio_fsync aof_delayed_fsync',
  'members do not use SYNC or PSYNC': 'sync_full sync_partial_ok sync_partial_err',
  "describes an algorithm that Holdfast's expiry, eviction, compaction or buffers do not use": `expired_stale_perc
    expired_time_cap_reached_count active_defrag_misses active_defrag_key_hits active_defrag_key_misses
    reply_buffer_shrinks reply_buffer_expands dump_payload_sanitizations`,
  'not measured': `instantaneous_input_repl_kbps instantaneous_output_repl_kbps expire_cycle_cpu_milliseconds
    total_eviction_exceeded_time current_eviction_exceeded_time total_active_defrag_time current_active_defrag_time`,
};

let ours: Redis;
let replica: Redis;

beforeAll(async () => {
  const primary = await cluster.primaryOf('0001');
  for (const { name, kind, ports } of cluster.members()) {
    if (name === primary) ours = new Redis(ports.client, '127.0.0.1');
    else if (kind === 'data') replica = new Redis(ports.client, '127.0.0.1');
  }
});

afterAll(() => {
  ours.disconnect();
  replica.disconnect();
});

/** Returns the values by `Section/field`, without the fields whose names depend on the workload. */
async function infoOf(client: Redis): Promise<Map<string, string>> {
  const fields = new Map<string, string>();
  let section = '';
  for (const line of (await client.info('everything')).split('\r\n')) {
    const [, name, value] = /^(\w+):(.*)$/.exec(line) ?? [];
    if (line.startsWith('# ')) fields.set((section = line.slice(2)), '');
    else if (name !== undefined && !section.endsWith('stats'))
      fields.set(`${section}/${name}`, value);
  }
  return fields;
}

function formatOf(value: string): string {
  if (/^-?\d{1,18}$/.test(value)) return 'integer';
  if (/^\d+\.\d+%?$/.test(value)) return value.endsWith('%') ? 'percentage' : 'decimal';
  return /^[\d.]+[BKMGT]$/.test(value) ? 'size' : 'text';
}

async function configOf(client: Redis, ...patterns: string[]): Promise<Record<string, string>> {
  const reply = await client.call('CONFIG', 'GET', ...patterns);
  const words = (Array.isArray(reply) ? reply : Object.entries(reply as object)).flat() as string[];
  return Object.fromEntries(
    words.flatMap((word, i) => (i % 2 === 0 ? [[word, words[i + 1]]] : [])),
  );
}

describe.skipIf(!hasServer('redis-7.2'))('compared with Redis 7.2', () => {
  let server: RedisServer;
  let theirs: Redis;

  beforeAll(async () => {
    server = await startStandalone('redis-7.2');
    theirs = new Redis(server.port, '127.0.0.1');
    await theirs.config('SET', 'appendonly', 'yes');
  });

  afterAll(async () => {
    theirs.disconnect();
    await server.stop();
  });

  test('INFO has every field in the same section and format, or the field is listed as omitted', async () => {
    const [actual, expected] = await Promise.all([infoOf(ours), infoOf(theirs)]);
    const missing = [...expected.keys()].filter((name) => !actual.has(name));
    const omitted = Object.values(OMITTED).flatMap((names) => names.split(/\s+/));
    expect(missing.map((name) => name.split('/')[1]).toSorted()).toEqual(omitted.toSorted());
    for (const [name, value] of expected) {
      // Build identifiers are hexadecimal, so they may look like integers.
      if (missing.includes(name) || /git_sha1|build_id/.test(name)) continue;
      expect([name, formatOf(actual.get(name) ?? '')]).toEqual([name, formatOf(value)]);
    }
  });

  test('a replica reports the replication fields of a Redis replica', async () => {
    // No server can listen on port 0, so Redis never starts a transfer, which would add the master_sync_* fields.
    await theirs.replicaof('127.0.0.1', 0);
    const [actual, expected] = await Promise.all([infoOf(replica), infoOf(theirs)]);
    await theirs.replicaof('NO', 'ONE');
    const names = [...expected.keys()].filter((name) => name.startsWith('Replication/'));
    expect(actual.get('Replication/master_link_status')).toBe('up');
    expect(names.filter((name) => !actual.has(name))).toEqual([
      'Replication/master_link_down_since_seconds',
    ]);
  });

  test('Redis knows every reported setting except those of the change feed, the built-in modules and the zone, and matches names in the same way', async () => {
    const known = await configOf(theirs, '*');
    expect(Object.keys(await configOf(ours, '*')).filter((name) => !(name in known))).toEqual([
      'log-retention-bytes',
      'module-reply-dialect',
      'availability-zone',
    ]);
    for (const patterns of [
      ['hash-max-*'],
      ['TIMEOUT', 'databases'],
      ['*-read-only'],
      ['nosuch'],
      ['lua-time-limi?'],
    ]) {
      expect(await configOf(ours, ...patterns)).toEqual(await configOf(theirs, ...patterns));
    }
  });

  test('MODULE LIST names the built-in modules', async () => {
    expect(JSON.stringify(await ours.call('MODULE', 'LIST'))).toMatch(
      /name.+ReJSON.+ver.+20810.+name.+search.+ver.+20810/,
    );
  });
});

test('INFO and LASTSAVE report measured values', async () => {
  await ours.set('key', 'value');
  const info = await infoOf(ours);
  const number = (name: string): number => Number(info.get(name));
  expect(await ours.lastsave()).toBe(number('Persistence/rdb_last_save_time'));
  expect(await ours.lastsave()).toBeGreaterThanOrEqual(STARTED_SECONDS);
  expect(await ours.lastsave()).toBeLessThanOrEqual(Date.now() / 1000);
  expect(number('Server/io_threads_active')).toBe(1);
  const counters = [
    'Stats/io_threaded_reads_processed',
    'Stats/io_threaded_writes_processed',
    'Stats/total_net_repl_output_bytes',
    'Persistence/aof_current_size',
  ];
  expect(counters.filter((name) => !(number(name) > 0))).toEqual([]);
});

test('CONFIG GET reports the values in effect, and no setting that Holdfast lacks', async () => {
  const [config, info] = await Promise.all([configOf(ours, '*'), infoOf(ours)]);
  expect(config).toMatchObject({
    'notify-keyspace-events': 'gxE',
    'maxmemory-policy': 'allkeys-lru',
    maxmemory: info.get('Memory/maxmemory'),
    maxclients: info.get('Clients/maxclients'),
    'proto-max-bulk-len': info.get('Memory/max_value_bytes'),
    port: info.get('Server/tcp_port'),
    'io-threads': '2',
    'cluster-enabled': 'no',
  });
  expect(await configOf(ours, 'requirepass', 'masterauth', 'dir', 'dbfilename')).toEqual({});
  await expect(configOf(ours, '*'.repeat(100_000))).rejects.toThrow('split the command');
});

test('CONFIG SET succeeds if it changes nothing', async () => {
  const before = await configOf(ours, '*');
  const same = [
    ...Object.entries(before),
    ['notify-keyspace-events', 'xgEE'],
    ['MAXMEMORY-POLICY', 'AllKeys-LRU', 'stream-node-max-bytes', '4kb'],
    ['client-output-buffer-limit', 'pubsub 32mb 8mb 60'],
  ];
  for (const words of same) expect(await ours.call('CONFIG', 'SET', ...words)).toBe('OK');
  expect(await configOf(ours, '*')).toEqual(before);
});

test.each([
  [
    'CONFIG SET notify-keyspace-events KEA',
    /^ERR CONFIG SET failed .* spec\.parameters\.notify-keyspace-events /,
  ],
  ['CONFIG SET timeout 0 hash-max-ziplist-value 1', /spec\.parameters\.hash-max-listpack-value /],
  ['CONFIG SET maxmemory 1kb', /spec\.nodeType/],
  ['CONFIG SET timeout soon', /couldn't be parsed into an integer$/],
  ['CONFIG SET requirepass secret', /^(?!.*secret).*User and ACL resources/],
  ['CONFIG SET dir /tmp', /no such setting/],
  ['CONFIG RESETSTAT', /^ERR unknown subcommand 'RESETSTAT'\. Try CONFIG HELP\. .*INFO/],
  ['SYNC', /^ERR unknown command 'SYNC', with args beginning with: .*holdfast export/],
  ['REPLICAOF no one', /^ERR unknown command 'REPLICAOF', .* 'no' 'one' .*numReplicasPerShard/],
  [
    'ACL SETUSER app',
    /^ERR unknown subcommand 'SETUSER'\. Try ACL HELP\. .*User and ACL resources/,
  ],
])('%s is refused with the cause or the alternative', async (line, error) => {
  const before = await configOf(ours, '*');
  const [name, ...args] = line.split(' ');
  await expect(ours.call(name, args)).rejects.toThrow(error);
  expect(await configOf(ours, '*')).toEqual(before);
});
