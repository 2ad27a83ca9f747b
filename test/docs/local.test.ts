/**
 * What README and docs have people paste that needs no Kubernetes, run as it stands: the command lines of local mode
 * one after another as somebody would, and meanwhile each program against the cluster that they have started. Only
 * folders and ports are others. What installs packages is run by test/package.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { choosePorts } from '#local/ports.ts';
import { blockOf, lineOf, withReal } from './excerpts.ts';
import { PAGES, ROOT } from './pages.ts';

const blocks = PAGES.flatMap(({ path, blocks }) => blocks.map((block) => ({ path, ...block })));

const folder = mkdtempSync(join(tmpdir(), 'holdfast-docs-'));
let cluster: ChildProcess;
/** What it has printed. */
let said = '';

/** Of a cluster of so many shards with one replica. */
async function freePort(shards: number): Promise<string> {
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

beforeAll(async () => {
  for (const name of ['bin', 'examples', 'node_modules']) {
    symlinkSync(join(ROOT, name), join(folder, name));
  }
  const local = lineOf('README.md', 'bin/holdfast local');
  const line = `exec ${local}${await freePort(1)}`;
  cluster = spawn('sh', ['-c', line], { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] });
  for await (const text of createInterface({ input: cluster.stdout ?? process.stdin })) {
    said += `${text}\n`;
    if (text.startsWith('Running until')) break;
  }
  copyFileSync(join(folder, '.data/quickstart/ca.crt'), join(folder, 'ca.crt'));
}, 180_000);

afterAll(async () => {
  cluster.kill('SIGINT');
  if (cluster.exitCode === null) await once(cluster, 'exit');
  rmSync(folder, { recursive: true, force: true });
}, 180_000);

test('the line for redis-cli that local mode prints lets its reader in', async () => {
  const [line = ''] = /redis-cli .+/.exec(said) ?? [];
  expect(await run('sh', ['-c', `${line} set greeting hello`])).toBe('OK\n');
});

/** The program, for a cluster that is here and not at the other end of `kubectl port-forward`. */
function forHere(text: string): string {
  const [, primary = ''] = / primary +127\.0\.0\.1:(\d+)/.exec(said) ?? [];
  const [, replica = ''] = / replica +127\.0\.0\.1:(\d+)/.exec(said) ?? [];
  const [, sentinel = ''] = /Sentinel 127\.0\.0\.1:(\d+)/.exec(said) ?? [];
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
  ({ path, language }) => path === 'docs/CONNECTING.md' && language in INTERPRETERS,
);

test.each(programs)('$path: $heading ($language)', async ({ language, text }) => {
  const [program, ...args] = INTERPRETERS[language];
  expect(await run(program, [...args, forHere(text)])).toMatch(/^(hello|b'hello'|\d+)\n$/);
});

test('a cluster is backed up, and another one begins with that, as BACKUP.md says', async () => {
  const place = { '/tmp/': `${folder}/` };
  const made = await paste(lineOf('docs/BACKUP.md', 'holdfast backup '), place);
  expect(made).toMatch(/ 2 keys /);
  expect(await paste(lineOf('docs/BACKUP.md', 'holdfast backups '), place)).toBe(made);
  const [object] = made.split(' ');
  const exported = await paste(lineOf('docs/BACKUP.md', 'holdfast export '), {
    's3://backups/production': join(folder, 'backups'),
    'shop/ID/monday.json': object,
  });
  expect(exported).toContain(object.replace('.json', '.rdb: '));
  const restored = await paste(lineOf('docs/BACKUP.md', 'holdfast restore '), {
    '/tmp/backups': join(folder, 'backups'),
    'quickstart/ID/2026-01-01-03-00-00.json': object,
    '/tmp/restored': join(folder, 'restored'),
    ' --base-port 7000': `${await freePort(3)} --once`,
  });
  expect(restored).toContain('three-shards: ready after');
}, 180_000);

test('the tour and the simulator run as README begins', async () => {
  const inCheckout = (line: string): Promise<string> =>
    run('sh', ['-c', `cd "$0" && ${line}`, ROOT]);
  const tour = lineOf('README.md', 'npm run quickstart');
  expect(await inCheckout(`${tour} -- --once`)).toContain('still there');
  const simulator = lineOf('README.md', 'npm run sim');
  expect(await inCheckout(`${simulator} -- --seeds 2`)).toMatch(/^seeds +2\b/m);
}, 180_000);

test('the rule of OPERATING.md fires when more shards are wanted than there are', async () => {
  const rules = parse(blockOf('docs/OPERATING.md', 'HoldfastWantsMoreShards')) as unknown;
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
