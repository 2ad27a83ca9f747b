/**
 * Decides when a claim without a volume is deleted and created again, because Kubernetes does not let its class or size
 * change. A claim that has a volume, had one or is getting one is never deleted. The caller must delete with the
 * claim's UID and resourceVersion, so that the deletion fails if the claim has changed since. Pure.
 */
import { ANNOTATIONS } from '#api/names.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { fieldAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Manifest } from '#control/resources/manifest.ts';

/** Kubernetes binds a claim, or hands it to a provisioner, within this time if it can. */
const BINDING_MS = 10_000;
const BOUND = ['pv.kubernetes.io/bind-completed', 'pv.kubernetes.io/bound-by-controller'];
const PROVISIONING = [
  'volume.kubernetes.io/selected-node',
  'volume.kubernetes.io/storage-provisioner',
  'volume.beta.kubernetes.io/storage-provisioner',
];
/** The operator sets none of these fields. Each refers to existing data. */
const DATA_SOURCES = ['volumeName', 'selector', 'dataSource', 'dataSourceRef'];

/** Returns false only if the claim has never had a volume and refers to no data. */
export function mayHoldData(claim: KubeObject): boolean {
  return (
    stringAt(claim, 'status', 'phase') !== 'Pending' ||
    DATA_SOURCES.some((field) => fieldAt(claim, 'spec', field) !== undefined) ||
    hasAnnotation(claim, BOUND)
  );
}

/** Returns true if the claim holds no data and no provisioner is creating a volume for it. */
export function isReplaceable(claim: KubeObject): boolean {
  return !mayHoldData(claim) && !hasAnnotation(claim, PROVISIONING);
}

/**
 * Returns true if `live` must be deleted so that `desired` can be created.
 *
 * @param now RFC 3339
 */
export function needsRecreation(live: KubeObject, desired: KubeObject, now: string): boolean {
  const { creationTimestamp = '', deletionTimestamp } = live.metadata;
  if (!isReplaceable(live) || deletionTimestamp !== undefined) return false;
  if (!(Date.parse(now) - Date.parse(creationTimestamp) >= BINDING_MS)) return false;
  const hasOtherClass =
    classOf(desired) === '' ? hasExplicitClass(live) : classOf(desired) !== classOf(live);
  return hasOtherClass || parseQuantity(sizeOf(live)) !== parseQuantity(sizeOf(desired));
}

/** Returns `desired` without the changes to `live` that Kubernetes would reject. */
export function withAllowedChanges(live: KubeObject, desired: Manifest): Manifest {
  // A claim never shrinks, and Kubernetes refuses to expand it before it is bound.
  const isLarger = (parseQuantity(sizeOf(live)) ?? 0) > (parseQuantity(sizeOf(desired)) ?? 0);
  const storage = sizeOf(
    isLarger || stringAt(live, 'status', 'phase') === 'Pending' ? live : desired,
  );
  // The class is immutable, even if its field was removed from the spec.
  const { storageClassName: _, ...spec } = desired['spec'] as Record<string, unknown>;
  const kept = hasExplicitClass(live) ? { storageClassName: classOf(live) } : {};
  return { ...desired, spec: { ...spec, ...kept, resources: { requests: { storage } } } };
}

/**
 * Returns why a pending claim has no volume, and the fix; '' if the reason is unknown.
 *
 * @param warning the claim's latest Warning Event, or ''
 * @param isOverdue true if a provisioner should have finished by now
 */
export function whyPending(claim: KubeObject, warning: string, isOverdue = false): string {
  const { name } = claim.metadata;
  if (mayHoldData(claim)) return warning;
  if (classOf(claim) === '') {
    return (
      `claim ${name} has no StorageClass, because Kubernetes has no default class; ` +
      'set spec.storage.storageClassName, or make a StorageClass the default'
    );
  }
  if (isReplaceable(claim)) {
    const fix = 'create the StorageClass, or correct spec.storage.storageClassName';
    return warning === '' ? '' : `claim ${name}: ${warning}; ${fix}`;
  }
  return warning === '' && !isOverdue
    ? ''
    : `claim ${name}: ${warning || 'no volume was provisioned'}; repair the provisioner of StorageClass ${classOf(claim)}, ` +
        'or correct spec.storage and then delete this claim';
}

/** Returns the claim's StorageClass; '' if it has none. */
export function classOf(claim: KubeObject): string {
  return stringAt(claim, 'spec', 'storageClassName');
}

/** Returns the size that the claim requests. Its volume may be larger. */
export function sizeOf(claim: KubeObject | undefined): string {
  return stringAt(claim, 'spec', 'resources', 'requests', 'storage');
}

/** Returns the largest size that one of the claims requests; '' if there is no claim. */
export function largestSize(claims: readonly KubeObject[]): string {
  const bytes = (size: string): number => parseQuantity(size) ?? 0;
  return claims.map(sizeOf).toSorted((one, other) => bytes(other) - bytes(one))[0] ?? '';
}

/** Returns true if the class was applied by the operator, and not filled in by Kubernetes as the default. */
function hasExplicitClass({ metadata }: KubeObject): boolean {
  // A restored claim keeps its annotations, but not its field managers.
  if (metadata.annotations?.[ANNOTATIONS.storageClass] !== undefined) return true;
  return (metadata.managedFields ?? []).some(
    ({ operation, fieldsV1 }) =>
      operation === 'Apply' && fieldAt(fieldsV1, 'f:spec', 'f:storageClassName') !== undefined,
  );
}

function hasAnnotation({ metadata }: KubeObject, names: readonly string[]): boolean {
  return names.some((name) => metadata.annotations?.[name] !== undefined);
}
