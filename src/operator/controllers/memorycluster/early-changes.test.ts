/** Tests spec changes that arrive before a new cluster is formed. */
import { expect, test } from 'vitest';
import { stringAt } from '#kube/object.ts';
import { plan } from './plan.ts';
import {
  created,
  NOW,
  reasonOf,
  running,
  summarizeActions,
  withChangedClaims,
  withUnscheduledPods,
} from './testing/observations.ts';

function planChange(spec: object, claimPhase = 'Pending') {
  const observed = withChangedClaims(withUnscheduledPods(running()), (claim) => ({
    ...claim,
    status: { phase: claimPhase },
  }));
  const { object, cluster } = created({ spec, annotations: { 'holdfast.dev/apply-now': '@1' } });
  return plan({ ...observed, previous: plan(observed, NOW).status, object, cluster }, NOW);
}

test('more shards, replicas and memory are accepted and do not wait for the maintenance window', () => {
  const result = planChange({
    numShards: 2,
    numReplicasPerShard: 2,
    resources: { limits: { memory: '2Gi' } },
    maintenanceWindow: 'sun:05:00-sun:06:00',
  });
  expect(reasonOf(result.status, 'Accepted')).toBe('Accepted');
  expect(result.status).toMatchObject({ phase: 'creating', pendingUpdates: { begun: true } });
  expect(summarizeActions(result)).toContain('apply StatefulSet shop-0002-003');
  expect(summarizeActions(result)).toContain('restart-pod shop-0001-001-0 force');
});

test.each([
  ['Pending', '1Gi'],
  ['Bound', '8Gi'],
])('after storage.size is raised, a %s claim requests %s', (phase, size) => {
  const { actions } = planChange({ storage: { size: '8Gi' } }, phase);
  const sizes = actions.map((action) =>
    stringAt(action, 'manifest', 'spec', 'resources', 'requests', 'storage'),
  );
  expect(sizes.filter((one) => one !== '')).toEqual([size, size, size]);
});
