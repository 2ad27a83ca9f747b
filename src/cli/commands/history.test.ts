/** Tests `history` against a fake API server that holds the archiver's objects as the operator builds them. */
import { beforeEach, expect, test, vi } from 'vitest';
import { CONTAINERS } from '#api/names.ts';
import { parseManifest } from '#api/schema/parse.ts';
import type { ArchiverConfig } from '#protocol/backup/archiver.ts';
import { invariant } from '#base/invariant.ts';
import { Kubernetes, PODS } from '#cli/testing/kubernetes.ts';
import { KubeClient } from '#kube/client.ts';
import { type KindName, pathOf } from '#kube/kinds.ts';
import { fieldAt, type KubeObject, stringAt } from '#kube/object.ts';
import { readHistoryQuery } from '#cli/recovery-flags.ts';
import { searchHistory } from '#management/kubernetes/history.ts';
import { archiverSpec } from '#control/resources/archiver.ts';
import { accessTo } from '#control/resources/backup-location.ts';
import {
  companionDeployment,
  companionPolicy,
  companionSecret,
} from '#control/resources/companion.ts';

const JOBS = pathOf('Job', 'app');
const STORE_EGRESS = { ports: [{ port: 443 }] };
const SPEC = {
  pointInTimeRecovery: { retentionDays: 7 },
  backups: { s3: { bucket: 'backups', secretName: 'keys' } },
  backupPods: { podMetadata: { labels: { team: 'shop' } } },
};
const REPORT = {
  type: 'history',
  clusterId: 'id',
  windows: [{ fromMs: 0, toMs: 9000 }],
  events: [{ type: 'delete', shard: '0001', index: 7, timeMs: 5000, detail: 'deleted' }],
  isTruncated: false,
};
const EXITED = { terminated: { exitCode: 0 } };
let kube: Kubernetes;
let cluster: KubeObject;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
  cluster = kube.putCluster({ spec: SPEC });
  for (const object of archiverObjects())
    kube.server.put(pathOf(object.kind as KindName, 'app'), object);
  // The command's signal handlers must not outlive the test.
  vi.spyOn(process, 'on').mockReturnThis();
  return async () => {
    vi.restoreAllMocks();
    await kube.stop();
  };
});

function archiverObjects(): KubeObject[] {
  const parsed = parseManifest('MemoryCluster', cluster);
  invariant(parsed.ok, 'the cluster is valid');
  const { spec } = parsed.value;
  const { backups } = spec;
  const names = { name: 'shop', namespace: 'app', clusterId: 'id' };
  const context = {
    ...names,
    uid: 'id',
    spec,
    clusterDomain: 'cluster.local',
    operatorNamespace: '',
    userId: null,
  };
  const config: ArchiverConfig = {
    ...accessTo(backups),
    cluster: { ...names, shards: [], tlsDir: '' },
    engineVersion: '7.2',
    clusterMode: true,
    durability: 'sync',
    retentionMs: 1,
    intervalMs: 1,
    baseIntervalMs: 1,
    listen: { host: '', port: 0 },
  };
  const archiver = archiverSpec({ config, backups, image: 'holdfast:1' }, [STORE_EGRESS]);
  return [
    companionSecret(context, archiver, { certificate: '', key: '', ca: '' }, ''),
    companionPolicy(context, archiver),
    companionDeployment(context, archiver, ''),
  ];
}

/** Each poll returns a pod in this state, and advances the clock by an hour. */
function jobHasPod(state: object, report: object): void {
  const name = 'shop-history-pod';
  const pod = {
    metadata: { name },
    status: { containerStatuses: [{ name: CONTAINERS.backupJob, state }] },
  };
  kube.logs.set(name, `{"type":"progress"}\n${JSON.stringify(report)}\n`);
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  kube.refuse = ({ path }) => {
    if (path !== PODS) return null;
    nowMs += 3_600_000;
    return { status: 200, body: { metadata: {}, items: [pod] } };
  };
}

function created(): KubeObject[] {
  return kube.server.requests
    .filter(({ method }) => method === 'POST')
    .map(({ body }) => body as KubeObject);
}

function remainingJobs(): KubeObject[] {
  return created().flatMap(({ metadata }) => kube.server.object(`${JOBS}/${metadata.name}`) ?? []);
}

test('history prints the events and the time before each, and deletes its Job', async () => {
  jobHasPod(EXITED, REPORT);
  const { stdout } = await kube.runLine('history shop cart');
  expect(stdout).toContain(
    '1970-01-01T00:00:05.000Z  0001   7      delete  1970-01-01T00:00:04.999Z  deleted\n',
  );
  expect(stdout).toMatch(/holdfast restore shop NAME .*--namespace app --at BEFORE\n$/);
  expect(remainingJobs()).toEqual([]);
});

test("the Job has the archiver's access to the store, but not its certificate, labels or probe", async () => {
  jobHasPod(EXITED, REPORT);
  const { stdout } = await kube.runLine('history shop cart --db 3 -o json');
  expect(JSON.parse(stdout)).toMatchObject({ events: [{ index: 7 }] });
  const [job, policy, secret] = created();
  const { name } = job.metadata;
  const selector = { 'holdfast.dev/courier': name };
  expect(fieldAt(job, 'spec', 'template', 'metadata', 'labels')).toEqual({
    ...selector,
    'app.kubernetes.io/name': 'holdfast-courier',
    team: 'shop',
  });
  expect(JSON.stringify(job)).toMatch(new RegExp(`AWS_ACCESS_KEY_ID.*"secretName":"${name}"`));
  expect(JSON.stringify(job)).not.toMatch(/archiver|Probe|managed-by|sent-by/);
  expect(policy['spec']).toMatchObject({
    podSelector: { matchLabels: selector },
    egress: expect.arrayContaining([STORE_EGRESS]),
  });
  for (const { metadata } of [policy, secret])
    expect(metadata.ownerReferences).toMatchObject([{ kind: 'Job', name }]);
  expect(JSON.parse(stringAt(secret, 'stringData', 'task.json'))).toMatchObject({
    store: { bucket: 'backups' },
    clusterId: 'id',
    key: btoa('cart'),
    database: 3,
  });
});

test.each([
  ['a range is damaged', EXITED, { type: 'failed', message: 'a range is damaged' }],
  ['OOMKilled (exit code 137)', { terminated: { reason: 'OOMKilled', exitCode: 137 } }, {}],
  ['is not running: ErrImagePull', { waiting: { reason: 'ErrImagePull' } }, {}],
])('history reports "%s" and deletes its Job', async (message, state, report) => {
  jobHasPod(state, report);
  await expect(kube.runLine('history shop')).rejects.toThrow(message);
  expect(remainingJobs()).toEqual([]);
});

test('an interrupted search deletes its Job', async () => {
  const client = new KubeClient({ config: kube.server.config() });
  const scope = { client, namespace: 'app', fieldManager: 'test' };
  const search = searchHistory(scope, cluster, readHistoryQuery({}, 'cart'), AbortSignal.abort());
  await expect(search).rejects.toThrow('interrupted');
  expect(remainingJobs()).toEqual([]);
});

test.each([
  ['GET', 'get', 'secrets'],
  ['POST', 'create', 'jobs'],
  ['POST', 'create', 'networkpolicies'],
])(
  'a denied %s names the permission to %s %s, and leaves no Job',
  async (denied, verb, resource) => {
    const message = `User "ann" cannot ${verb} resource "${resource}" in the namespace "app"`;
    kube.refuse = ({ method, path }) =>
      method === denied && path.includes(resource) ? { status: 403, body: { message } } : null;
    await expect(kube.runLine('history shop')).rejects.toMatchObject({
      message: expect.stringContaining(
        `history of shop: user ann lacks permission to ${verb} ${resource}`,
      ),
      exitCode: 3,
    });
    expect(remainingJobs()).toEqual([]);
  },
);

test('a key that is not UTF-8 must be passed in hexadecimal', () => {
  expect(() => readHistoryQuery({}, '\ufffd')).toThrow('--hex');
  expect(() => readHistoryQuery({ hex: true }, 'ff0')).toThrow('pairs');
  expect(readHistoryQuery({ hex: true }, 'ff00').key).toBe('/wA=');
});
