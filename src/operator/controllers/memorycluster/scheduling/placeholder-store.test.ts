/** Tests the placeholder pods that are sent to the API server, and how its rejections are interpreted. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import { fieldAt, type KubeObject } from '#kube/object.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { created, NOW, serving } from '#operator/controllers/memorycluster/testing/observations.ts';
import { inZone } from '#control/resources/affinity.ts';
import { requiredNodeTerms } from './placeholder-pod.ts';
import { PlaceholderStore, RETRY_MS } from './placeholder-store.ts';

let server: FakeApiServer;
let client: KubeClient;
let store: PlaceholderStore;
let nowMs: number;

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  client = new KubeClient({ config: server.config() });
  nowMs = 0;
  store = new PlaceholderStore(client, () => nowMs);
});

afterEach(async () => {
  client.close();
  await server.stop();
});

/** Creates the replica's placeholder for a change from 512Mi to 1Gi, and returns the pods that were submitted. */
async function create(overrides: object = {}): Promise<readonly KubeObject[]> {
  const podMetadata = { labels: { team: 'shop' } };
  const scheduling = { nodeSelector: { pool: 'large' } };
  const spec = { resources: { limits: { memory: '1Gi' } }, podMetadata, scheduling };
  const { cluster, object } = created({ spec });
  const { context, actions } = plan({ ...serving(), cluster, object }, NOW);
  const action = actions.find(({ type }) => type === 'create-placeholders');
  if (context === null || action?.type !== 'create-placeholders')
    throw new Error('nothing is planned');
  server.requests.length = 0;
  await store.create(context, [{ ...action.requests[0], ...overrides }]);
  const posts = server.requests.filter(
    ({ method, query }) => method === 'POST' && !query.has('dryRun'),
  );
  return posts.map(({ body }) => body as KubeObject);
}

function reject(isDryRun: boolean, message: string): void {
  server.fault = ({ method, query }, response) => {
    if (method !== 'POST' || query.has('dryRun') !== isDryRun) return null;
    response.writeHead(403).end(JSON.stringify({ message }));
    return 'handled';
  };
}

test("a placeholder has the member's constraints, but none of its labels, ports or volumes", async () => {
  const [pod] = await create();
  expect(pod.metadata.labels).toEqual({
    'app.kubernetes.io/managed-by': 'holdfast-operator',
    'holdfast.dev/placeholder': 'shop',
  });
  expect(pod).toMatchObject({
    metadata: { ownerReferences: [{ uid: 'uid-shop' }] },
    spec: { nodeSelector: { pool: 'large' } },
  });
  expect(requiredNodeTerms(pod['spec'])).toMatchObject([
    { ...inZone('zone-b'), matchFields: [{ values: ['node-b'] }] },
  ]);
  expect(JSON.stringify(pod)).not.toMatch(/"(volumes|ports)"/);
});

test('a placeholder for another node has the topology of the volume, if that can be read', async () => {
  const rack = { key: 'rack', operator: 'In', values: ['7'] };
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions: [rack] }] } };
  server.put('/api/v1/persistentvolumes', {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'pv' },
    spec: { nodeAffinity },
  });
  const termsFor = async (volume: string): Promise<unknown> =>
    requiredNodeTerms((await create({ volume, nodeTerms: [] }))[0]['spec']);
  expect(await termsFor('pv')).toMatchObject([
    { matchExpressions: [{ values: ['zone-b'] }, rack] },
  ]);
  expect(await termsFor('unreadable')).toEqual([inZone('zone-b')]);
});

const QUOTA = 'pods "x" is forbidden: exceeded quota: q, requested: ';

test.for([
  [
    `${QUOTA}requests.memory=1Gi, used: requests.memory=1Gi, limited: requests.memory=1536Mi`,
    undefined,
  ],
  [
    `${QUOTA}requests.memory=1Gi, used: requests.memory=1Gi, limited: requests.memory=1535Mi`,
    'member',
  ],
  [`${QUOTA}cpu=100m,pods=1, used: cpu=300m,pods=3, limited: cpu=300m,pods=3`, undefined],
  [
    `${QUOTA}limits.memory=1Gi,pods=1, used: limits.memory=1Gi,pods=3, limited: limits.memory=1Gi,pods=3`,
    'member',
  ],
  ['maximum memory usage per Container is 600Mi, but limit is 1Gi', 'member'],
  ['User "operator" cannot create resource "pods" in API group ""', 'placeholder'],
] as const)('the dry run result %s is a refusal of: %s', async ([message, of]) => {
  reject(true, message);
  expect(await create()).toHaveLength(of === undefined ? 1 : 0);
  expect([...store.refusals('app/shop').values()].at(0)?.of).toBe(of);
});

test("a placeholder is raised to a LimitRange's minimum, and retried only after a delay", async () => {
  reject(false, 'minimum cpu usage per Container is 10m, but request is 0');
  const [, second] = await create();
  expect(fieldAt(second, 'spec', 'containers')).toMatchObject([
    { resources: { requests: { cpu: '10m', memory: '512Mi' } } },
  ]);
  server.fault = () => null;
  expect(await create()).toEqual([]);
  nowMs = RETRY_MS;
  expect(await create()).toHaveLength(1);
  expect(store.refusals('app/shop').size).toBe(0);
});
