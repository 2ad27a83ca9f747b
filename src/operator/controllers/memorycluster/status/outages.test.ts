import { expect, test } from 'vitest';
import type { KubeObject } from '#kube/object.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  reasonOf,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import type { ObservedNode } from '#control/topology/eligible-nodes.ts';
import { areNodesOutdated, nodesDown, outagesOf } from './outages.ts';

const MEMBER = 'shop-0001-002';

/** Returns the nodes a1, b1 and b2, in the zones a and b. */
function nodes(...down: string[]): ReadonlyMap<string, ObservedNode> {
  const taint = { key: 'node.kubernetes.io/unreachable', value: '', effect: 'NoSchedule' };
  return new Map(
    ['a1', 'b1', 'b2'].map((name) => {
      const taints = down.includes(name) ? [taint] : [];
      return [name, { zone: name[0], labels: {}, taints, unschedulable: false }];
    }),
  );
}

function silentOnB1(containersReady = 'True'): ReadonlyMap<string, KubeObject> {
  const conditions = [
    { type: 'Ready', status: 'False' },
    { type: 'ContainersReady', status: containersReady },
  ];
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: `${MEMBER}-0` } };
  return new Map([[MEMBER, { ...pod, spec: { nodeName: 'b1' }, status: { conditions } }]]);
}

test('a zone is down only if all of its nodes are', () => {
  const described = (...down: string[]) => nodesDown(outagesOf(silentOnB1(), nodes(...down)));
  expect(described('a1', 'b2')).toBeNull();
  expect(described('b1')).toMatchObject({
    reason: 'NodeDown',
    message: `node b1 is down, which affects ${MEMBER}`,
  });
  expect(described('b1', 'b2')).toMatchObject({
    reason: 'ZoneDown',
    message: `zone b is down, which affects ${MEMBER}`,
  });
});

test('nodes are read again for a pod whose node has gone down, but not for a crashing one', () => {
  expect(areNodesOutdated(silentOnB1(), nodes())).toBe(true);
  expect(areNodesOutdated(silentOnB1(), nodes('b1'))).toBe(false);
  expect(areNodesOutdated(silentOnB1('False'), nodes())).toBe(false);
});

test('a zone that is down causes one Warning, and the condition ends with the outage', () => {
  const observed = {
    ...withMember(serving(), { ...changed(serving(), MEMBER, {}), status: null }),
    outages: outagesOf(silentOnB1(), nodes('b1', 'b2')),
  };
  const { status, events } = plan(observed, NOW);
  expect(events.filter(({ type }) => type === 'Warning')).toMatchObject([{ reason: 'ZoneDown' }]);
  expect(plan({ ...observed, previous: status }, NOW).events).toEqual([]);
  expect(reasonOf(plan({ ...serving(), previous: status }, NOW).status, 'NodesDown')).toBe('');
});

test('a cause that two conditions report is recorded as one Event', () => {
  let observed = serving();
  for (const name of observed.members.keys()) {
    const alone = changed(observed, name, { leader: '', quorum: false });
    const isLost = ['shop-0001-001', MEMBER].includes(name);
    observed = withMember(observed, isLost ? { ...alone, status: null } : alone);
  }
  const reasons = plan(observed, NOW).events.map(({ reason }) => reason);
  expect(reasons).toEqual(['ShardUnavailable', 'MajorityLost']);
});
