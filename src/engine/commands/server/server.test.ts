import { expect, test } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import { infoData } from '#engine/commands/testing/info-data.ts';
import { CommandStatistics } from '#node/session/statistics.ts';
import { OPEN_USER, TestHost } from '#node/session/testing/host.ts';
import { legacyRange } from './command-info.ts';
import { renderInfo } from './info.ts';
import { humanBytes } from './info-sections.ts';
import { engineOf } from './version.ts';

const commands = new CommandIndex(COMMANDS);
const statistics = new CommandStatistics(commands.size);
const DATA = infoData(statistics);

test('with the valkey engine, HELLO, LOLWUT and INFO identify the server as Valkey does', () => {
  const host = new TestHost();
  host.engine = engineOf('valkey', '7.2');
  const client = host.connect();
  expect(client.send('HELLO')).toContain(
    '$6\r\nserver\r\n$6\r\nvalkey\r\n$7\r\nversion\r\n$5\r\n7.2.6\r\n',
  );
  expect(client.send('LOLWUT')).toContain('Valkey ver. 7.2.6');
  const text = renderInfo({ ...DATA, engine: host.engine }, commands, ['server']);
  expect(text.split('\r\n')).toEqual(
    expect.arrayContaining([
      'redis_version:7.2.4',
      'server_name:valkey',
      'valkey_version:7.2.6',
      'server_mode:cluster',
    ]),
  );
  expect(text).not.toContain('redis_mode');
});

test('HELLO and INFO report a release of the configured engine version', () => {
  const host = new TestHost();
  host.engine = engineOf('redis', '7.0');
  expect(host.connect().send('HELLO')).toContain(
    '$5\r\nredis\r\n$7\r\nversion\r\n$6\r\n7.0.15\r\n',
  );
  const text = renderInfo({ ...DATA, engine: host.engine }, commands, ['server']);
  expect(text).toContain('redis_version:7.0.15\r\n');
});

test('INFO includes the version, mode and other fields that test suites read', () => {
  const text = renderInfo(DATA, commands, []);
  for (const line of [
    'redis_version:7.2.4',
    'redis_mode:cluster',
    'arch_bits:64',
    'cluster_enabled:1',
    'uptime_in_seconds:90000',
    'used_memory_human:1.50M',
    'role:master',
    'slave0:ip=r,port=6379,state=online,offset=11,lag=0',
    'db0:keys=5,expires=1,avg_ttl=1500',
    'instantaneous_ops_per_sec:100',
    'instantaneous_input_kbps:2.00',
    'mem_fragmentation_ratio:1.34',
    'durability:sync',
    'acl_access_denied_key:3',
  ]) {
    expect(text).toContain(`${line}\r\n`);
  }
  expect(text).not.toContain('# Commandstats');
});

test('MEMORY STATS and INFO report the same fragmentation', () => {
  const client = new TestHost().connect();
  const stats = client.send('MEMORY', 'STATS').split('\r\n');
  const info = client.send('INFO', 'memory');
  for (const [name, field] of [
    ['fragmentation', 'mem_fragmentation_ratio'],
    ['allocator-fragmentation.ratio', 'allocator_frag_ratio'],
  ]) {
    const ratio = Number(stats[stats.indexOf(name) + 2]);
    expect(info).toContain(`${field}:${ratio.toFixed(2)}\r\n`);
  }
  for (const [name, field] of [
    ['fragmentation.bytes', 'mem_fragmentation_bytes'],
    ['allocator-fragmentation.bytes', 'allocator_frag_bytes'],
  ]) {
    expect(info).toContain(`${field}${stats[stats.indexOf(name) + 1]}\r\n`);
  }
});

test('INFO returns the requested sections in a fixed order', () => {
  statistics.calls[commands.byName('get')?.id ?? 0] = 4;
  statistics.microseconds[commands.byName('get')?.id ?? 0] = 10;
  statistics.countError(Buffer.from('-WRONGTYPE no\r\n'), 0);
  expect(renderInfo(DATA, commands, ['KEYSPACE', 'cluster', 'nosuch'])).toBe(
    '# Cluster\r\ncluster_enabled:1\r\n\r\n# Keyspace\r\ndb0:keys=5,expires=1,avg_ttl=1500\r\n',
  );
  expect(renderInfo(DATA, commands, ['commandstats'])).toBe(
    '# Commandstats\r\ncmdstat_get:calls=4,usec=10,usec_per_call=2.50,rejected_calls=0,failed_calls=0\r\n',
  );
  expect(renderInfo(DATA, commands, ['errorstats'])).toContain('errorstat_WRONGTYPE:count=1');
  const all = renderInfo(DATA, commands, ['everything']);
  expect(all.match(/# \w+/g)).toHaveLength(16);
});

test('INFO on a replica reports its primary', () => {
  const replication = {
    ...DATA.replication,
    role: 'replica',
    primary: { host: 'p', port: 6379, up: true },
    replicas: [],
  } as const;
  const text = renderInfo({ ...DATA, replication }, commands, ['replication']);
  expect(text).toContain(
    'role:slave\r\nmaster_host:p\r\nmaster_port:6379\r\nmaster_link_status:up',
  );
});

test('byte counts are formatted as in Redis', () => {
  expect([0, 1023, 1024, 1_572_864, 5e12].map(humanBytes)).toEqual([
    '0B',
    '1023B',
    '1.00K',
    '1.50M',
    '4.55T',
  ]);
});

test('the legacy key range covers the key specs if one range can', () => {
  const range = (
    last: number,
    index: number,
    step = 1,
  ): Parameters<typeof legacyRange>[0][number] => ({
    flags: ['RO'],
    begin: { index },
    find: { last, step, limit: 0 },
  });
  expect(legacyRange([])).toEqual({ first: 0, last: 0, step: 0 });
  expect(legacyRange([range(-1, 1, 2)])).toEqual({ first: 1, last: -1, step: 2 });
  expect(legacyRange([range(0, 1), range(0, 2)])).toEqual({ first: 1, last: 2, step: 1 });
  expect(legacyRange([range(0, 1), range(-1, 2)])).toEqual({ first: 1, last: -1, step: 1 });
  expect(legacyRange([range(0, 1), range(0, 4)])).toEqual({ first: 0, last: 0, step: 0 });
});

test('COMMAND COUNT, LIST and DOCS report the same set of commands', () => {
  const client = new TestHost().connect();
  expect(client.send('command', 'count')).toBe(`:${COMMANDS.length}\r\n`);
  const listed = client.send('command', 'list');
  for (const { name } of COMMANDS) expect(listed).toContain(`\r\n${name}\r\n`);
  expect(listed).toContain('\r\nclient|list\r\n');
  expect(client.send('command', 'docs').startsWith(`*${COMMANDS.length * 2}\r\n`)).toBe(true);
  expect(client.send('command').startsWith(`*${COMMANDS.length}\r\n`)).toBe(true);
  expect(client.send('command', 'list', 'filterby', 'pattern', 'hget*')).toBe(
    '*2\r\n$4\r\nhget\r\n$7\r\nhgetall\r\n',
  );
});

test('COMMAND DOCS returns the documentation in the command spec', () => {
  const client = new TestHost().connect();
  client.send('hello', 3);
  expect(client.send('command', 'docs', 'ECHO')).toBe(
    '%1\r\n$4\r\necho\r\n%5\r\n$7\r\nsummary\r\n$31\r\nReturns its argument unchanged.\r\n$5\r\nsince\r\n$5\r\n1.0.0\r\n' +
      '$5\r\ngroup\r\n$10\r\nconnection\r\n$10\r\ncomplexity\r\n$4\r\nO(1)\r\n$9\r\narguments\r\n*1\r\n%3\r\n' +
      '$4\r\nname\r\n$7\r\nmessage\r\n$4\r\ntype\r\n$6\r\nstring\r\n$12\r\ndisplay_text\r\n$7\r\nmessage\r\n',
  );
});

test('SET is a read of its key only with GET', () => {
  const client = new TestHost().connect();
  expect(client.send('command', 'getkeysandflags', 'set', 'k', 'v')).toBe(
    '*1\r\n*2\r\n$1\r\nk\r\n*2\r\n+OW\r\n+update\r\n',
  );
  expect(client.send('command', 'getkeysandflags', 'set', 'k', 'v', 'get')).toBe(
    '*1\r\n*2\r\n$1\r\nk\r\n*3\r\n+RW\r\n+access\r\n+update\r\n',
  );
});

test('ACL lists users without password hashes and cannot change them', () => {
  const host = new TestHost([
    OPEN_USER,
    { ...OPEN_USER, name: 'app', noPassword: false, passwordSha256: ['f'.repeat(64)] },
  ]);
  const client = host.connect();
  expect(client.send('acl', 'whoami')).toBe('$7\r\ndefault\r\n');
  expect(client.send('acl', 'users')).toBe('*2\r\n$3\r\napp\r\n$7\r\ndefault\r\n');
  expect(client.send('acl', 'list')).toContain('user app on sanitize-payload ~* &* +@all\r\n');
  expect(client.send('acl', 'list') + client.send('acl', 'getuser', 'app')).not.toContain('fff');
  for (const name of ['setuser', 'deluser', 'load', 'save']) {
    expect(client.send('acl', name, 'x')).toBe(
      `-ERR unknown subcommand '${name}'. Try ACL HELP. Define users with the User and ACL resources, and set spec.aclName in the MemoryCluster.\r\n`,
    );
  }
});

test('ACL LOG reports a denied login and can be reset', () => {
  const host = new TestHost();
  const client = host.connect();
  client.send('auth', 'nobody', 'x');
  host.nowMs += 1500;
  const log = client.send('acl', 'log');
  expect(log).toContain('$6\r\nreason\r\n$4\r\nauth\r\n');
  expect(log).toContain('$8\r\nusername\r\n$6\r\nnobody\r\n');
  expect(log).toContain('$11\r\nage-seconds\r\n$3\r\n1.5\r\n');
  expect(client.send('acl', 'log', 'reset')).toBe('+OK\r\n');
  expect(client.send('acl', 'log')).toBe('*0\r\n');
});

test('TIME returns the shard time', () => {
  const host = new TestHost();
  host.nowMs = 1_700_000_000_123;
  expect(host.connect().send('time')).toBe('*2\r\n$10\r\n1700000000\r\n$6\r\n123000\r\n');
});
