/** Tests that a corrected class or size reaches claims without a volume, and that no other claim is deleted. */
import { expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import type { KubeObject } from '#kube/object.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  created,
  NOW,
  reasonOf,
  running,
  withChangedClaims,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { claimsOf } from './claims.ts';
import { whyPending } from './unbound-claims.ts';

const CLAIMS = ['shop-0001-001-1', 'shop-0001-002-1', 'shop-0001-l01-1'];
const FAST = { storageClassName: 'fast' };
const APPLIED_CLASS = [
  { operation: 'Apply', fieldsV1: { 'f:spec': { 'f:storageClassName': {} } } },
];

interface Difference {
  readonly metadata?: object;
  readonly annotations?: object;
  readonly spec?: object;
  readonly phase?: string;
}

/** Returns a cluster whose pending claims were created for `before`, and whose spec now has `after`. */
function corrected(
  before: object,
  after: object,
  differ: (name: string) => Difference = () => ({}),
): Observed {
  const { cluster, object } = created({ spec: { storage: after } });
  return withChangedClaims(
    { ...running({ spec: { storage: before } }), cluster, object },
    (claim): KubeObject => {
      const { metadata, annotations, spec, phase = 'Pending' } = differ(claim.metadata.name);
      return {
        ...claim,
        metadata: {
          ...claim.metadata,
          creationTimestamp: '2025-12-31T00:00:00Z',
          managedFields: 'storageClassName' in before ? APPLIED_CLASS : [],
          annotations: { ...claim.metadata.annotations, ...annotations },
          ...metadata,
        },
        spec: { ...(claim['spec'] as object), ...spec },
        status: { phase },
      };
    },
  );
}

function deleted(observed: Observed): readonly string[] {
  return plan(observed, NOW).actions.flatMap((action) =>
    action.type === 'delete-unbound-claim' ? [action.claim.metadata.name] : [],
  );
}

test.for([
  [{}, FAST],
  [{ storageClassName: 'absent' }, FAST],
  [{ storageClassName: 'absent' }, {}],
  [{ size: '9Gi' }, { size: '2Gi' }],
  [{}, { size: '2Gi' }],
])('unbound claims for %j are recreated for %j', ([before, after]) => {
  const observed = corrected(before, after);
  expect(deleted(observed)).toEqual(CLAIMS);
  expect(reasonOf(plan(observed, NOW).status, 'Accepted')).toBe('Accepted');
});

test('claims that match the spec are kept, also if Kubernetes has assigned a default class', () => {
  expect(deleted(corrected(FAST, { ...FAST, size: '1024Mi' }))).toEqual([]);
  expect(deleted(corrected({}, {}, () => ({ spec: FAST })))).toEqual([]);
});

test.for<Difference>([
  { phase: 'Bound' },
  { phase: 'Lost' },
  { spec: { volumeName: 'pv' } },
  { spec: { dataSourceRef: { name: 'backup' } } },
  { spec: { selector: {} } },
  { annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } },
  { annotations: { 'volume.kubernetes.io/selected-node': 'node-a' } },
  { annotations: { 'volume.kubernetes.io/storage-provisioner': 'ebs.csi.aws.com' } },
  { annotations: { 'holdfast.dev/cluster-id': 'another' } },
  { metadata: { creationTimestamp: NOW } },
])('a claim with %j is not deleted', (difference) => {
  expect(deleted(corrected({}, { ...FAST, size: '2Gi' }, () => difference))).toEqual([]);
});

test.for([
  [{}, 'no class'],
  [{ storageClassName: 'slow' }, 'slow'],
] as const)(
  'a bound claim for %j keeps its class and is reported, and the other claims get the new class',
  ([before, text]) => {
    const observed = corrected(before, FAST, (name) =>
      name === CLAIMS[2] ? { phase: 'Bound' } : {},
    );
    expect(deleted(observed)).toEqual(CLAIMS.slice(0, 2));
    const live = new Map(observed.live);
    live.delete(`PersistentVolumeClaim/${CLAIMS[0]}`);
    const { status, actions } = plan({ ...observed, live }, NOW);
    expect(status.conditions[0]).toMatchObject({
      reason: 'StorageClassChangeRefused',
      message: expect.stringContaining(`the bound claims ${CLAIMS[2]} (${text}) keep`),
    });
    const claims = actions.flatMap((action) =>
      action.type === 'apply' && CLAIMS.includes(action.manifest.metadata.name)
        ? [action.manifest]
        : [],
    );
    expect(claims).toMatchObject([{ spec: FAST }, { spec: before }]);
  },
);

test('a claim that a provisioner is working on is reported if the class changes', () => {
  const annotations = { 'volume.kubernetes.io/selected-node': 'node-a' };
  const observed = corrected({ storageClassName: 'gp2' }, FAST, () => ({ annotations }));
  expect(plan(observed, NOW).status.conditions[0].message).toMatch(
    /\(gp2\); delete them if they stay Pending/,
  );
});

test('the reason for a pending claim includes the fix', () => {
  const [classless] = claimsOf(corrected({}, {}));
  expect(whyPending(classless, '')).toMatch(
    /shop-0001-001-1 has no StorageClass.*no default class; set spec.storage.storageClassName/,
  );
  const annotations = { 'volume.kubernetes.io/selected-node': 'node-a' };
  const [started] = claimsOf(corrected(FAST, FAST, () => ({ annotations })));
  expect(whyPending(started, '')).toBe('');
  expect(whyPending(started, '', true)).toMatch('no volume was provisioned; repair');
  expect(whyPending(started, 'too large')).toMatch(
    /too large; repair the provisioner.*delete this claim/,
  );
});

test('a claim is deleted only in the version that was observed', async () => {
  const server = new FakeApiServer();
  await server.start();
  const client = new KubeClient({ config: server.config() });
  try {
    const [claim] = claimsOf(corrected({}, FAST));
    const stored = server.put('/api/v1/namespaces/app/persistentvolumeclaims', claim);
    await client.deleteUnchanged(stored);
    const { uid, resourceVersion } = stored.metadata;
    expect(server.requests.at(-1)?.body).toMatchObject({ preconditions: { uid, resourceVersion } });
  } finally {
    client.close();
    await server.stop();
  }
});
