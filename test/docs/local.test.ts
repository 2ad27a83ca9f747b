/**
 * Runs the examples of the README and the manual that need no Kubernetes. The tests start a local cluster as the
 * manual does, and run the other commands and programs against it in order. Only folders and ports differ from the
 * pages. test/package runs the examples that install packages.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { API_VERSION } from '#api/kinds.ts';
import { choosePorts } from '#local/ports.ts';
import { blockOf, lineOf, withReal } from './excerpts.ts';
import { PAGES, ROOT } from './pages.ts';

const blocks = PAGES.flatMap(({ path, blocks }) => blocks.map((block) => ({ path, ...block })));

const folder = mkdtempSync(join(tmpdir(), 'holdfast-docs-'));
let cluster: ChildProcess;
/** The output of the running cluster. */
let output = '';

/** Returns a `--base-port` option with enough free ports for `shards` shards with one replica each. */
async function basePortFlag(shards: number): Promise<string> {
  const kinds = Array.from({ length: shards }, () => ['data', 'data', 'log'] as const).flat();
  const [{ client }] = await choosePorts(kinds, 0);
  return ` --base-port ${client}`;
}

async function run(program: string, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { cwd: folder })).stdout;
}

function paste(line: string, instead: Readonly<Record<string, string>>): Promise<string> {
  return run('sh', ['-c', withReal(line, instead)]);
}

/** Runs a `holdfast local` command until its cluster is ready. */
async function startCluster(line: string): Promise<void> {
  cluster = spawn('sh', ['-c', `exec ${line}`], {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  output = '';
  for await (const text of createInterface({ input: cluster.stdout ?? process.stdin })) {
    output += `${text}\n`;
    if (text.startsWith('Running until')) break;
  }
}

async function stopCluster(): Promise<void> {
  cluster.kill('SIGINT');
  if (cluster.exitCode === null) await once(cluster, 'exit');
}

/** Returns the redis-cli command that local mode printed. */
function printedCommand(): string {
  return /redis-cli .+/.exec(output)?.[0] ?? '';
}

beforeAll(async () => {
  for (const name of ['bin', 'examples', 'node_modules']) {
    symlinkSync(join(ROOT, name), join(folder, name));
  }
  const local = lineOf('docs/how-to/local-mode.md', 'bin/holdfast local');
  await startCluster(`${local}${await basePortFlag(1)}`);
  copyFileSync(join(folder, '.data/quickstart/ca.crt'), join(folder, 'ca.crt'));
}, 180_000);

afterAll(async () => {
  await stopCluster();
  rmSync(folder, { recursive: true, force: true });
}, 180_000);

test('tutorial: a key survives a restart of the cluster', async () => {
  const port = { '-p 6379': /-p \d+/.exec(printedCommand())?.[0] ?? '' };
  expect(await paste(lineOf('docs/tutorial/local.md', 'set greeting'), port)).toBe('OK\n');
  await stopCluster();
  await startCluster(lineOf('docs/tutorial/local.md', 'bin/holdfast local'));
  expect(await paste(lineOf('docs/tutorial/local.md', 'get greeting'), port)).toBe('hello\n');
}, 180_000);

test('the redis-cli command that local mode prints connects to the cluster', async () => {
  expect(await run('sh', ['-c', `${printedCommand()} set greeting hello`])).toBe('OK\n');
});

/** Adapts a program to the local cluster, by replacing the hosts and ports of Kubernetes. */
function forLocalCluster(text: string): string {
  const [, primary = ''] = / primary +127\.0\.0\.1:(\d+)/.exec(output) ?? [];
  const [, replica = ''] = / replica +127\.0\.0\.1:(\d+)/.exec(output) ?? [];
  const [, sentinel = ''] = /Sentinel 127\.0\.0\.1:(\d+)/.exec(output) ?? [];
  return text
    .replace('("shop", 26379)', `("localhost", ${sentinel})`)
    .replace('master_for("shop")', 'master_for("quickstart")')
    .replace('"shop-primary"', '"localhost"')
    .replace('/ca/ca.crt', 'ca.crt')
    .replaceAll('6379', primary)
    .replaceAll('7001', primary)
    .replaceAll('7002', replica);
}

const INTERPRETERS: Readonly<Record<string, readonly string[]>> = {
  js: [process.execPath, '--input-type=module', '--eval'],
  python: [join(ROOT, 'node_modules/.python/bin/python'), '-c'],
};
const programs = blocks.filter(
  ({ path, language }) => path === 'docs/how-to/connect.md' && language in INTERPRETERS,
);

test.each(programs)('$path: $heading ($language)', async ({ language, text }) => {
  const [program, ...args] = INTERPRETERS[language];
  expect(await run(program, [...args, forLocalCluster(text)])).toMatch(/^(hello|b'hello'|\d+)\n$/);
});

test('a local cluster is backed up, exported and restored', async () => {
  const location = { '/tmp/': `${folder}/` };
  const made = await paste(lineOf('docs/how-to/local-mode.md', 'holdfast backup '), location);
  expect(made).toMatch(/ 2 keys /);
  expect(await paste(lineOf('docs/how-to/local-mode.md', 'holdfast backups '), location)).toBe(
    made,
  );
  const [object] = made.split(' ');
  const exported = await paste(lineOf('docs/how-to/migrate-from-redis.md', 'holdfast export '), {
    's3://backups/production': join(folder, 'backups'),
    'shop/ID/monday.json': object,
  });
  expect(exported).toContain(object.replace('.json', '.rdb: '));
  const restored = await paste(
    lineOf('docs/how-to/local-mode.md', 'holdfast restore /tmp/backups'),
    {
      '/tmp/backups': join(folder, 'backups'),
      'quickstart/ID/2026-01-01-03-00-00.json': object,
      '/tmp/restored': join(folder, 'restored'),
      ' --base-port 7000': `${await basePortFlag(3)} --once`,
    },
  );
  expect(restored).toContain('three-shards: ready after');
  const imported = await paste(lineOf('docs/how-to/local-mode.md', 'dump.rdb'), {
    '/var/lib/redis': join(folder, 'backups'),
    'dump.rdb': object.replace('.json', '.rdb'),
    '/tmp/imported': `${join(folder, 'imported')}${await basePortFlag(1)} --once`,
  });
  expect(imported).toContain('quickstart: ready after');
}, 180_000);

test('the quickstart and simulator commands of the README run', async () => {
  const inCheckout = (line: string): Promise<string> =>
    run('sh', ['-c', `cd "$0" && ${line}`, ROOT]);
  const quickstart = lineOf('README.md', 'npm run quickstart');
  expect(lineOf('docs/tutorial/local.md', 'npm run quickstart')).toBe(quickstart);
  expect(await inCheckout(`${quickstart} -- --once`)).toContain('still there');
  const simulator = lineOf('README.md', 'npm run sim');
  expect(await inCheckout(`${simulator} -- --seeds 2`)).toMatch(/^seeds +2\b/m);
}, 180_000);

test('the example alert fires when the operator recommends more shards', async () => {
  const rules = parse(blockOf('docs/how-to/autoscale.md', 'HoldfastWantsMoreShards')) as unknown;
  const series = (name: string, values: string): object => ({
    series: `holdfast_operator_memorycluster_${name}{memorycluster="shop"}`,
    values,
  });
  const alertname = 'HoldfastWantsMoreShards';
  const scenario = {
    interval: '1m',
    input_series: [series('shards', '2x180'), series('wanted_shards', '2x90 3x90')],
    alert_rule_test: [
      { alertname, eval_time: '90m', exp_alerts: [] },
      { alertname, eval_time: '3h', exp_alerts: [{ exp_labels: { memorycluster: 'shop' } }] },
    ],
  };
  const tests = { rule_files: ['rules.yaml'], tests: [scenario] };
  writeFileSync(join(folder, 'rules.yaml'), JSON.stringify({ groups: [{ name: 'own', rules }] }));
  writeFileSync(join(folder, 'tests.yaml'), JSON.stringify(tests));
  expect(await run('promtool', ['test', 'rules', 'tests.yaml'])).toContain('SUCCESS');
});

test('the User and ACL of the manual require a password', async () => {
  const password = 'a-password-of-22-bytes';
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'app-user-password' },
    stringData: { password },
  };
  const shop = { apiVersion: API_VERSION, kind: 'MemoryCluster', metadata: { name: 'shop' } };
  const documents = [
    stringify(secret),
    blockOf('docs/how-to/manage-users.md', 'kind: User'),
    stringify(shop) + blockOf('docs/how-to/manage-users.md', 'aclName'),
  ];
  writeFileSync(join(folder, 'users.yaml'), documents.join('---\n'));
  await stopCluster();
  await startCluster(`bin/holdfast local users.yaml --data .users${await basePortFlag(1)}`);
  const whoami = `${printedCommand()} acl whoami`;
  expect(await paste(whoami, { '--askpass': `--pass ${password}` })).toBe('app-user\n');
  expect(await paste(whoami, { '--user app-user --askpass': '' })).toMatch(/^NOAUTH/);
}, 180_000);
