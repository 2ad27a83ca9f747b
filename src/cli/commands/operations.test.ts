/** Tests the subcommands that ask for confirmation, request an operation from the operator and wait for it. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CLUSTERS, Kubernetes } from '#cli/testing/kubernetes.ts';
import { applyNow } from './apply-now.ts';
import { failover } from './failover.ts';
import { rebuild } from './rebuild.ts';
import { restart } from './restart.ts';
import { rotateCa } from './access/rotate-ca.ts';

let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
  kube.putCluster();
});

afterEach(async () => {
  await kube.stop();
});

/** Simulates the operator: reports the result of the named operation when the cluster is next polled. */
function operatorReports(name: string, run: object): void {
  kube.refuse = ({ method }) => {
    const cluster = kube.server.object(`${CLUSTERS}/shop`);
    const given = cluster?.metadata.annotations?.[`holdfast.dev/${name}`];
    if (method === 'GET' && cluster !== undefined && given !== undefined) {
      const token = given.slice(given.lastIndexOf('@') + 1);
      const status = { ...(cluster['status'] as object), commands: [{ name, token, ...run }] };
      kube.server.put(CLUSTERS, { ...cluster, status });
    }
    return null;
  };
}

test('failover sends one request, waits for it and reports how long writes were unavailable', async () => {
  operatorReports('failover', { result: 'Done', refusedWriteMs: 61 });
  const { stdout, exitCode } = await kube.run(failover, ['shop', '0001'], { yes: true });
  expect(stdout).toBe(
    'a replica has taken over from shop-0001-001; writes were unavailable for 61 ms\n',
  );
  expect(exitCode).toBe(0);
  const { annotations = {} } = kube.server.object(`${CLUSTERS}/shop`)?.metadata ?? {};
  expect(annotations['holdfast.dev/failover']).toMatch(/^0001@\w+$/);
});

test('apply-now exits with 0 if there is nothing to apply, and with 1 if it fails', async () => {
  operatorReports('apply-now', { result: 'NothingToApply' });
  const { stdout, exitCode } = await kube.run(applyNow, ['shop'], { yes: true });
  expect(stdout).toContain('nothing to apply');
  expect(exitCode).toBe(0);
  operatorReports('apply-now', { result: 'Refused' });
  expect(await kube.run(applyNow, ['shop'], { yes: true })).toMatchObject({
    stdout: 'apply-now failed: Refused\n',
    exitCode: 1,
  });
});

test('--no-wait returns as soon as the request is stored', async () => {
  const options = { yes: true, 'no-wait': true, output: 'json' };
  const { stdout } = await kube.run(failover, ['shop', 'shop-0001-002'], options);
  const { token } = JSON.parse(stdout) as { token: string };
  expect(kube.server.object(`${CLUSTERS}/shop`)?.metadata.annotations).toEqual({
    'holdfast.dev/failover': `shop-0001-002@${token}`,
  });
});

test.each([
  [failover, ['shop', '0001'], 'Pass --yes to confirm without a terminal'],
  [
    failover,
    ['shop', '0002'],
    'has no shard or data member 0002; choose one of 0001, shop-0001-001',
  ],
  [failover, ['shop', 'shop-0001-001'], 'shop-0001-001 is already the primary'],
  [restart, ['shop'], 'Pass --yes to confirm without a terminal'],
  [restart, ['shop', 'x'], 'shop has no member x; its members are shop-0001-001'],
  [rebuild, ['shop', 'x'], 'shop has no member x; its members are shop-0001-001'],
])('%# an invalid or unconfirmed request changes nothing', async (subcommand, operands, text) => {
  await expect(kube.run(subcommand, operands)).rejects.toThrow(text);
  expect(kube.server.requests.filter(({ method }) => method !== 'GET')).toEqual([]);
});

function annotation(name: string): string {
  return (
    kube.server.object(`${CLUSTERS}/shop`)?.metadata.annotations?.[`holdfast.dev/${name}`] ?? ''
  );
}

test('restart reports each member when it is back', async () => {
  const members = ['shop-0001-l01', 'shop-0001-002', 'shop-0001-001'].map((name) => ({ name }));
  kube.refuse = () => {
    if (annotation('restart') === '') return null;
    members.shift();
    const command = { name: 'restart', token: annotation('restart').slice(1) };
    const status =
      members.length > 0
        ? { runningCommands: [{ ...command, members }] }
        : { commands: [{ ...command, result: 'Done' }] };
    return { status: 200, body: { ...kube.server.object(`${CLUSTERS}/shop`), status } };
  };
  const { stdout } = await kube.run(restart, ['shop'], { yes: true });
  expect(stdout).toBe(
    'shop-0001-l01 is back (1 of 3)\nshop-0001-002 is back (2 of 3)\nshop-0001-001 is back (3 of 3)\n',
  );
});

test('restart requests only the named members', async () => {
  operatorReports('restart', { result: 'Done' });
  const restarted = ['shop-0001-002', 'shop-0001-l01'];
  const { stdout } = await kube.run(restart, ['shop', ...restarted], { yes: true, output: 'json' });
  expect(JSON.parse(stdout)).toEqual({ restarted });
  expect(annotation('restart')).toMatch(/^shop-0001-002,shop-0001-l01@\w+$/);
});

test('rebuild sends the request and waits until the member is back', async () => {
  operatorReports('rebuild', { result: 'Done' });
  const { stdout } = await kube.run(rebuild, ['shop', 'shop-0001-002'], { yes: true });
  expect(stdout).toContain('shop-0001-002 is back with a new volume');
  expect(annotation('rebuild')).toMatch(/^shop-0001-002@\w+$/);
});

test('a refused rebuild fails with the message from the operator', async () => {
  operatorReports('rebuild', { result: 'Refused: shard 0001 cannot spare shop-0001-002 now' });
  const run = kube.run(rebuild, ['shop', 'shop-0001-002'], { yes: true });
  await expect(run).rejects.toThrow('cannot spare shop-0001-002 now');
});

test('rotate-ca stops waiting when another request replaces its own', async () => {
  kube.refuse = ({ method }) => {
    const cluster = kube.server.object(`${CLUSTERS}/shop`);
    if (method === 'GET' && cluster !== undefined) {
      const annotations = { 'holdfast.dev/rotate-ca': 'peer@other' };
      kube.server.put(CLUSTERS, { ...cluster, metadata: { ...cluster.metadata, annotations } });
    }
    return null;
  };
  await expect(kube.run(rotateCa, ['shop'], { yes: true })).rejects.toThrow('has replaced this');
});

test('rotate-ca reports the result, and rejects an unknown CA', async () => {
  operatorReports('rotate-ca', { result: 'Done' });
  const { stdout } = await kube.run(rotateCa, ['shop', 'peer'], { yes: true });
  expect(stdout).toBe('the rotation is complete\n');
  operatorReports('rotate-ca', { result: 'Refused: the cluster is not formed yet' });
  await expect(kube.run(rotateCa, ['shop'], { yes: true })).rejects.toThrow('not formed yet');
  await expect(kube.run(rotateCa, ['shop', 'root'], { yes: true })).rejects.toThrow(
    'there is no CA root; choose peer or client',
  );
});
