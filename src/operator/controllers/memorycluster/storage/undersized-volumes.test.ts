/** Tests the replacement of volumes that cannot be expanded. At most one disk is missing at any time. */
import { expect, test } from 'vitest';
import { LABELS } from '#api/names.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  created,
  summarizeActions,
  plannedChanges,
  NOW,
  reasonOf,
  serving,
  withChangedClaims,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const [PRIMARY, REPLICA, LOG] = ['shop-0001-001', 'shop-0001-002', 'shop-0001-l01'];
const CANNOT =
  'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize';

/** The spec requests `size`, and expansion was rejected for the claims of the members in `small`. */
function refused({
  small = [PRIMARY, REPLICA, LOG],
  message = CANNOT,
  size = '20Gi',
  reclaimPolicy = 'Retain',
  isProvisioned = true,
  annotation = 'storage-provisioner',
  maintenanceWindow = '',
} = {}): Observed {
  const base = serving({ spec: { storage: { size: '10Gi' } } });
  const { cluster, object } = created({
    spec: { storage: { size, reclaimPolicy }, maintenanceWindow },
    generation: 2,
  });
  const applyErrors = small.map(
    (name) => ({ reason: 'Refused', object: `PersistentVolumeClaim/${name}-1`, message }) as const,
  );
  const origin = isProvisioned ? { [`volume.kubernetes.io/${annotation}`]: 'local' } : {};
  return withChangedClaims({ ...base, cluster, object, applyErrors }, ({ metadata, ...claim }) => ({
    ...claim,
    metadata: { ...metadata, annotations: { ...metadata.annotations, ...origin } },
    status: { capacity: { storage: small.includes(metadata.name.slice(0, -2)) ? '10Gi' : size } },
  }));
}

function withRetiredClaim(observed: Observed, member: string): Observed {
  return withChangedClaims(observed, (claim) => {
    const { metadata } = claim;
    const labels = { ...metadata.labels, [LABELS.retired]: 'outgrown' };
    return metadata.name === `${member}-1`
      ? { ...claim, metadata: { ...metadata, labels } }
      : claim;
  });
}

/** Returns the actions that retire or delete existing claims. */
function claimActions(observed: Observed): readonly string[] {
  return summarizeActions(plan(observed, NOW)).filter((line) =>
    /^(mark-retired|remove-object)/.test(line),
  );
}

test('claims are retired one at a time, log members first and the primary last', () => {
  expect(claimActions(refused())).toEqual([`mark-retired ${LOG}-1`]);
  expect(claimActions(refused({ small: [PRIMARY, REPLICA] }))).toEqual([
    `mark-retired ${REPLICA}-1`,
  ]);
  expect(claimActions(refused({ small: [PRIMARY] }))).toEqual([`mark-retired ${PRIMARY}-1`]);
});

test('a claim that was provisioned before Kubernetes named its provisioner is replaced too', () => {
  expect(claimActions(refused({ annotation: 'selected-node' }))).toEqual([`mark-retired ${LOG}-1`]);
});

test('the replacement is reported as Reconciling, not as Stalled', () => {
  const { status, events } = plan(refused(), NOW);
  expect(reasonOf(status, 'Reconciling')).toBe('ReplacingVolumes');
  expect(reasonOf(status, 'Stalled')).toBe('');
  expect(events.map(({ reason }) => reason)).toContain('VolumeOutgrown');
  expect(reasonOf(plan(withRetiredClaim(refused(), LOG), NOW).status, 'Stalled')).toBe('');
});

test('the member is evicted to a new claim, and meanwhile no other claim is retired and the old one is kept', () => {
  const result = plan(withRetiredClaim(refused({ reclaimPolicy: 'Delete' }), LOG), NOW);
  expect(summarizeActions(result)).toContain(`apply PersistentVolumeClaim ${LOG}-2`);
  expect(plannedChanges(result).filter((line) => !line.startsWith('keep-ca'))).toEqual([
    `apply StatefulSet ${LOG}`,
    `restart-pod ${LOG}-0`,
  ]);
});

test('a primary switches over first', () => {
  const lines = plannedChanges(plan(withRetiredClaim(refused({ small: [PRIMARY] }), PRIMARY), NOW));
  expect(lines).toContain(`switchover ${PRIMARY}`);
  expect(lines.join()).not.toContain('restart-pod');
});

test.each<[string, string, Parameters<typeof changed>[2]]>([
  ['a member is not ready', REPLICA, { ready: false }],
  ['a new disk has no vote yet', REPLICA, { memberId: 'new' }],
  ['the shard has no leader', PRIMARY, { role: 'replica', lease: false }],
  ['no follower has caught up', PRIMARY, { followers: [] }],
])('no claim is retired while %s', (_, member, status) => {
  expect(claimActions(withMember(refused(), changed(refused(), member, status)))).toEqual([]);
});

test.each([
  ['a quota rejects the expansion', { message: 'exceeded quota: full' }],
  ['the volumes were provisioned manually', { isProvisioned: false }],
])('claims are kept and Stalled is reported if %s', (_, input) => {
  expect(claimActions(refused(input))).toEqual([]);
  expect(reasonOf(plan(refused(input), NOW).status, 'Stalled')).toBe('Refused');
});

test('new volumes wait for a maintenance window', () => {
  const early = refused({ maintenanceWindow: 'sun:05:00-sun:06:00' });
  expect(claimActions(early)).toEqual([]);
  expect(plan(early, NOW).status.pendingUpdates?.waitingFor).toBe('MaintenanceWindow');
  expect(claimActions(refused({ maintenanceWindow: 'thu:00:00-thu:01:00' }))).toHaveLength(1);
});

test('claims are kept if the size change was reverted', () => {
  expect(claimActions(refused({ size: '10Gi' }))).toEqual([]);
});

test.each([
  ['Delete', ['remove-object shop-0001-003-1']],
  ['Retain', []],
])(
  'once all members are stable, reclaimPolicy %s decides whether an old claim is deleted',
  (reclaimPolicy, expected) => {
    const observed = refused({ small: [], reclaimPolicy });
    const key = 'PersistentVolumeClaim/shop-0001-003-1';
    const old = [...serving({ spec: { numReplicasPerShard: 2 } }).live].filter(
      ([name]) => name === key,
    );
    const live = new Map([...observed.live, ...old]);
    expect(claimActions(withRetiredClaim({ ...observed, live }, 'shop-0001-003'))).toEqual(
      expected,
    );
  },
);
