/** Checks what the operator repairs, refuses and reports after an administrator edits or deletes its objects. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { fieldAt, type KubeObject } from '#kube/object.ts';
import { API, Namespace, secret } from './cluster.ts';
import { Administrator, CLAIMS, referenceOf } from './mistakes/administrator.ts';
import { type Baseline, baselineOf, converge, printEvidence } from './mistakes/convergence.ts';
import { RecordingWriter } from './mistakes/recording-writer.ts';

const POLL = { timeout: 180_000, interval: 1000 };
const MEMBERS = 'holdfast.dev/cluster=shop';

let namespace: Namespace;
let admin: Administrator;
let baseline: Baseline;
let writer: RecordingWriter;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-repairs');
  admin = new Administrator(namespace, { numShards: 1 });
  await admin.create();
  baseline = await baselineOf(admin);
  writer = await RecordingWriter.start(namespace);
  await writer.advance(50);
});

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await printEvidence(admin);
});

afterAll(() => namespace.drop());

async function fieldsOf(kind: string, ...path: string[]): Promise<unknown[]> {
  return (await admin.discover(kind)).map((object) => fieldAt(object, ...path));
}

async function expectCondition(object: string, type: string, text: string): Promise<void> {
  const path = `jsonpath={.status.conditions[?(@.type=="${type}")]}`;
  await expect.poll(() => namespace.kubectl('get', object, '-o', path), POLL).toContain(text);
}

test('rebuilt records and certificates report no new shard or voter', async () => {
  const lost = await admin.discover('configmaps', 'secrets');
  const rebuilt = lost.filter(({ metadata }) => metadata.name !== 'shop-client-ca');
  await admin.run(['delete', ...rebuilt.map(referenceOf)]);
  await converge(admin, baseline, false);
  const reasons = await namespace.eventReasons('MemoryCluster', 'shop');
  expect(reasons.filter((one) => /^(ShardFormed|Member(Added|Replaced))$/.test(one))).toEqual([
    'ShardFormed',
  ]);
});

test.for([
  ['update strategy', '/spec/updateStrategy', { type: 'RollingUpdate' }],
  ['pod template', '/spec/template/spec/containers/0/args', ['--mistyped']],
] as const)('an edited %s is reset, and no member restarts', async ([, path, value]) => {
  const [specs, pods] = [
    await fieldsOf('statefulsets', 'spec'),
    await fieldsOf('pods', 'metadata', 'uid'),
  ];
  const patch = JSON.stringify([{ op: 'replace', path, value }]);
  await admin.run([
    'patch',
    ...(await admin.discover('statefulsets')).map(referenceOf),
    '--type=json',
    '-p',
    patch,
  ]);
  await expect.poll(() => fieldsOf('statefulsets', 'spec'), POLL).toEqual(specs);
  await converge(admin, baseline, false);
  expect(await fieldsOf('pods', 'metadata', 'uid')).toEqual(pods);
});

test('a claim that was restored with the annotation of an empty volume is corrected', async () => {
  await admin.run(['annotate', '--overwrite', CLAIMS, '-l', MEMBERS, 'holdfast.dev/empty=true']);
  await expect
    .poll(() => fieldsOf(CLAIMS, 'metadata', 'annotations', 'holdfast.dev/empty'), POLL)
    .not.toContain('true');
});

test('a change to Retain releases the claims of a paused cluster', async () => {
  const patch = (spec: object) =>
    admin.run(['patch', 'memorycluster', 'shop', '--type=merge', '-p', JSON.stringify({ spec })]);
  const owned = async () =>
    (await fieldsOf(CLAIMS, 'metadata', 'ownerReferences')).filter(Boolean).length;
  await patch({ storage: { reclaimPolicy: 'Delete' } });
  await expect.poll(owned, POLL).toBe(3);
  await patch({ paused: true, storage: { reclaimPolicy: 'Retain' } });
  await expect.poll(owned, POLL).toBe(0);
  await patch({ paused: false });
});

test('deleted claims are replaced only after the deleted encryption Secret is back', async () => {
  const { data } = await namespace.get<KubeObject & { data: { key: string } }>(
    'secret',
    'disk-key',
  );
  const pods = await fieldsOf('pods', 'metadata', 'uid');
  await admin.run(['delete', 'secret', 'disk-key']);
  await expectCondition('memorycluster/shop', 'Restartable', 'KeyMissing');
  await admin.run(['delete', CLAIMS, '-l', MEMBERS, '--wait=false']);
  await expectCondition('memorycluster/shop', 'Restartable', 'ClaimDeleted');
  await expectCondition('memorycluster/shop', 'Stalled', 'Secret disk-key not found');
  await writer.advance(100);
  expect(await fieldsOf('pods', 'metadata', 'uid')).toEqual(pods);
  await namespace.apply(secret('disk-key', { key: atob(data.key) }));
  await converge(admin, baseline, false);
});

test('a Snapshot reports that its claim was deleted', async () => {
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const spec = {
    clusterName: 'shop',
    deletionPolicy: 'Retain',
    backups: { volumeClaim: { name: 'backups' } },
  };
  await namespace.apply(
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'backups' }, spec: claim },
    { apiVersion: API, kind: 'Snapshot', metadata: { name: 'first' }, spec },
  );
  await expectCondition('snapshot/first', 'Ready', '"Complete"');
  await admin.run(['delete', CLAIMS, 'backups']);
  await expectCondition('snapshot/first', 'Ready', 'VolumeMissing');
  await expectCondition('memorycluster/shop', 'BackupHealthy', 'VolumeMissing');
});

test('every acknowledged write is present', async () => {
  await writer.advance(50);
  await writer.stop();
  expect(await writer.verify()).toBeGreaterThanOrEqual(200);
});
