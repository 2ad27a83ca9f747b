/** Runs the preflight check of a live migration against real servers. */
import { writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { PreflightTarget } from '#replicator/redis/findings.ts';
import { preflight } from '#replicator/redis/preflight.ts';
import { hasServer } from './oracles.ts';
import { type SourceOptions, startSource, type TestSource } from './redis-sources.ts';

const TARGET: PreflightTarget = {
  clusterMode: false,
  engineVersion: '7.2',
  maxmemoryBytes: 2 ** 28,
  cluster: { shards: [{ slots: [[0, 16383]] }] },
};

async function start(options: SourceOptions, ...commands: string[]): Promise<TestSource> {
  const source = await startSource(options);
  onTestFinished(() => source.stop());
  await source.primaries[0].client.pipeline(commands.map((command) => command.split(' ')));
  return source;
}

async function report(config: TestSource['config'], target = TARGET): Promise<string> {
  return (await preflight(config, target))
    .map(({ severity, code, message }) => `${severity} ${code}: ${message}`)
    .join('\n');
}

test.each((['redis-server', 'redis-8.8', 'valkey-9.1'] as const).filter(hasServer))(
  '%s passes without taking a snapshot',
  async (server) => {
    const { config, primaries } = await start({ server, password: 'secret' }, 'SET a 1');
    expect([await report(config), await report(config)]).toEqual(['', '']);
    expect(await primaries[0].client.call('INFO')).toContain('sync_full:0');
  },
);

test('a wrong certificate name and a wrong password are reported without the password', async () => {
  const { config } = await start({ hasTls: true, password: 'secret' });
  expect(await report(config)).toBe('');
  expect(
    await report({ ...config, tls: config.tls && { ...config.tls, serverName: 'other' } }),
  ).toMatch(/SourceUnreachable.*altnames/);
  await writeFile(config.login.passwordFile, 'other-secret');
  expect(await report(config)).toMatch(/^error SourceDenied(?!.*secret)/);
});

test('a source that forbids PSYNC is referred to holdfast copy', async () => {
  const sources = [
    await start({}, 'ACL SETUSER default -psync'),
    await start({ options: { 'rename-command PSYNC': 'hidden' } }),
  ];
  for (const { config } of sources)
    expect(await report(config)).toMatch(/error ReplicationForbidden.*holdfast copy/);
});

test('a Sentinel requires a master name', async () => {
  const { config } = await start({ mode: 'sentinel', password: 'secret' });
  expect(await report(config)).toBe('');
  expect(await report({ ...config, sentinel: null })).toContain('set sentinel.masterName');
});

test('all problems of mode, databases and size are reported together', async () => {
  const { config } = await start(
    { options: { databases: 32, 'repl-backlog-size': '1mb' } },
    'SELECT 20',
    'SETRANGE a 9000000 x',
  );
  const text = await report(
    { ...config, spool: { ...config.spool, maxBytes: 1e6 } },
    { ...TARGET, clusterMode: true, maxmemoryBytes: 1e6 },
  );
  expect(text.match(/^\w+ \w+/gm)).toEqual([
    'warning SmallBacklog',
    'error ModeMismatch',
    'error UnsupportedDatabase',
    'error TargetTooSmall',
    'error SpoolTooSmall',
  ]);
});

test.skipIf(!hasServer('redis-8.8'))('used commands that the target lacks are named', async () => {
  const { config } = await start(
    { server: 'redis-8.8' },
    'VADD v VALUES 1 1 e',
    'VCARD v',
    'HSETEX h FIELDS 1 f v',
  );
  const text = await report(config);
  expect(text).toMatch(/error ModulesInUse.*VADD/);
  expect(text).toMatch(/warning UnsupportedReads.*VCARD/);
  expect(text).toMatch(/error EngineVersionTooOld.*HSETEX/);
});

test('a source that requires replicas, or sorts, gets a warning', async () => {
  const { config } = await start({}, 'SORT list', 'CONFIG SET min-replicas-to-write 1');
  expect((await report(config)).match(/^\w+ \w+/gm)).toEqual([
    'warning CountsAsReplica',
    'warning UnspecifiedOrder',
  ]);
});
