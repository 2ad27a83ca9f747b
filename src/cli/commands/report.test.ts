/** Plants secrets in every input of a report and checks that the report keeps only the diagnostic data. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CLUSTERS, EVENTS, Kubernetes, PODS } from '#cli/testing/kubernetes.ts';
import { report } from './report.ts';

const SECRET = 'pl4nted/se"cret+value';
const ENCODED = Buffer.from(SECRET).toString('base64');
/** These values are in no Secret, so only their position identifies them as secrets. */
const UNKNOWN = ['variable-0451', 'login-0452', 'signature-0453', 'field-0454', 'digest-0455'];
const PEM = '-----BEGIN PRIVATE KEY-----\nMIIkey0456\n-----END PRIVATE KEY-----';

test('a report has objects, events, logs and metrics, and no planted secret', async () => {
  const kube = new Kubernetes();
  await kube.start();
  onTestFinished(() => kube.stop());
  const [variable, login, signature, field, digest] = UNKNOWN;
  const url = `redis://app:${login}@shop:6379/?X-Amz-Signature=${signature}&a=b`;
  const cluster = kube.putCluster();
  const annotations = {
    'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify({ a: variable }),
    note: `${url} ${SECRET}`,
  };
  const spec = { ...(cluster['spec'] as object), parameters: { requirepass: field } };
  kube.server.put(CLUSTERS, { ...cluster, spec, metadata: { ...cluster.metadata, annotations } });
  const pod = kube.server.object(`${PODS}/shop-0001-001-0`);
  if (pod === undefined) throw new Error('the fixture created no pod');
  const env = [
    { name: 'A', value: variable },
    { name: 'B', valueFrom: { secretKeyRef: { name: 'secret', key: 'password' } } },
  ];
  const args = ['node', '--url', url, PEM, ENCODED];
  kube.server.put(PODS, { ...pod, spec: { containers: [{ name: 'holdfast', env, args }] } });
  const labels = { 'holdfast.dev/cluster': 'shop' };
  kube.server.put('/api/v1/namespaces/app/secrets', {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'secret', namespace: 'app', labels, annotations },
    data: { password: ENCODED, release: Buffer.alloc(900_000, 'x').toString('base64') },
  });
  kube.server.put('/apis/holdfast.dev/v1alpha1/namespaces/app/users', {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'User',
    metadata: { name: 'app-user', namespace: 'app' },
    spec: { accessString: `on ~* +@all >${digest}` },
  });
  kube.server.put(EVENTS, {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { name: 'shop.1', namespace: 'app' },
    regarding: { kind: 'MemoryCluster', name: 'shop' },
    note: `refused ${SECRET}`,
  });
  const log = JSON.stringify({ level: 30, msg: `got ${SECRET}`, url, password: field });
  kube.logs.set('shop-0001-001-0', `${log}\nAuthorization: Bearer ${variable}\n${PEM}\n`);
  kube.metrics.set('shop-0001-001-0', 'holdfast_keys 3\n');

  const file = join(kube.folder, 'report.tar.gz');
  const { stdout } = await kube.run(report, ['shop'], { file });
  expect(stdout).toContain(`${file}: `);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  execFileSync('tar', ['-xzf', file, '-C', kube.folder]);
  const folder = join(kube.folder, 'shop-report');
  const found = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  for (const path of [
    'status.txt',
    'events.json',
    'objects/MemoryCluster/shop.json',
    'objects/Pod/shop-0001-001-0.json',
    'objects/Secret/secret.json',
    'objects/User/app-user.json',
    'logs/shop-0001-001.log',
    'metrics/shop-0001-001.txt',
  ]) {
    expect(found).toContain(path);
  }
  const texts = found
    .map((path) => join(folder, path))
    .filter((path) => statSync(path).isFile())
    .map((path) => readFileSync(path, 'utf8'));
  const all = texts.join('\n');
  const forms = [SECRET, ENCODED, JSON.stringify(SECRET).slice(1, -1), 'key0456', ...UNKNOWN];
  expect(forms.filter((secret) => all.includes(secret))).toEqual([]);
  // The diagnostic data is preserved.
  expect(all).toContain('"secretKeyRef"');
  expect(all).toContain('"password"');
  expect(all).toContain('@shop:6379/?X-Amz-Signature=(redacted)&a=b');
  expect(all).toContain('on ~* +@all >(redacted)');
  expect(all).toContain('shop is healthy');
});
