/** Decides which objects the gateway may change. A change to an object that another tool manages would be reverted. */
import type { Kind, ResourceOf } from '#api/kinds.ts';
import { ANNOTATIONS, MANAGED_BY_GATEWAY } from '#api/names.ts';

/** The label or annotation with which each tool marks its objects. */
const GITOPS_MARKERS = [
  ['argocd.argoproj.io/tracking-id', 'Argo CD'],
  ['argocd.argoproj.io/instance', 'Argo CD'],
  ['kustomize.toolkit.fluxcd.io/name', 'Flux'],
  ['meta.helm.sh/release-name', 'Helm'],
] as const;

/** Returns the end of a sentence about the object, or null if the gateway may change it. */
export function whyReadOnly(object: ResourceOf[Kind]): string | null {
  const { uid, labels = {}, annotations = {} } = object.metadata;
  if (uid === undefined) return 'is built in and cannot be changed';
  // The markers take precedence, because a manifest that was exported to Git may still have the gateway's annotation.
  const [, tool] = GITOPS_MARKERS.find(([key]) => key in labels || key in annotations) ?? [];
  if (tool !== undefined) return `is managed by ${tool} and is read-only here: change its manifest`;
  if (annotations[ANNOTATIONS.managedBy] === MANAGED_BY_GATEWAY) return null;
  return (
    'was not created through the AWS API and is read-only here: change its manifest, or on Kubernetes add ' +
    `the annotation ${ANNOTATIONS.managedBy}=${MANAGED_BY_GATEWAY}`
  );
}
