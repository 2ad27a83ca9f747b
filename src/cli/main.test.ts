import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { choosePorts } from '#local/ports.ts';
import { SUBCOMMANDS } from './command-line.ts';
import { helpText } from './help.ts';

const ROOT = join(import.meta.dirname, '../..');

function holdfast(...args: string[]) {
  const main = join(import.meta.dirname, 'main.ts');
  return spawnSync(process.execPath, [main, ...args], { encoding: 'utf8', input: '' });
}

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-cli-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

test.each([[[]], [['--help']], [['-h']], [['help']]])('%j prints the top-level help', (args) => {
  expect(holdfast(...args)).toMatchObject({
    status: 0,
    stderr: '',
    stdout: helpText(SUBCOMMANDS, ''),
  });
});

test.each([
  ['failover', ['failover', 'shop', '0001', '--yes', '--kubeconfig', '/nonexistent', '--help']],
  ['status', ['-h', 'status', '--kubeconfig', '/nonexistent']],
  ['quickstart', ['help', 'quickstart']],
])('the help of %s is printed without running it or reading a kubeconfig', (name, args) => {
  const { status, stdout, stderr } = holdfast(...args);
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  expect(stdout).toMatch(new RegExp(`^Usage: holdfast ${name} `));
  expect(stdout).toBe(helpText(SUBCOMMANDS, name));
});

test('a usage error shows the usage of its subcommand and points to its help', () => {
  expect(holdfast('-n', 'local', 'top').stderr).toBe(
    'holdfast: top requires a cluster name\n\nUsage: holdfast top CLUSTER\nRun "holdfast top --help" for details.\n',
  );
});

test('--version prints the version, even after a subcommand', () => {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    readonly version: string;
  };
  expect(holdfast('--version').stdout).toBe(`holdfast ${version}\n`);
  expect(holdfast('local', '--version').stdout).toBe(`holdfast ${version}\n`);
});

test.each([
  [['serve'], 'unknown command serve'],
  [['local'], 'local requires at least one manifest'],
  [['local', 'x.yaml', '--base-port', '80'], 'invalid --base-port 80: expected 1024 to 65535'],
  [['local', '--test-commands', '--shards', '0'], 'invalid --shards 0: expected 1 to 100'],
  [['local', 'x.yaml', '--shards', '2'], '--shards cannot be used with a manifest'],
  [['local', 'x.yaml', '--plain'], '--plain cannot be used with a manifest'],
  [
    ['local', '--test-commands', '--plain', '--shards', '2'],
    '--plain cannot be used with --shards',
  ],
  [['console', '--port', '70000'], 'invalid --port 70000'],
  [['local', '--console-port', '0'], '--console-port requires --console'],
  [['quickstart', 'x.yaml'], 'quickstart accepts no arguments'],
  [['--data', 'x', 'quickstart'], 'quickstart does not accept --data'],
  [['local', '--fast'], "Unknown option '--fast'"],
  [['help', 'serve'], 'unknown command serve'],
])('%j is rejected with a message and exit code 2', (args, message) => {
  const { status, stdout, stderr } = holdfast(...args);
  expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
  expect(stderr).toContain(`holdfast: ${message}`);
  expect(stderr).toContain('Usage: ');
});

test('a manifest error is printed without a stack trace, with exit code 1', () => {
  const { status, stderr } = holdfast('local', join(temporaryFolder(), 'none.yaml'));
  expect(status).toBe(1);
  expect(stderr).toMatch(/^.*none\.yaml: ENOENT.*\n$/);
});

test('local --once starts the cluster, prints its address and stops', {
  timeout: 180_000,
}, async () => {
  const [{ client: base }] = await choosePorts(['data', 'data', 'log'], 0);
  const folder = temporaryFolder();
  const manifest = join(folder, 'shop.yaml');
  const object = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { name: 'shop' },
    spec: { tlsEnabled: true },
  };
  writeFileSync(manifest, JSON.stringify(object));
  const data = join(folder, 'data');
  // A flag may precede the subcommand.
  const output = holdfast('--once', 'local', manifest, '--data', data, '--base-port', String(base));
  expect(output.stdout).toContain(`127.0.0.1:${base}`);
  expect(output.stdout).toContain(`redis-cli -c -p ${base} --tls --cacert ${data}/shop/ca.crt`);
  expect(readFileSync(join(data, 'shop', 'shop-0001-001', 'node.log'), 'utf8')).not.toBe('');
});
