/** Tests that a member whose local volume was lost with its node gets a new volume, but only after a delay. */
import { expect, test } from 'vitest';
import { LABELS } from '#api/names.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  serving,
  withChangedClaims,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const LOST = 'shop-0001-002';
const CLAIM = `${LOST}-1`;
const ELSEWHERE = '0/2 nodes are available: 2 node(s) had volume node affinity conflict';

const OTHER_ZONES = "0/2 nodes are available: 2 node(s) didn't match Pod's node affinity/selector";

/** Returns nodes, each in the zone with the same letter. */
function nodes(...names: readonly string[]): Observed['nodes'] {
  return new Map(names.map((name) => [name, name.replace('node', 'zone')]));
}

/** The deleted node was the only one in the member's zone, so the scheduler's message covers only other zones. */
function withoutZone(spec: object = {}): Observed {
  const observed = waiting(30, OTHER_ZONES, spec);
  return { ...observed, nodes: nodes('node-a', 'node-c'), zones: ['zone-a', 'zone-c'] };
}

/** The member has been unschedulable for `minutes`, and its volume was provisioned for a deleted node. */
function waiting(minutes: number, unschedulable = ELSEWHERE, spec: object = {}): Observed {
  const base = withChangedClaims(serving({ spec }), (claim) => {
    const { metadata } = claim;
    const annotations = { ...metadata.annotations, 'volume.kubernetes.io/selected-node': 'node-d' };
    return metadata.name === CLAIM ? { ...claim, metadata: { ...metadata, annotations } } : claim;
  });
  const { pod, ...observedMember } = changed(base, LOST, {});
  if (pod === null) throw new Error(`${LOST} has no pod`);
  const unscheduledSince = new Date(Date.parse(NOW) - minutes * 60_000).toISOString();
  const stuck = { ...pod, ready: false, zone: '', unschedulable, unscheduledSince };
  return withMember(base, { ...observedMember, status: null, pod: stuck });
}

function marked(observed: Observed): readonly string[] {
  return plan(observed, NOW).actions.flatMap((action) =>
    action.type === 'mark-retired' ? [action.name] : [],
  );
}

test('after 30 minutes the claim is retired, an Event is recorded, and the member gets a new claim', () => {
  const observed = waiting(30);
  expect(marked(observed)).toEqual([CLAIM]);
  const event = plan(observed, NOW).events.find(({ reason }) => reason === 'VolumeGone');
  expect(event?.note).toContain(`node node-d no longer exists, so ${LOST} lost its volume`);
  const left = withChangedClaims(observed, (claim) => {
    const { metadata } = claim;
    const labels = { ...metadata.labels, [LABELS.retired]: 'true' };
    return metadata.name === CLAIM ? { ...claim, metadata: { ...metadata, labels } } : claim;
  });
  const { actions } = plan(left, NOW);
  const claims = actions.flatMap((action) =>
    action.type === 'apply' && action.manifest.kind === 'PersistentVolumeClaim'
      ? [action.manifest.metadata.name]
      : [],
  );
  expect(claims).toContain(`${LOST}-2`);
  expect(claims).not.toContain(CLAIM);
  expect(actions).toContainEqual(
    expect.objectContaining({ type: 'restart-pod', pod: `${LOST}-0` }),
  );
  expect(marked(left)).toEqual([]);
});

test('a member whose zone has no nodes left gets a volume in another zone, unless the spec lists zones', () => {
  const observed = withoutZone();
  expect(marked(observed)).toEqual([CLAIM]);
  const zones = ['zone-a', 'zone-b', 'zone-c'];
  expect(marked(withoutZone({ topology: { zones } }))).toEqual([]);
  expect(marked({ ...observed, nodes: nodes('node-a', 'node-b', 'node-c') })).toEqual([]);
});

test.each<[string, Observed]>([
  ['less than 30 minutes have passed', waiting(29)],
  ['the node exists', { ...waiting(60), nodes: nodes('node-a', 'node-d') }],
  ['nodes may not be read', { ...waiting(60), nodes: nodes() }],
  [
    'the pod is unschedulable for another reason',
    waiting(60, '0/3 nodes are available: 3 Insufficient memory'),
  ],
  [
    'the shard has no primary',
    withMember(waiting(60), changed(serving(), 'shop-0001-001', { role: 'replica', lease: false })),
  ],
])('the claim is not retired if %s', (_, observed) => {
  expect(marked(observed)).toEqual([]);
});
