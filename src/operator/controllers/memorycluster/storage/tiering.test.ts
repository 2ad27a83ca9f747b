/** Tests the objects and the accepted changes of a cluster with data tiering. */
import { expect, test } from 'vitest';
import { fieldAt, listAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { containerOf } from '#operator/controllers/memorycluster/pod-template.ts';
import {
  changed,
  created,
  NOW,
  plannedChanges,
  serving,
  withChangedClaims,
  withMember,
  withPlaceholders,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;
const PRIMARY = 'shop-0001-001';
const LOG = 'shop-0001-l01';

function tiered(capacity: string, memory = '4Gi', more: object = {}): object {
  return { dataTiering: { capacity }, resources: { limits: { memory } }, ...more };
}

function asking(base: Observed, spec: object): Observed {
  const { cluster, object } = created({ spec, generation: 2 });
  return withPlaceholders({ ...base, cluster, object });
}

function outcome(observed: Observed) {
  const result = plan(observed, NOW);
  const { conditions, effective } = result.status;
  const { reason, message } = conditions.find(({ type }) => type === 'Accepted') ?? {};
  return { reason, message, ...effective, changes: plannedChanges(result) };
}

test('a data member gets the limits, the thread pool and an unlabeled ephemeral volume', () => {
  const observed = serving({
    spec: tiered('100Gi', '26Gi', { storage: { storageClassName: 'ssd' } }),
  });
  const [data, log] = [PRIMARY, LOG].map((name) => observed.live.get(`StatefulSet/${name}`));
  const container = containerOf(data);
  const args = listAt(container, 'args').join(' ');
  expect(args).toContain('--max-old-space-size=17955 ');
  expect(args).toMatch(/--maxmemory \S+ --max-resident-bytes \S+ --tier-dir \/tier /);
  // The address unit follows the resident limit.
  expect(fieldAt(container, 'env')).toEqual([{ name: 'UV_THREADPOOL_SIZE', value: '24' }]);
  expect(fieldAt(container, 'volumeMounts')).toContainEqual({ name: 'tier', mountPath: '/tier' });
  const spec = {
    accessModes: ['ReadWriteOnce'],
    storageClassName: 'ssd',
    resources: { requests: { storage: '167Gi' } },
  };
  expect(listAt(data, 'spec', 'template', 'spec', 'volumes')).toContainEqual({
    name: 'tier',
    ephemeral: { volumeClaimTemplate: { spec } },
  });
  expect(JSON.stringify(log)).not.toMatch(/tier|resident|UV_/);
  expect(outcome(observed)).toMatchObject({
    maxmemoryBytes: 100 * GIB,
    maxResidentBytes: 17_827 * MIB,
    changes: [],
  });
});

test('the default volume size follows the capacity on every voter', () => {
  const { live } = serving({ spec: tiered('20Gi') });
  const sizes = [...live.values()]
    .filter(({ kind }) => kind === 'PersistentVolumeClaim')
    .map((claim) => fieldAt(claim, 'spec', 'resources', 'requests', 'storage'));
  expect(sizes).toEqual(['61952Mi', '61952Mi', '61952Mi']);
});

test('a new cluster waits with one message that names every size to set', () => {
  const small = { storage: { size: '10Gi' }, transactionLog: { storage: { size: '20Gi' } } };
  expect(outcome(created({ spec: { dataTiering: { capacity: '20Gi' }, ...small } }))).toMatchObject(
    {
      reason: 'CapacityRefused',
      message:
        'for a capacity of 20Gi, set resources.limits.memory to at least 3248Mi and storage.size to at least 61952Mi ' +
        'and transactionLog.storage.size to at least 61952Mi',
      changes: [],
    },
  );
  expect(outcome(created({ spec: tiered('20Gi', '3248Mi') })).reason).toBe('Accepted');
  expect(outcome(created({ spec: tiered('20Gi', '3247Mi') })).reason).toBe('CapacityRefused');
});

test('a node type with a capacity enables data tiering, but not in an existing cluster', () => {
  const nodeTypes = { tiered: { cpu: '1', memory: '512Mi', capacity: '1Gi' } };
  const withTypes = (one: Observed): Observed => ({
    ...one,
    operator: { ...one.operator, nodeTypes },
  });
  const spec = { nodeType: 'tiered' };
  expect(outcome(withTypes(created({ spec })))).toMatchObject({
    reason: 'Accepted',
    maxmemoryBytes: GIB,
    maxResidentBytes: 192 * MIB,
    storageSize: '3584Mi',
  });
  expect(outcome(withTypes(asking(serving(), spec)))).toMatchObject({
    reason: 'ChangeNotSupported',
    maxmemoryBytes: 192 * MIB,
    storageSize: '1Gi',
  });
});

test.each([
  ['ChangeNotSupported', { resources: { limits: { memory: '4Gi' } } }],
  ['ShrinkRefused', tiered('19Gi')],
  ['CapacityRefused', tiered('30Gi')],
  ['DataTooLarge', tiered('20Gi', '2Gi')],
])('a rejected change (%s) restarts no member, even if the status was lost', (reason, spec) => {
  const asked = asking(serving({ spec: tiered('20Gi') }), spec);
  const kept = { reason, maxmemoryBytes: 20 * GIB, storageSize: '61952Mi', changes: [] };
  expect(outcome(asked)).toMatchObject(kept);
  expect(outcome({ ...asked, previous: undefined })).toMatchObject(kept);
});

test('a larger capacity applies once the volumes have grown', () => {
  const withVolumes = (storage: string): Observed =>
    withChangedClaims(serving({ spec: tiered('20Gi') }), (claim) => ({
      ...claim,
      status: { phase: 'Bound', capacity: { storage } },
    }));
  const grown = (size: string) => outcome(asking(withVolumes(size), tiered('24Gi')));
  expect(grown('61952Mi')).toMatchObject({ reason: 'Accepted', maxmemoryBytes: 20 * GIB });
  expect(grown('73Gi')).toMatchObject({ reason: 'Accepted', maxmemoryBytes: 24 * GIB });
});

test('a lower memory limit must hold the data that cannot spill, and not all data', () => {
  const base = serving({ spec: tiered('4Gi') });
  const lowered = (ineligibleBytes: number) =>
    outcome(
      withMember(
        asking(base, tiered('4Gi', '1Gi')),
        changed(base, PRIMARY, { memoryBytes: 3.9 * GIB, ineligibleBytes }),
      ),
    );
  expect(lowered(430 * MIB).reason).toBe('Accepted');
  expect(lowered(440 * MIB)).toMatchObject({
    reason: 'DataTooLarge',
    message: expect.stringContaining('up to 440 MiB of memory for data that cannot spill'),
  });
});

test('more memory is rejected if the wider address unit could fill the capacity', () => {
  const base = serving({ spec: tiered('100Gi', '26Gi') });
  const raised = (capacity: string) =>
    outcome(
      withMember(
        asking(base, tiered(capacity, '52Gi')),
        changed(base, PRIMARY, { memoryBytes: 90 * GIB }),
      ),
    ).reason;
  expect([raised('100Gi'), raised('110Gi')]).toEqual(['DataTooLarge', 'Accepted']);
});
