/** Tests writing and observing companions, with an in-memory API server and a status server on loopback. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { ANNOTATIONS, COMPANION_CONFIG_FILE, LABELS } from '#api/names.ts';
import { KubeClient } from '#kube/client.ts';
import { type KindName, pathOf } from '#kube/kinds.ts';
import { fieldAt, type KubeObject, listAt } from '#kube/object.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { emptyCaches } from '#operator/controllers/caches.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { ArchiverObserver } from '#operator/controllers/memorycluster/archive/archiver-observer.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { Authorities } from '#operator/controllers/memorycluster/security/authorities.ts';
import { CertificateStore } from '#operator/controllers/memorycluster/security/certificates.ts';
import { archived, archiverStatus } from '#operator/controllers/memorycluster/testing/archived.ts';
import { envWithClient } from '#operator/controllers/memorycluster/testing/context.ts';
import {
  FollowingCluster,
  REDIS_SPEC,
} from '#operator/controllers/memorycluster/testing/following.ts';
import { CLUSTER_ID, NOW } from '#operator/controllers/memorycluster/testing/observations.ts';
import { secretText } from '#operator/controllers/secrets.ts';
import { backupJobUri, replicatorUri } from '#control/pki/certificate.ts';
import { inspect, signerOf } from '#control/pki/inspect.ts';
import { splitBundle } from '#control/pki/rotation.ts';
import { encryptionKeyProblem } from '#control/resources/encryption-key.ts';
import { CompanionObjects } from './objects.ts';

let server: FakeApiServer;
let env: ControllerEnv;
let objects: CompanionObjects;
let nowMs: number;

function planned(spec: object = {}) {
  const observed = archived(spec);
  const { context, actions, status } = plan(observed, NOW);
  const action = actions.find((one) => one.type === 'apply-archiver');
  if (context === null || action === undefined || !observed.cluster.ok)
    throw new Error('no archiver is planned');
  return { context, action, cluster: { ...observed.cluster.value, status } };
}

const { context: CONTEXT } = planned();

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  env = { ...envWithClient(new KubeClient({ config: server.config() })), caches: emptyCaches() };
  nowMs = 0;
  objects = new CompanionObjects(env, new CertificateStore(env, 'cluster.local'), () => nowMs);
  await new Authorities(env).make(CONTEXT, 'peer', CLUSTER_ID);
});

afterEach(async () => {
  vi.useRealTimers();
  env.client.close();
  await server.stop();
});

/** Applies the archiver after `elapsedMs`, and returns the kinds that were written. */
async function apply(spec: object = {}, elapsedMs = 0): Promise<readonly unknown[]> {
  const { context, action } = planned(spec);
  nowMs += elapsedMs;
  server.requests.length = 0;
  await objects.apply(context, action);
  return server.requests
    .filter(({ method }) => method !== 'GET')
    .map(({ path }) => path.split('/').at(-2));
}

function at(kind: KindName, name = 'shop-archiver'): KubeObject | null {
  return server.object(pathOf(kind, 'app', name)) ?? null;
}

function put(kind: KindName, name: string, fields: object, labels = {}): KubeObject {
  const metadata = { name, namespace: 'app', labels };
  return server.put(pathOf(kind, 'app'), { apiVersion: 'v1', kind, metadata, ...fields });
}

function startPod(): void {
  const status = { phase: 'Running', podIP: '127.0.0.1' };
  env.caches.Pod.set(put('Pod', 'archiver', { status }, { [LABELS.archiver]: 'shop' }));
}

const file = (name: string): string => secretText(at('Secret'), name);

test('the pod has the settings and identity of a backup job, and no label that selects members', async () => {
  const backupPods = {
    podMetadata: { labels: { team: 'a' } },
    resources: { limits: { memory: '1Gi' } },
  };
  expect(await apply({ backupPods, serviceAccountName: 'writer' })).toEqual([
    'networkpolicies',
    'secrets',
    'deployments',
  ]);
  const template = fieldAt(at('Deployment'), 'spec', 'template');
  expect(template).toMatchObject({
    metadata: {
      labels: { team: 'a', [LABELS.backupJobOf]: 'shop', [LABELS.name]: 'holdfast-archiver' },
    },
    spec: {
      serviceAccountName: 'writer',
      securityContext: { runAsNonRoot: true },
      containers: [{ resources: backupPods.resources }],
    },
  });
  expect(fieldAt(template, 'metadata', 'labels', LABELS.cluster)).toBeUndefined();
  expect(inspect(file('tls.crt')).uris).toEqual([backupJobUri(CLUSTER_ID)]);
});

test('an unchanged archiver causes no writes, and new credentials replace its pod', async () => {
  await apply();
  await apply();
  expect(server.requests).toEqual([]);
  expect(await apply({}, 20_000)).toEqual([]);
  put('Secret', 'keys', { data: { AWS_ACCESS_KEY_ID: btoa('other') } });
  expect(await apply({}, 20_000)).toEqual(['deployments']);
});

test('a new configuration reaches the running pod', async () => {
  await apply();
  startPod();
  const spec = { pointInTimeRecovery: { retentionDays: 1 } };
  expect([...(await apply(spec)), ...(await apply(spec))]).toEqual(['secrets', 'pods']);
  expect(at('Pod', 'archiver')?.metadata.annotations).toEqual({
    [ANNOTATIONS.certificates]: at('Secret')?.metadata.resourceVersion,
  });
});

test('the certificate follows a CA rotation and is renewed, without a new pod', async () => {
  await apply();
  for (const step of ['begin', 'adopt', 'drop'] as const) {
    await new Authorities(env).rotate(CONTEXT, {
      type: 'rotate-ca',
      ca: 'peer',
      step,
      token: '',
      time: NOW,
    });
    expect(await apply({}, 20_000)).toEqual(['secrets']);
    expect(splitBundle(file('ca.crt'))).toHaveLength(step === 'drop' ? 1 : 2);
    expect(
      signerOf(file('tls.crt'), secretText(at('Secret', 'shop-peer-ca'), 'tls.crt')),
    ).not.toBeNull();
  }
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 61 * 86_400_000 });
  expect(await apply({}, 20_000)).toEqual(['secrets']);
});

test('the Secret and the NetworkPolicy are deleted after the pod has ended', async () => {
  const existing = (): readonly boolean[] =>
    [at('Deployment'), at('Secret'), at('NetworkPolicy', 'shop.archiver')].map(Boolean);
  await apply();
  startPod();
  await objects.delete(CONTEXT, 'archiver');
  expect(existing()).toEqual([false, true, true]);
  env.caches.Pod.remove('app/archiver');
  await objects.delete(CONTEXT, 'archiver');
  expect(existing()).toEqual([false, false, false]);
});

test("another owner's Deployment with the same name is neither changed nor deleted", async () => {
  const foreign = put('Deployment', 'shop-archiver', {});
  await expect(apply()).rejects.toThrow('shop-archiver');
  await objects.delete(CONTEXT, 'archiver');
  expect(at('Deployment')).toEqual(foreign);
});

/** Starts a pod whose port is served by `listener`, and returns a function that observes it. */
async function observing(listener: RequestListener, spec: object = {}) {
  const archiver = createServer(listener).listen(0, '127.0.0.1');
  await once(archiver, 'listening');
  onTestFinished(() => archiver.close().closeAllConnections());
  startPod();
  const observer = new ArchiverObserver(env, (archiver.address() as AddressInfo).port, () => nowMs);
  const { cluster } = planned(spec);
  return () => observer.observe('app/shop', cluster, true);
}

test('an invalid status is ignored, and is reported if it lasts', async () => {
  let status = archiverStatus();
  const observe = await observing((_, response) => response.end(JSON.stringify(status)));
  await expect.poll(observe).toMatchObject({ status, problem: '' });
  status = archiverStatus(1e20);
  await expect.poll(observe).toMatchObject({ status: null, problem: '' });
  nowMs += 45_000;
  expect((await observe())?.problem).toContain('unknown format');
});

test('reconciles continue while one request to the archiver is unanswered', async () => {
  const answers: (() => void)[] = [];
  const observe = await observing((_, response) =>
    answers.push(() => response.end(JSON.stringify(archiverStatus()))),
  );
  expect([await observe(), await observe()]).toMatchObject([{ status: null }, { status: null }]);
  await expect.poll(() => answers).toHaveLength(1);
  answers[0]();
  await expect.poll(observe).toMatchObject({ status: archiverStatus() });
});

test('only an existing ReadWriteMany claim can hold an archive', async () => {
  const observe = await observing((_, response) => response.end(), {
    backups: { volumeClaim: { name: 'shared' } },
  });
  const problems = [(await observe())?.claimProblem];
  for (const mode of ['ReadWriteOnce', 'ReadWriteMany']) {
    put('PersistentVolumeClaim', 'shared', { spec: { accessModes: [mode] } });
    nowMs += 20_000;
    problems.push((await observe())?.claimProblem);
  }
  expect(problems).toEqual(['claim shared does not exist', 'claim shared is ReadWriteOnce', '']);
});

test('a replicator has its own identity, and keeps its spool and key until it is deleted', async () => {
  const cluster = new FollowingCluster(1);
  cluster.spec = REDIS_SPEC;
  const { context, actions } = cluster.reconcile();
  const action = actions.find((one) => one.type === 'apply-replicator');
  if (context === null || action === undefined) throw new Error('no replicator is planned');
  const name = 'shop-replicator';
  const existing = (): readonly string[] =>
    (['Deployment', 'Secret', 'PersistentVolumeClaim'] as const).filter((kind) => at(kind, name));
  await objects.apply(context, action);
  const key = secretText(at('Secret', name), 'spool.key');
  expect(encryptionKeyProblem(key)).toBeNull();
  expect(inspect(secretText(at('Secret', name), 'tls.crt')).uris).toEqual([
    replicatorUri(CLUSTER_ID),
  ]);
  expect(at('PersistentVolumeClaim', name)?.metadata.labels?.[LABELS.cluster]).toBeUndefined();
  await objects.stop(context, 'replicator');
  expect(existing()).toEqual(['Secret', 'PersistentVolumeClaim']);
  await objects.apply(context, action);
  expect(existing()).toContain('Deployment');
  expect(secretText(at('Secret', name), 'spool.key')).toBe(key);
  await objects.delete(context, 'replicator');
  expect(existing()).toEqual([]);
});

test('a bound spool claim keeps its StorageClass if the spec names another', async () => {
  const cluster = new FollowingCluster(1);
  cluster.spec = { ...REDIS_SPEC, storage: { storageClassName: 'new' } };
  const { context, actions } = cluster.reconcile();
  const action = actions.find((one) => one.type === 'apply-replicator');
  if (context === null || action === undefined) throw new Error('no replicator is planned');
  await objects.apply(context, action);
  const claim = at('PersistentVolumeClaim', 'shop-replicator');
  if (claim === null) throw new Error('no spool claim is created');
  const fieldsV1 = { 'f:spec': { 'f:storageClassName': {} } };
  env.caches.PersistentVolumeClaim.set(
    server.put(pathOf('PersistentVolumeClaim', 'app'), {
      ...claim,
      metadata: { ...claim.metadata, managedFields: [{ operation: 'Apply', fieldsV1 }] },
      spec: { ...(claim['spec'] as object), storageClassName: 'old' },
      status: { phase: 'Bound' },
    }),
  );
  nowMs += 20_000;
  await objects.apply(context, action);
  expect(at('PersistentVolumeClaim', 'shop-replicator')).toMatchObject({
    spec: { storageClassName: 'old' },
  });
});

test("a standby's companions get both locations, and start without the Secret of the second", async () => {
  const cluster = new FollowingCluster(1);
  cluster.spec = {
    backups: { s3: { bucket: 'west', secretName: 'west' } },
    follow: {
      archive: { clusterName: 'b', backups: { s3: { bucket: 'east', secretName: 'east' } } },
    },
  };
  const { context, actions } = cluster.settle();
  for (const action of actions) {
    if (action.type === 'apply-archiver' || action.type === 'apply-replicator')
      await objects.apply(context ?? CONTEXT, action);
  }
  const own = { bucket: 'west', variablePrefix: 'TARGET_' };
  const other = { bucket: 'east', variablePrefix: 'SOURCE_' };
  for (const [name, config, required] of [
    ['shop-archiver', { store: own, peerStore: other }, 'west'],
    ['shop-replicator', { source: { store: other, ownStore: own } }, 'east'],
  ] as const) {
    expect(JSON.parse(secretText(at('Secret', name), COMPANION_CONFIG_FILE))).toMatchObject(config);
    const [container] = listAt(at('Deployment', name), 'spec', 'template', 'spec', 'containers');
    const secrets = listAt(container, 'env')
      .map((variable) => fieldAt(variable, 'valueFrom', 'secretKeyRef'))
      .filter((reference) => fieldAt(reference, 'optional') !== true)
      .map((reference) => fieldAt(reference, 'name'));
    expect(secrets).toEqual([required, required]);
  }
});
