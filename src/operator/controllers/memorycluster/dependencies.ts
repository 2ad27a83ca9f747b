/**
 * Which object an action writes, and which objects must be there before it is safe or of use: what cannot be
 * written holds up these actions and no others. Pure.
 */
import { listAt, numberAt, stringAt } from '#kube/object.ts';
import type { ClusterContext, Manifest } from '#operator/resources/manifest.ts';
import {
  caSecretName,
  disruptionBudgetName,
  peerTlsSecretName,
  podName,
  servingSecretName,
  slotsConfigMapName,
} from '#api/names.ts';
import { parseMemberName } from '#operator/topology/members.ts';
import type { Action } from './actions.ts';
import { settingsSecretName } from './security/settings-secret.ts';

/** An object, as `Kind/name`, that an action builds on. */
export interface Need {
  readonly object: string;
  /** `there`: in any form; `written`: as it was planned. */
  readonly state: 'there' | 'written';
}

/** The object that the action writes, as `Kind/name`; '' where it talks to a member. */
export function objectOf(action: Action, cluster: string): string {
  switch (action.type) {
    case 'make-ca':
      return `Secret/${caSecretName(cluster, action.ca)}`;
    case 'keep-ca':
      return `Secret/${caSecretName(cluster, 'client')}`;
    case 'issue':
      return action.member === null
        ? `Secret/${servingSecretName(cluster)}`
        : `Secret/${peerTlsSecretName(cluster, action.member)}`;
    case 'store-settings':
      return `Secret/${settingsSecretName(cluster)}`;
    case 'apply':
    case 'create':
      return `${action.manifest.kind}/${action.manifest.metadata.name}`;
    case 'divide-slots':
      return `ConfigMap/${slotsConfigMapName(cluster)}`;
    case 'label-pod':
      return `Pod/${action.pod}`;
    case 'send-courier':
      return `Courier/${cluster}`;
    case 'mark-retired':
    case 'remove-object':
      return `${action.kind}/${action.name}`;
    case 'remove-member':
      return `StatefulSet/${action.member}`;
    case 'restart-pod':
      return `Eviction/${action.pod}`;
    default:
      return '';
  }
}

export function needsOf(action: Action, context: ClusterContext): readonly Need[] {
  switch (action.type) {
    case 'apply':
      return action.manifest.kind === 'StatefulSet' ? needsOfPod(action.manifest, context) : [];
    case 'create':
      if (action.manifest.kind === 'Snapshot') return [];
      // The record of volumes that are taken over: by then the settings are newer than theirs.
      return [{ object: `Secret/${settingsSecretName(context.name)}`, state: 'written' }];
    case 'restart-pod': {
      // From its old template it would be made again and again.
      const member = action.pod.slice(0, -podName('').length);
      return [{ object: `StatefulSet/${member}`, state: 'written' }];
    }
    case 'change-membership': {
      // With one voter more, the budget of before lets a drain take too many.
      const shard = parseMemberName(action.member)?.shard ?? '';
      const budget = `PodDisruptionBudget/${disruptionBudgetName(context.name, shard)}`;
      return action.change === 'promote' ? [{ object: budget, state: 'written' }] : [];
    }
    case 'remove-member':
      // Unmarked, they would be taken for those of a member.
      return action.marks.map((object) => ({ object, state: 'written' }));
    default:
      return [];
  }
}

/** What the pod mounts and runs as; and the policy, for nobody shall reach a pod before it is guarded. */
function needsOfPod(set: Manifest, { name }: ClusterContext): readonly Need[] {
  if (numberAt(set, 'spec', 'replicas') === 0) return [];
  const pod = ['spec', 'template', 'spec'];
  const mounted = listAt(set, ...pod, 'volumes').flatMap((volume) => {
    const secret = stringAt(volume, 'secret', 'secretName');
    const claim = stringAt(volume, 'persistentVolumeClaim', 'claimName');
    if (secret !== '') return [`Secret/${secret}`];
    return claim === '' ? [] : [`PersistentVolumeClaim/${claim}`];
  });
  const account = `ServiceAccount/${stringAt(set, ...pod, 'serviceAccountName')}`;
  return [`NetworkPolicy/${name}`, account, ...mounted].map((object) => ({
    object,
    state: 'there',
  }));
}
