/**
 * Declares which object each action writes and which objects the action requires. An object that cannot be written
 * blocks only the actions that require it. Pure.
 */
import {
  caSecretName,
  disruptionBudgetName,
  issuedSecretName,
  passwordsSecretName,
  peerTlsSecretName,
  podName,
  servingSecretName,
  slotsConfigMapName,
} from '#api/names.ts';
import { listAt, numberAt, stringAt } from '#kube/object.ts';
import type { ClusterContext, Manifest } from '#control/resources/manifest.ts';
import { parseMemberName } from '#control/topology/members.ts';
import { hasOpenUser } from '#control/topology/settings.ts';
import type { Action } from './actions.ts';
import { settingsSecretName } from './security/settings-secret.ts';

/** Represents all objects of a cluster's archiver. */
export const ARCHIVER_OBJECT = 'Deployment/archiver';
export const REPLICATOR_OBJECT = 'Deployment/replicator';

/** An object, as `Kind/name`, that an action requires. */
export interface Need {
  readonly object: string;
  /** `there`: the object exists in any form. `written`: it was written as planned. */
  readonly state: 'there' | 'written';
}

/** Returns the object that the action writes, as `Kind/name`; '' if the action is a request to a member. */
export function objectOf(action: Action, cluster: string): string {
  switch (action.type) {
    case 'make-ca':
    case 'rotate-ca':
      return `Secret/${caSecretName(cluster, action.ca)}`;
    case 'keep-ca':
      return `Secret/${caSecretName(cluster, 'client')}`;
    case 'issue':
      return action.member === null
        ? `Secret/${servingSecretName(cluster)}`
        : `Secret/${peerTlsSecretName(cluster, action.member)}`;
    case 'change-signer':
      return `Secret/${servingSecretName(cluster)}`;
    case 'request-certificate':
    case 'withdraw-certificate':
      return `Certificate/${issuedSecretName(cluster)}`;
    case 'store-settings':
      return `Secret/${settingsSecretName(cluster)}`;
    case 'store-passwords':
      return `Secret/${passwordsSecretName(cluster)}`;
    case 'apply':
    case 'create':
      return `${action.manifest.kind}/${action.manifest.metadata.name}`;
    case 'delete-unbound-claim':
      return `PersistentVolumeClaim/${action.claim.metadata.name}`;
    case 'repair-metadata':
      return `${action.object.kind} metadata/${action.object.metadata.name}`;
    case 'divide-slots':
      return `ConfigMap/${slotsConfigMapName(cluster)}`;
    case 'label-pod':
    case 'refresh-pod':
      return `Pod/${action.pod}`;
    case 'start-backup-job':
      return `BackupJob/${cluster}`;
    case 'apply-archiver':
    case 'delete-archiver':
      return ARCHIVER_OBJECT;
    case 'apply-replicator':
    case 'stop-replicator':
    case 'delete-replicator':
      return REPLICATOR_OBJECT;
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
      // For adopted volumes: the stored settings must be newer than those on the volumes before the bootstrap record is
      // created.
      return [{ object: `Secret/${settingsSecretName(context.name)}`, state: 'written' }];
    case 'put-settings': {
      // The policy must stop admitting other namespaces before a client needs no password.
      const policy = `NetworkPolicy/${context.name}`;
      return hasOpenUser(action.settings.users) ? [{ object: policy, state: 'written' }] : [];
    }
    case 'restart-pod': {
      // With the old template, the pod would be recreated unchanged and restarted again and again.
      const member = action.pod.slice(0, -podName('').length);
      return [{ object: `StatefulSet/${member}`, state: 'written' }];
    }
    case 'change-membership': {
      // With one more voter, the old budget would let a drain evict too many pods.
      const shard = parseMemberName(action.member)?.shard ?? '';
      const budget = `PodDisruptionBudget/${disruptionBudgetName(context.name, shard)}`;
      return action.change === 'promote' ? [{ object: budget, state: 'written' }] : [];
    }
    case 'remove-member':
      // Claims without the retired label would be mistaken for those of a current member.
      return action.marks.map((object) => ({ object, state: 'written' }));
    default:
      return [];
  }
}

/** A pod requires its volumes, its ServiceAccount and the NetworkPolicy, so that it is never reachable unprotected. */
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
