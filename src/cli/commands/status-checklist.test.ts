import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { Kubernetes } from '#cli/testing/kubernetes.ts';
import { ALERT_RULES_PATH } from '#management/checklist.ts';
import { status } from './status.ts';

const EXAMPLE = readFileSync(new URL('../../../examples/production.yaml', import.meta.url), 'utf8');
const { spec } = parseAllDocuments(EXAMPLE)[2].toJS() as { spec: object };
const INSTALLED = { status: 200, body: { items: [{}] } };

test.each([
  ['nothing', {}, INSTALLED, /^$/],
  ['users', { aclName: 'open-access' }, INSTALLED, /^users:[^;]*$/],
  ['replicas', { numReplicasPerShard: 0 }, INSTALLED, /^replicas:[^;]*$/],
  ['durability', { durability: 'async' }, INSTALLED, /^durability:[^;]*$/],
  ['a location', { backups: {} }, INSTALLED, /^bucket:[^;]*$/],
  ['a bucket', { backups: { volumeClaim: { name: 'a' } } }, INSTALLED, /^bucket:[^;]*$/],
  ['backups', { snapshotRetentionLimit: 0 }, INSTALLED, /^backups:[^;]*$/],
  ['the archive', { pointInTimeRecovery: { retentionDays: 0 } }, INSTALLED, /^archive:[^;]*$/],
  ['protection', { deletionProtection: false }, INSTALLED, /^deletion protection:[^;]*$/],
  ['alert rules', {}, { status: 200, body: { items: [] } }, /^alerts: set/],
  ['the Prometheus Operator', {}, { status: 404, body: {} }, /^alerts: set/],
  ['access to the rules', {}, { status: 403, body: {} }, /^alerts: not checked/],
])('the status of the production example that lacks %s', async (_, change, rules, expected) => {
  const kube = new Kubernetes();
  await kube.start();
  onTestFinished(() => kube.stop());
  const passwordless = 'aclName' in change;
  const acl = { name: 'shop', passwordless, appliedRevision: 1, desiredRevision: 1 };
  kube.putCluster({ spec: { ...spec, ...change } }, (before) => ({ ...before, acl }));
  kube.refuse = ({ path }) => (path === ALERT_RULES_PATH ? rules : null);
  const { stdout } = await kube.run(status, ['shop'], { output: 'json' });
  const view = JSON.parse(stdout) as { missingForProduction: { item: string; remedy: string }[] };
  const lines = view.missingForProduction.map(({ item, remedy }) => `${item}: ${remedy}`);
  expect(lines.join(';')).toMatch(expected);
});

test('a cluster lacks users while a user needs no password, whatever its aclName is', async () => {
  const kube = new Kubernetes();
  await kube.start();
  onTestFinished(() => kube.stop());
  const acl = { name: 'typo', passwordless: true, appliedRevision: 1, desiredRevision: 1 };
  kube.putCluster({ spec: { ...spec, aclName: 'typo' } }, (before) => ({ ...before, acl }));
  expect((await kube.run(status, ['shop'])).stdout).toMatch(/^ {2}users +set aclName/m);
});

test('a cluster in one zone lacks zones, and is still healthy', async () => {
  const kube = new Kubernetes();
  await kube.start();
  onTestFinished(() => kube.stop());
  kube.putCluster({}, (before) => ({ ...before, availabilityMode: 'SingleAZ' }));
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(stdout).toMatch(/^ {2}zones +spread each shard/m);
  expect(exitCode).toBe(0);
});
