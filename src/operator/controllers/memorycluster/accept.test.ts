/** Tests rejected specs: a new cluster waits for a valid spec, and an existing cluster stays unchanged. */
import { expect, test } from 'vitest';
import { plan } from './plan.ts';
import {
  changed,
  created,
  summarizeActions,
  plannedChanges,
  NOW,
  openSettings,
  reasonOf,
  running,
  serving,
  withChangedClaims,
  withMember,
  withPlaceholders,
} from './testing/observations.ts';

const memory = (size: string) => ({ limits: { memory: size } });

const REFUSED: readonly [string, object, string][] = [
  ['an unknown nodeType', { nodeType: 'db.x9.huge', resources: {} }, 'NodeTypeUnknown'],
  ['too little memory', { resources: memory('64Mi') }, 'MemoryTooSmall'],
  [
    'too little memory for log members',
    { transactionLog: { resources: memory('16Mi') } },
    'MemoryTooSmall',
  ],
  ['an invalid address', { tls: { extraNames: ['10.0.0.256'] } }, 'NameInvalid'],
  ['an invalid parameter', { parameters: { timeout: 'soon' } }, 'ParameterInvalid'],
  ['an oversized capture', { changeCaptures: [{ name: 'a', maxBytes: '1Ti' }] }, 'CaptureRefused'],
  ['a window that is too short', { snapshotWindow: '03:00-03:30' }, 'WindowTooShort'],
];

test.each(REFUSED)('%s: nothing is created until the spec is accepted', (_, spec, reason) => {
  const refused = plan(created({ spec: { ...spec, numShards: 3 } }), NOW);
  expect(refused.actions).toEqual([]);
  expect(refused.status).toMatchObject({ phase: 'create-failed', ready: '0/3' });
  expect(refused.status).not.toHaveProperty('effective');
  expect(reasonOf(refused.status, 'Accepted')).toBe(reason);
  expect(reasonOf(refused.status, 'Ready')).toBe('NotAccepted');
  expect(reasonOf(refused.status, 'Stalled')).toBe('NotAccepted');
  expect(reasonOf(refused.status, 'Reconciling')).toBe('');
  // The rejected values do not constrain the next spec.
  const better = created({ spec: { numShards: 2 }, generation: 2, status: refused.status });
  const accepted = plan(better, NOW);
  expect(reasonOf(accepted.status, 'Accepted')).toBe('Accepted');
  expect(accepted.status).toMatchObject({ phase: 'creating', effective: { numShards: 2 } });
  expect(summarizeActions(accepted)).toContain('make-ca peer');
});

test.each(REFUSED)(
  '%s: an existing cluster keeps its sizes, even without its status',
  (_, spec) => {
    const asked = { resources: memory('1Gi'), transactionLog: { resources: memory('256Mi') } };
    const base = serving({ spec: asked });
    const { cluster, object } = created({ spec: { ...asked, ...spec }, generation: 2 });
    for (const previous of [base.previous, undefined]) {
      const result = plan({ ...base, cluster, object, previous }, NOW);
      expect(plannedChanges(result)).toEqual([]);
      expect(result.status.effective?.resources.limits.memory).toBe('1Gi');
      expect(reasonOf(result.status, 'Accepted')).not.toBe('Accepted');
      expect(reasonOf(result.status, 'Ready')).toBe('AllSlotsServed');
    }
  },
);

test('a cluster with a bootstrap record is not new, even if all its StatefulSets are gone', () => {
  const base = serving();
  const { cluster, object } = created({ spec: { nodeType: 'db.x9.huge' }, generation: 2 });
  const live = [...base.live].filter(([, { kind }]) => kind !== 'StatefulSet');
  const result = plan({ ...base, cluster, object, live: new Map(live) }, NOW);
  expect(plannedChanges(result).filter((line) => line.includes('StatefulSet'))).toHaveLength(3);
});

test('StatefulSets of an earlier cluster with the same name do not make a new cluster count as existing', () => {
  const base = running();
  const { cluster, object } = created({ spec: { nodeType: 'db.x9.huge' } });
  const successor = { ...object, metadata: { ...object.metadata, uid: 'uid-successor' } };
  const result = plan({ ...base, cluster, object: successor }, NOW);
  expect(result.actions).toEqual([]);
});

test('a volume that is larger than its claim requested is accepted', () => {
  const larger = withChangedClaims(running(), (claim) => ({
    ...claim,
    status: { phase: 'Bound', capacity: { storage: '3725Gi' } },
  }));
  const result = plan(larger, NOW);
  expect(reasonOf(result.status, 'Accepted')).toBe('Accepted');
  expect(plannedChanges(result)).toContain('create ConfigMap shop-0001-identity');
});

test('maxmemory is raised only after the volumes have been expanded', () => {
  const resources = memory('4Gi');
  const base = serving({ spec: { resources, storage: { size: '1Gi' } } });
  const { cluster, object } = created({
    spec: { resources, storage: { size: '10Gi' } },
    generation: 2,
  });
  const asked = { ...base, cluster, object };
  const having = (storage: string) =>
    withChangedClaims(asked, (claim) => {
      const small = claim.metadata.name.startsWith('shop-0001-l01') ? storage : '10Gi';
      return { ...claim, status: { phase: 'Bound', capacity: { storage: small } } };
    });
  const before = plan(having('1Gi'), NOW);
  expect(plannedChanges(before)).toEqual([]);
  expect(before.actions.some(({ type }) => type === 'apply')).toBe(true);
  expect(reasonOf(before.status, 'StorageFits')).toBe('TooSmall');
  expect(before.status.conditions.find(({ type }) => type === 'Reconciling')).toMatchObject({
    reason: 'GrowingVolumes',
    message: 'volumes are being expanded: shop-0001-l01-1',
  });
  const claim = 'PersistentVolumeClaim/shop-0001-l01-1';
  const applyErrors = [{ reason: 'Refused', object: claim, message: 'only dynamic ones' }] as const;
  const refused = plan({ ...having('1Gi'), applyErrors }, NOW);
  expect(reasonOf(refused.status, 'Reconciling')).toBe('');
  expect(reasonOf(refused.status, 'Stalled')).toBe('Refused');
  const after = plan(having('10Gi'), NOW);
  expect(reasonOf(after.status, 'StorageFits')).toBe('Fits');
  expect(plannedChanges(after)).toContain('apply StatefulSet shop-0001-002');
});

test("a size below the claims' request is rejected, and the message quotes the request", () => {
  const base = serving({ spec: { storage: { size: '10G' } } });
  const { cluster, object } = created({ spec: { storage: { size: '2Gi' } }, generation: 2 });
  const result = plan({ ...base, cluster, object }, NOW);
  expect(result.status.conditions.find(({ type }) => type === 'Accepted')).toMatchObject({
    reason: 'ShrinkRefused',
    message: 'storage.size stays 10G: volumes cannot shrink to 2Gi',
  });
  expect(plannedChanges(result)).toEqual([]);
});

test('a lower memory limit is accepted if the data fits, and then stays accepted', () => {
  const large = { storage: { size: '10Gi' } };
  const base = serving({ spec: { resources: memory('2Gi'), ...large } });
  const asked = (used: number, more: object = {}) => {
    const spec = { resources: memory('1Gi'), ...large, ...more };
    const { cluster, object } = created({ spec, generation: 2 });
    const full = changed(base, 'shop-0001-001', { memoryBytes: used * 2 ** 20 });
    return withMember({ ...base, cluster, object }, full);
  };
  const refused = plan(asked(460), NOW);
  expect(refused.status.conditions.find(({ type }) => type === 'Accepted')).toMatchObject({
    reason: 'DataTooLarge',
    message:
      'limits.memory stays 2Gi, not 1Gi: a shard needs 460 MiB for data, which exceeds 80% of maxmemory ' +
      '(547 MiB); add memory',
  });
  expect(plannedChanges(refused)).toEqual([]);
  expect(refused.status.effective?.resources.limits.memory).toBe('2Gi');

  const accepted = plan(withPlaceholders(asked(400)), NOW);
  expect(reasonOf(accepted.status, 'Accepted')).toBe('Accepted');
  // Log members are unchanged, and the primary restarts last.
  expect(plannedChanges(accepted)).toEqual([
    'apply StatefulSet shop-0001-002',
    'restart-pod shop-0001-002-0',
  ]);
  // The rollout has started.
  const later = plan({ ...asked(500), previous: accepted.status }, NOW);
  expect(reasonOf(later.status, 'Accepted')).toBe('Accepted');

  const cache = { parameters: { 'maxmemory-policy': 'allkeys-lru' } };
  expect(reasonOf(plan(asked(460, cache), NOW).status, 'Accepted')).toBe('DataTooLarge');
  const settings = base.settings && { ...base.settings, ...cache };
  expect(reasonOf(plan({ ...asked(460, cache), settings }, NOW).status, 'Accepted')).toBe(
    'Accepted',
  );
  const members = new Map(
    [...base.members].map(([name, observedMember]) => [name, { ...observedMember, status: null }]),
  );
  const silent = plan({ ...asked(400), members }, NOW);
  expect(reasonOf(silent.status, 'Accepted')).toBe('DataTooLarge');
  // Members that fit no node can never report their size.
  const pending = [...members].map(([name, member]) => {
    const pod = member.pod && { ...member.pod, node: '', unschedulable: 'Insufficient memory' };
    return [name, { ...member, pod }] as const;
  });
  const unscheduled = plan({ ...asked(400), members: new Map(pending) }, NOW);
  expect(reasonOf(unscheduled.status, 'Accepted')).toBe('Accepted');
});

test('a higher memory limit that no member has yet can be reverted, even if the shard is full or down', () => {
  const specWith = (size: string) => ({ resources: memory(size), storage: { size: '10Gi' } });
  const base = serving({ spec: specWith('1Gi') });
  const full = withMember(base, changed(base, 'shop-0001-001', { memoryBytes: 540 * 2 ** 20 }));
  const raised = plan(serving({ spec: specWith('2Gi') }), NOW).status;
  expect(raised.effective?.resources.limits.memory).toBe('2Gi');
  const reverted = plan({ ...full, previous: raised }, NOW).status;
  expect(reasonOf(reverted, 'Accepted')).toBe('Accepted');
  expect(reverted.effective?.resources.limits.memory).toBe('1Gi');
  const silent = [...base.members].map(([name, one]) => [name, { ...one, status: null }] as const);
  const unmeasured = plan({ ...base, members: new Map(silent), previous: raised }, NOW).status;
  expect(reasonOf(unmeasured, 'Accepted')).toBe('Accepted');
});

test('existing volumes that are larger than the spec do not block a new cluster', () => {
  const { certificates, settings, live } = running({ spec: { storage: { size: '2Gi' } } });
  const claims = [...live].filter(([, { kind }]) => kind === 'PersistentVolumeClaim');
  const observed = { ...created(), certificates, settings, live: new Map(claims) };
  const result = plan(observed, NOW);
  expect(reasonOf(result.status, 'Accepted')).toBe('ShrinkRefused');
  expect(result.status.effective?.storageSize).toBe('2Gi');
  expect(plannedChanges(result).filter((line) => line.includes('StatefulSet'))).toHaveLength(3);
});

test('cluster mode is enabled only when databases 1 to 15 are empty', () => {
  const base = serving({ spec: { clusterMode: false } });
  const { cluster, object } = created({ spec: {}, generation: 2 });
  const asked = { ...base, cluster, object };
  const wantsNews = (observed: typeof asked): string[] => {
    const { status } = plan(observed, NOW);
    const accepted = status.conditions.find(({ type }) => type === 'Accepted');
    return [accepted?.reason ?? '', String(status.pendingUpdates?.members.length ?? 0)];
  };
  const full = withMember(asked, changed(asked, 'shop-0001-002', { furtherKeys: 7 }));
  expect(wantsNews(full)).toEqual(['ChangeNotSupported', '0']);
  const { conditions } = plan(full, NOW).status;
  expect(conditions.find(({ type }) => type === 'Accepted')?.message).toMatch(
    /^clusterMode stays false: databases 1 to 15 have 7 keys/,
  );
  const headless = withMember(asked, changed(asked, 'shop-0001-001', { role: 'replica' }));
  expect(wantsNews(headless)).toEqual(['ChangeNotSupported', '0']);
  // Log members are unchanged.
  expect(wantsNews(asked)).toEqual(['Accepted', '2']);
});

const LRU = { 'maxmemory-policy': 'allkeys-lru' };

test.each([
  ['a typo in a value', { 'maxmemory-policy': 'allkeys-lruu' }, LRU, 'ParameterInvalid'],
  ['an empty value', { 'maxmemory-policy': '' }, LRU, 'ParameterInvalid'],
  ['a typo in a name', { 'maxmemory-polcy': 'allkeys-lru' }, LRU, 'ParameterInvalid'],
  ['a value out of range', { ...LRU, 'maxmemory-samples': '65' }, LRU, 'ParameterInvalid'],
  ['an unknown name beside it', { ...LRU, activedefrag: 'yes' }, LRU, 'Accepted'],
  ['its removal', {}, {}, 'Accepted'],
])('an applied parameter after %s', (_, changes, kept, reason) => {
  const parameters = { ...changes, timeout: '60' };
  const { object, cluster } = created({ spec: { parameters } });
  const settings = { ...openSettings(1), parameters: LRU };
  let observed = { ...serving(), object, cluster, settings, previous: plan(serving(), NOW).status };
  // The second reconcile sees the status of the first.
  for (const _round of [1, 2]) {
    const { actions, status } = plan(observed, NOW);
    expect(reasonOf(status, 'Accepted')).toBe(reason);
    const stored = actions.find((action) => action.type === 'store-settings');
    expect(stored?.settings.parameters).toEqual({ ...kept, timeout: '60' });
    observed = { ...observed, previous: status };
  }
});
