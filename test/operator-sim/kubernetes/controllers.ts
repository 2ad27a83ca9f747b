/** Models the controllers of Kubernetes: garbage collection, workloads, volume binding and volume protection. */
import { isDeepStrictEqual } from 'node:util';
import { matchesSelector } from '#kube/label-selector.ts';
import { controllerOf, fieldAt, type KubeObject, stringAt, listAt } from '#kube/object.ts';
import { conditionOf, mounted, schedule, warn, whyPodRefused } from './pods.ts';
import { CLAIM, CLAIM_PROTECTION, isDeleted, requestOf, type Store } from './store.ts';

export function runControllers(store: Store, refusesPods: boolean): void {
  collectGarbage(store);
  for (const kind of ['StatefulSet', 'Deployment', 'Job']) {
    for (const workload of store.list(kind))
      if (!isDeleted(workload)) runWorkload(store, workload, refusesPods);
  }
  for (const pod of store.list('Pod'))
    if (stringAt(pod, 'spec', 'nodeName') === '') schedule(store, pod);
  for (const claim of store.list(CLAIM)) runClaim(store, claim);
}

function collectGarbage(store: Store): void {
  const objects = store.all();
  const byUid = new Map(objects.map((object) => [object.metadata.uid, object]));
  const has = (uid: string, finalizer: string) =>
    byUid.get(uid)?.metadata.finalizers?.includes(finalizer) === true;
  const owning = new Set<string>();
  for (const object of objects) {
    const owners = object.metadata.ownerReferences ?? [];
    for (const { uid } of owners) owning.add(uid);
    const kept = owners.filter(
      ({ uid }) => byUid.has(uid) && !has(uid, 'orphan') && !has(uid, 'foregroundDeletion'),
    );
    if (kept.length === owners.length) continue;
    if (kept.length === 0 && !owners.some(({ uid }) => has(uid, 'orphan'))) store.delete(object);
    else store.patch(object, { metadata: { ownerReferences: kept.length === 0 ? null : kept } });
  }
  for (const object of objects) {
    const { uid = '' } = object.metadata;
    if (has(uid, 'orphan')) store.release(object, 'orphan');
    if (has(uid, 'foregroundDeletion') && !owning.has(uid))
      store.release(object, 'foregroundDeletion');
  }
}

/** Each workload has at most one pod. It adopts or releases that pod by its labels. */
function runWorkload(store: Store, workload: KubeObject, refusesPods: boolean): void {
  const {
    apiVersion,
    kind,
    metadata: { name, uid = '' },
  } = workload;
  const template = fieldAt(workload, 'spec', 'template') as KubeObject;
  const ownerReferences = [{ apiVersion, kind, name, uid, controller: true }];
  const isWanted = fieldAt(workload, 'spec', 'replicas') !== 0;
  const revision = [
    template.metadata.annotations?.['holdfast.dev/spec-hash'],
    stringAt(listAt(template, 'spec', 'containers')[0], 'image'),
  ].join();
  if (kind === 'StatefulSet' && stringAt(workload, 'status', 'updateRevision') !== revision)
    store.patch(workload, { status: { updateRevision: revision } });
  const pod = store.get('Pod', `${name}-0`);
  if (pod === undefined) {
    if (!isWanted || conditionOf(workload, 'Complete') !== undefined) return;
    const refusal = refusesPods ? 'denied by admission' : whyPodRefused(store, template.spec);
    const labels = {
      ...template.metadata.labels,
      ...(kind === 'StatefulSet' && { 'controller-revision-hash': revision }),
    };
    const metadata = { ...template.metadata, labels, name: `${name}-0`, ownerReferences };
    if (refusal === '')
      store.create({ kind: 'Pod', metadata, spec: template.spec, status: { phase: 'Pending' } });
    else warn(store, workload, refusal);
    return;
  }
  const owner = controllerOf(pod)?.uid;
  if (kind !== 'StatefulSet') {
    const hashOf = ({ metadata }: KubeObject) => metadata.annotations?.['holdfast.dev/spec-hash'];
    const { nodeName: _, ...spec } = pod.spec as { nodeName?: string };
    const isSame = isDeepStrictEqual(
      [spec, pod.metadata.labels, hashOf(pod)],
      [template.spec, template.metadata.labels, hashOf(template)],
    );
    if (owner !== uid || !isSame) store.delete(pod);
  } else if (!matchesSelector(fieldAt(workload, 'spec', 'selector'), pod.metadata.labels ?? {})) {
    if (owner === uid) store.patch(pod, { metadata: { ownerReferences: null } });
  } else if (owner === undefined) store.patch(pod, { metadata: { ownerReferences } });
  else if (owner === uid && !isWanted) store.delete(pod);
}

function runClaim(store: Store, claim: KubeObject): void {
  const volume = store.get('PersistentVolume', stringAt(claim, 'spec', 'volumeName'));
  if (volume !== undefined && stringAt(claim, 'status', 'capacity', 'storage') !== requestOf(claim))
    store.patch(claim, { status: { phase: 'Bound', capacity: { storage: requestOf(claim) } } });
  if (!isDeleted(claim)) return;
  const uses = (pod: KubeObject) =>
    stringAt(pod, 'spec', 'nodeName') !== '' &&
    mounted(pod, 'persistentVolumeClaim').includes(claim.metadata.name);
  if (store.list('Pod').some(uses)) return;
  store.release(claim, CLAIM_PROTECTION);
  if (volume !== undefined) store.erase(volume);
}
