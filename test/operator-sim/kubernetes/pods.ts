/** Admits and schedules pods, and provisions their volumes, on one node in each of three zones. */
import { parseQuantity } from '#api/schema/quantity.ts';
import { matchesSelector } from '#kube/label-selector.ts';
import { fieldAt, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { pick } from '../platform/platform.ts';
import { CLAIM, isDeleted, type Store, timestamp } from './store.ts';

const ZONE = 'topology.kubernetes.io/zone';
const ALLOCATABLE = { cpu: '8', memory: '16Gi' };
/** Only the first class can expand its volumes. */
export const CLASSES = ['standard', 'fixed'];

interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
}

export function addNodes(store: Store): void {
  for (const zone of ['a', 'b', 'c']) {
    const name = `node-${zone}`;
    const labels = { [ZONE]: `zone-${zone}`, 'kubernetes.io/hostname': name, pool: 'main' };
    const addresses = [{ type: 'InternalIP', address: `192.0.2.${zone.charCodeAt(0)}` }];
    store.create({
      kind: 'Node',
      metadata: { name, labels },
      status: { allocatable: ALLOCATABLE, addresses },
    });
  }
}

export function conditionOf(object: KubeObject | undefined, type: string): Condition | undefined {
  return (listAt(object, 'status', 'conditions') as Condition[]).find((one) => one.type === type);
}

export function setCondition(
  store: Store,
  { kind, metadata }: KubeObject,
  type: string,
  isTrue: boolean,
  message = '',
): void {
  const object = store.require(kind, metadata.name);
  const status = isTrue ? 'True' : 'False';
  const before = conditionOf(object, type);
  if (before?.status === status && before.message === message) return;
  const others = listAt(object, 'status', 'conditions').filter((one) => one !== before);
  store.patch(object, {
    status: { conditions: [...others, { type, status, message, lastTransitionTime: timestamp() }] },
  });
}

export function mounted(
  pod: KubeObject | undefined,
  kind: 'secret' | 'persistentVolumeClaim',
): string[] {
  return listAt(pod, 'spec', 'volumes')
    .map((volume) => stringAt(volume, kind, kind === 'secret' ? 'secretName' : 'claimName'))
    .filter((name) => name !== '');
}

export function warn(
  store: Store,
  { kind, metadata: { name, uid = '' } }: KubeObject,
  note: string,
): void {
  if (store.get('Event', uid) !== undefined) return;
  store.create({
    kind: 'Event',
    metadata: { name: uid },
    type: 'Warning',
    regarding: { kind, name, uid },
    note,
    eventTime: timestamp(),
  });
}

export function whyPodRefused(store: Store, spec: unknown): string {
  const account = stringAt(spec, 'serviceAccountName');
  if (account !== '' && !store.get('ServiceAccount', account))
    return `serviceaccount ${account} not found`;
  return stringAt(spec, 'priorityClassName') === '' ? '' : 'no such PriorityClass';
}

export function schedule(store: Store, pod: KubeObject): void {
  const claims = mounted(pod, 'persistentVolumeClaim').map((name) => store.get(CLAIM, name));
  const node = chooseNode(store, pod, claims);
  if (typeof node === 'string') return setCondition(store, pod, 'PodScheduled', false, node);
  const { name: nodeName, labels } = node.metadata;
  for (const claim of claims) {
    if (claim === undefined || stringAt(claim, 'spec', 'volumeName') !== '') continue;
    const volumeName = `volume-${store.version}`;
    const nodeSelectorTerms = [
      { matchExpressions: [{ key: ZONE, operator: 'In', values: [labels?.[ZONE]] }] },
    ];
    store.create({
      kind: 'PersistentVolume',
      metadata: { name: volumeName },
      spec: { nodeAffinity: { required: { nodeSelectorTerms } } },
    });
    store.patch(claim, {
      metadata: { annotations: { 'volume.kubernetes.io/selected-node': nodeName } },
      spec: { volumeName },
    });
  }
  store.patch(pod, { spec: { nodeName } });
  return setCondition(store, pod, 'PodScheduled', true);
}

/** Returns the scheduler's message if no node fits. */
function chooseNode(
  store: Store,
  pod: KubeObject,
  claims: readonly (KubeObject | undefined)[],
): KubeObject | string {
  const affinity = fieldAt(pod, 'spec', 'affinity', 'nodeAffinity');
  let nodes = store
    .list('Node')
    .filter((node) => matchesTerm(node, { matchLabels: fieldAt(pod, 'spec', 'nodeSelector') }))
    .filter((node) =>
      matchesAny(node, fieldAt(affinity, 'requiredDuringSchedulingIgnoredDuringExecution')),
    );
  if (nodes.length === 0) return "node(s) didn't match Pod's node affinity/selector";
  for (const [resource, most] of Object.entries(ALLOCATABLE)) {
    const asked = stringAt(listAt(pod, 'spec', 'containers')[0], 'resources', 'requests', resource);
    if ((parseQuantity(asked) ?? 0) > (parseQuantity(most) ?? 0)) return `Insufficient ${resource}`;
  }
  for (const claim of claims) {
    if (claim === undefined || isDeleted(claim))
      return 'persistentvolumeclaim not found or being deleted';
    if (!CLASSES.includes(stringAt(claim, 'spec', 'storageClassName'))) {
      warn(store, claim, 'storageclass not found');
      return 'pod has unbound immediate PersistentVolumeClaims';
    }
    const volume = store.get('PersistentVolume', stringAt(claim, 'spec', 'volumeName'));
    nodes = nodes.filter((node) =>
      matchesAny(node, fieldAt(volume, 'spec', 'nodeAffinity', 'required')),
    );
  }
  if (nodes.length === 0) return 'node(s) had volume node affinity conflict';
  const preference = fieldAt(
    listAt(affinity, 'preferredDuringSchedulingIgnoredDuringExecution')[0],
    'preference',
  );
  const preferred = nodes.filter((node) => matchesTerm(node, preference));
  return pick(preferred.length > 0 ? preferred : nodes);
}

function matchesAny(node: KubeObject, selector: unknown): boolean {
  return (
    selector === undefined ||
    listAt(selector, 'nodeSelectorTerms').some((term) => matchesTerm(node, term))
  );
}

function matchesTerm({ metadata }: KubeObject, term: unknown): boolean {
  return (
    matchesSelector(term, metadata.labels ?? {}) &&
    matchesSelector(
      { matchExpressions: listAt(term, 'matchFields') },
      { 'metadata.name': metadata.name },
    )
  );
}
