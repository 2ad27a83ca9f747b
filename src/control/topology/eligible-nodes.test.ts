import { expect, test } from 'vitest';
import { isEligible } from './eligible-nodes.ts';
import type { ObservedNode, Scheduling } from './eligible-nodes.ts';

const NODE: ObservedNode = { zone: 'zone-a', labels: {}, taints: [], unschedulable: false };
const ANYWHERE: Scheduling = { nodeSelector: {}, tolerations: [] };

function tainted(key: string, effect = 'NoSchedule', value = ''): ObservedNode {
  return { ...NODE, taints: [{ key, value, effect }] };
}

const CONTROL_PLANE = tainted('node-role.kubernetes.io/control-plane');
const GPU = tainted('gpu', 'NoExecute', 'yes');

test.each<[string, ObservedNode, Partial<Scheduling>, boolean]>([
  ['a plain node', NODE, {}, true],
  ['a control plane', CONTROL_PLANE, {}, false],
  ['a taint that only advises', tainted('busy', 'PreferNoSchedule'), {}, true],
  [
    'a node with a temporary problem',
    tainted('node.kubernetes.io/not-ready', 'NoExecute'),
    {},
    true,
  ],
  ['a cordoned node', { ...NODE, unschedulable: true }, {}, false],
  ['a node without the label', NODE, { nodeSelector: { disk: 'ssd' } }, false],
  [
    'a node with the label',
    { ...NODE, labels: { disk: 'ssd', arch: 'arm64' } },
    { nodeSelector: { disk: 'ssd' } },
    true,
  ],
  ['a tolerated value', GPU, { tolerations: [{ key: 'gpu', value: 'yes' }] }, true],
  ['another value', GPU, { tolerations: [{ key: 'gpu', value: 'no' }] }, false],
  [
    'another effect',
    GPU,
    { tolerations: [{ key: 'gpu', operator: 'Exists', effect: 'NoSchedule' }] },
    false,
  ],
  ['any value', GPU, { tolerations: [{ key: 'gpu', operator: 'Exists' }] }, true],
  ['everything tolerated', CONTROL_PLANE, { tolerations: [{ operator: 'Exists' }] }, true],
])('%s', (_, node, scheduling, eligible) => {
  expect(isEligible(node, { ...ANYWHERE, ...scheduling })).toBe(eligible);
});
