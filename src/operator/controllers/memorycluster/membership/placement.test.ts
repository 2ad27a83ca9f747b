/**
 * Tests zone reassignment: a member whose volume exists stays with it, and any other member can move to a usable zone.
 */
import { expect, test } from 'vitest';
import type { KubeObject } from '#kube/object.ts';
import type { Observed, ObservedPod } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  created,
  NOW,
  running,
  serving,
  withApplied,
  withChangedClaims,
  withMember,
  withUnscheduledPods,
} from '#operator/controllers/memorycluster/testing/observations.ts';

/** Returns each claim's planned zone, the StatefulSets that are applied and the pods that are restarted. */
function placement(observed: Observed) {
  const { actions } = plan(observed, NOW);
  const zones = actions.flatMap((action): [string, string][] => {
    if (action.type !== 'apply' || action.manifest.kind !== 'PersistentVolumeClaim') return [];
    const { name, annotations = {} } = action.manifest.metadata;
    return [[name, annotations['holdfast.dev/zone']]];
  });
  const sets = actions.flatMap((action) =>
    action.type === 'apply' && action.manifest.kind === 'StatefulSet' ? [action.manifest] : [],
  );
  const restarted = actions.flatMap((action) =>
    action.type === 'restart-pod' ? [action.pod] : [],
  );
  return { zones: Object.fromEntries(zones), sets, restarted };
}

/** Adds the status of a first reconcile, which decided `zoneSpread`. */
function seen(observed: Observed): Observed {
  return { ...observed, previous: plan(observed, NOW).status };
}

function withVolume(claim: KubeObject): KubeObject {
  return { ...claim, spec: { ...(claim['spec'] as object), volumeName: 'pv-1' } };
}

const ZONES = {
  'shop-0001-001-1': 'zone-a',
  'shop-0001-002-1': 'zone-b',
  'shop-0001-l01-1': 'zone-c',
};

test('a member without a volume moves out of an unusable zone, and its pod is recreated', () => {
  const base = withUnscheduledPods(seen(running()));
  expect(placement(base).zones).toEqual(ZONES);
  const { cluster } = created({ spec: { topology: { zones: ['zone-a', 'zone-b', 'zone-d'] } } });
  for (const [observed, zone] of [
    [{ ...base, zones: ['zone-a', 'zone-b'] }, 'zone-a'],
    [{ ...base, cluster }, 'zone-d'],
  ] as const) {
    const { zones, sets, restarted } = placement(observed);
    expect(zones).toEqual({ ...ZONES, 'shop-0001-l01-1': zone });
    expect(sets.map(({ metadata }) => metadata.name)).toEqual(['shop-0001-l01']);
    expect(JSON.stringify(sets[0])).toContain(`"values":["${zone}"]`);
    expect(restarted).toEqual(['shop-0001-l01-0']);
  }
});

test('a member keeps its zone if its volume exists or is being provisioned, or if no zone is known', () => {
  const base = seen(running());
  const bound = withChangedClaims(base, withVolume);
  const chosen = withChangedClaims(base, ({ metadata, ...claim }) => {
    const annotations = { ...metadata.annotations, 'volume.kubernetes.io/selected-node': 'node-c' };
    return { ...claim, metadata: { ...metadata, annotations } };
  });
  for (const observed of [
    { ...bound, zones: ['zone-a', 'zone-b'] },
    { ...chosen, zones: ['zone-a', 'zone-b'] },
    { ...base, zones: [] },
  ]) {
    expect(placement(observed)).toEqual({ zones: ZONES, sets: [], restarted: [] });
  }
});

test('a member is reassigned if its volume was provisioned in another zone', () => {
  const base = seen(withChangedClaims(running(), withVolume));
  const name = 'shop-0001-l01';
  const withPod = (observed: Observed, pod: Partial<ObservedPod>): Observed => {
    const observedMember = changed(observed, name, {});
    if (observedMember.pod === null) throw new Error(`${name} has no pod`);
    return withMember(observed, { ...observedMember, pod: { ...observedMember.pod, ...pod } });
  };
  const unschedulable = '0/3 nodes are available: 1 node(s) had volume node affinity conflict';
  const stuck = withPod(base, { node: '', zone: '', unschedulable });
  const freed = placement(stuck);
  expect(freed.zones[`${name}-1`]).toBeUndefined();
  expect(freed.restarted).toEqual([`${name}-0`]);
  expect(JSON.stringify(freed.sets[0])).not.toContain('nodeAffinity');
  // The member has no zone until its pod is scheduled.
  const applied = withChangedClaims(withApplied(stuck, plan(stuck, NOW).actions), withVolume);
  const waiting = placement(withPod(applied, { zone: '', unschedulable: '' }));
  expect(waiting.zones[`${name}-1`]).toBeUndefined();
  const found = placement(withPod(applied, { zone: 'zone-b', unschedulable: '' }));
  expect(found.zones[`${name}-1`]).toBe('zone-b');
});

test.each([
  ['Disabled', []],
  ['Preferred', ['zone-a', 'zone-c']],
  ['Required', ['zone-a', 'zone-b', 'zone-c']],
] as const)(
  'members created with zoneSpread %s keep it without a status, even if the available zones change',
  (zoneSpread, zones) => {
    const base = running();
    const nodes = new Map(zones.map((zone) => [`node-${zone}`, zone]));
    const bare = { ...base, live: new Map(), zones, nodes };
    const made = withChangedClaims(withApplied(bare, plan(bare, NOW).actions), withVolume);
    const members = created().members;
    for (const later of [[], ['zone-a', 'zone-c'], base.zones]) {
      const observed = { ...made, members, zones: later };
      expect(plan(observed, NOW).status.effective?.zoneSpread).toBe(zoneSpread);
      expect(placement(observed).sets).toEqual([]);
    }
  },
);

test("a voter that is bound to a different zone than its volume is reassigned to the volume's zone", () => {
  const name = 'shop-0001-l01';
  const base = withChangedClaims(serving(), (claim) => {
    const { metadata } = withVolume(claim);
    if (metadata.name !== `${name}-1`) return withVolume(claim);
    const annotations = { ...metadata.annotations, 'volume.kubernetes.io/selected-node': 'node-b' };
    return { ...withVolume(claim), metadata: { ...metadata, annotations } };
  });
  // The pod runs, so its volume is accessible from both zones.
  expect(placement(base)).toEqual({ zones: ZONES, sets: [], restarted: [] });
  const { pod, ...observedMember } = changed(base, name, {});
  const unschedulable = "1 node(s) didn't match PersistentVolume's node affinity";
  const pending = pod && { ...pod, ip: '', ready: false, node: '', zone: '', unschedulable };
  const stuck = withMember(base, { ...observedMember, status: null, pod: pending });
  const { zones, sets, restarted } = placement(stuck);
  expect(zones).toEqual({ ...ZONES, [`${name}-1`]: 'zone-b' });
  expect(JSON.stringify(sets)).toContain('"values":["zone-b"]');
  expect(restarted).toEqual([`${name}-0`]);
  // The zone of a deleted node is unknown.
  const nodes = new Map([...base.nodes].filter(([node]) => node !== 'node-b'));
  expect(placement({ ...stuck, nodes })).toEqual({ zones: ZONES, sets: [], restarted: [] });
});
