/** Tests `connect` with stub scripts for kubectl and redis-cli that record their arguments. */
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CLUSTERS, Kubernetes } from '#cli/testing/kubernetes.ts';
import { connect } from './connect.ts';

const HOLDFAST_API = '/apis/holdfast.dev/v1alpha1/namespaces/app';
const PASSWORD = 'a "long" $password';
let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
  const calls = join(kube.folder, 'calls');
  plant(
    'kubectl',
    `echo "$@" >>'${calls}'\nwhile [ "$1" != -- ]; do shift; done\nshift\nexec "$@"`,
  );
  plant(
    'redis-cli',
    `{ echo "$@"; echo "$REDISCLI_AUTH"; } >'${join(kube.folder, 'recorded')}'\nexit 7`,
  );
  vi.stubEnv('PATH', `${kube.folder}${delimiter}${process.env['PATH']}`);
});

afterEach(async () => {
  vi.unstubAllEnvs();
  await kube.stop();
});

function plant(name: string, script: string): void {
  const file = join(kube.folder, name);
  writeFileSync(file, `#!/bin/sh\n${script}\n`);
  chmodSync(file, 0o755);
}

function read(name: string): string {
  return readFileSync(join(kube.folder, name), 'utf8');
}

function putUser(): void {
  const object = (kind: string, name: string, spec: object) => ({
    apiVersion: 'holdfast.dev/v1alpha1',
    kind,
    metadata: { name, namespace: 'app' },
    spec,
  });
  const cluster = kube.putCluster();
  const spec = { ...(cluster['spec'] as object), aclName: 'staff' };
  kube.server.put(CLUSTERS, { ...cluster, spec });
  kube.server.put(
    `${HOLDFAST_API}/acls`,
    object('ACL', 'staff', { userNames: ['default', 'app-user'] }),
  );
  const passwords = [{ name: 'secret', key: 'password' }];
  const user = object('User', 'app-user', { authenticationMode: { type: 'password', passwords } });
  kube.server.put(`${HOLDFAST_API}/users`, user);
  const data = { password: Buffer.from(PASSWORD).toString('base64') };
  const metadata = { name: 'secret', namespace: 'app' };
  kube.server.put('/api/v1/namespaces/app/secrets', {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata,
    data,
  });
}

test('connect uses no login for an open cluster and returns the exit code of redis-cli', async () => {
  kube.putCluster();
  const { exitCode } = await kube.run(connect, ['shop', 'get', 'greeting']);
  expect(exitCode).toBe(7);
  expect(read('calls')).toContain(
    '--namespace app exec -i shop-0001-001-0 -c holdfast -- redis-cli',
  );
  expect(read('recorded')).toBe('-p 6379 -c --tls --cacert /tls/client/ca.crt get greeting\n\n');
});

test('connect runs in the primary after a failover', async () => {
  kube.putCluster();
  const pod = kube.putPod('shop-0001-002');
  const labels = { ...pod.metadata.labels, 'holdfast.dev/role': 'primary' };
  kube.server.put('/api/v1/namespaces/app/pods', { ...pod, metadata: { ...pod.metadata, labels } });
  await kube.run(connect, ['shop', 'flushall']);
  expect(read('calls')).toContain('exec -i shop-0001-002-0');
});

test('connect warns if the cluster requires a client certificate', async () => {
  kube.putCluster({ spec: { tls: { clientAuth: 'Required' } } });
  expect((await kube.run(connect, ['shop', 'ping'])).stderr).toContain('tls.clientAuth: Required');
});

test('the password from the Secret reaches redis-cli but appears in no argument', async () => {
  putUser();
  await kube.run(connect, ['shop', 'ping']);
  const [args, password] = read('recorded').split('\n');
  expect(args).toBe('-p 6379 -c --tls --cacert /tls/client/ca.crt --user app-user ping');
  expect(password).toBe(PASSWORD);
  expect(read('calls')).not.toContain('long');
  const [pipe = 'none'] = /\/tmp\/holdfast-[0-9a-f]{8}-[-0-9a-f]+/.exec(read('calls')) ?? [];
  expect(pipe).not.toBe('none');
  expect(existsSync(pipe)).toBe(false);
});

test('redis-cli prompts for the password if the Secret cannot be read', async () => {
  putUser();
  kube.refuse = ({ path }) =>
    path.includes('/secrets') ? { status: 403, body: { reason: 'Forbidden' } } : null;
  await kube.run(connect, ['shop']);
  expect(read('recorded')).toContain('--user app-user --askpass\n');
});

test('connect falls back to a member that is not ready, and fails if none is running', async () => {
  kube.putCluster();
  const members = ['shop-0001-001', 'shop-0001-002'];
  const waiting = {
    containerStatuses: [
      { name: 'a-proxy' },
      { name: 'holdfast', state: { waiting: { reason: 'ImagePullBackOff' } } },
    ],
  };
  for (const member of members) kube.putPod(member, waiting);
  await expect(kube.run(connect, ['shop'])).rejects.toThrow('no member of shop is running');
  kube.putPod(members[1], {});
  await kube.run(connect, ['shop']);
  expect(read('recorded')).toContain('-p 6379');
});
