/** Derives the progress of a backup or a restore from the status of its Snapshot or MemoryCluster. */
import { connectionSecretName } from '#api/names.ts';
import { fieldAt, type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';
import { selectsPast } from './recovery/target.ts';
import { size } from './units.ts';

export interface Progress {
  /** `stuck` needs an administrator if it persists. `failed` means that further waiting is pointless. */
  readonly state: 'busy' | 'stuck' | 'failed' | 'done';
  readonly text: string;
}

const NOT_RECONCILED: Progress = { state: 'stuck', text: 'not reconciled by the operator yet' };

export function backupProgress(snapshot: KubeObject): Progress {
  const { status } = snapshot;
  const ready = conditionOf(snapshot, 'Ready');
  switch (ready.reason) {
    case '':
      return NOT_RECONCILED;
    case 'Failed':
      return { state: 'failed', text: `the backup failed: ${ready.message}` };
    case 'NoPlace':
      return {
        state: 'failed',
        text: `${ready.message}; the backup starts once a location is set`,
      };
    case 'ClusterNotFound':
    case 'KeyMissing':
    case 'VolumeMissing':
    case 'Refused':
      return { state: 'stuck', text: ready.message };
    case 'Complete':
      break;
    default:
      return busy(ready.message, status);
  }
  const amount = `${numberAt(status, 'keys')} keys, ${size(numberAt(status, 'sizeBytes'))}`;
  const text = `${amount} in ${stringAt(status, 'place')}: ${stringAt(status, 'manifest')}`;
  if (fieldAt(snapshot, 'spec', 'verify') !== true) return { state: 'done', text };
  const { isTrue, reason, message } = conditionOf(snapshot, 'Verified');
  if (isTrue) return { state: 'done', text: `${text}; verified` };
  if (reason === 'NotWhole' || reason === 'Unreadable')
    return { state: 'failed', text: `verification failed: ${message}` };
  return busy(
    ['Retrying', 'NoProgress', 'Refused'].includes(reason) ? message : 'verifying the backup',
    status,
  );
}

export function restoreProgress(cluster: KubeObject): Progress {
  const ready = conditionOf(cluster, 'Ready');
  if (ready.isTrue) {
    const endpoint = fieldAt(cluster, 'status', 'endpoint');
    const at = `${stringAt(endpoint, 'address')}:${numberAt(endpoint, 'port')}`;
    const secret = connectionSecretName(cluster.metadata.name);
    return { state: 'done', text: `restored and available at ${at} (Secret ${secret})` };
  }
  const stalled = conditionOf(cluster, 'Stalled');
  if (stalled.isTrue) {
    if (
      stalled.reason === 'RestoreFailed' &&
      selectsPast(fieldAt(cluster, 'spec', 'restoreFrom'))
    ) {
      const remedy = 'To restore another time, delete this cluster or choose another name.';
      return { state: 'failed', text: `${stalled.message}\n${remedy}` };
    }
    // A cluster autoscaler takes minutes to add a node.
    const lacksNode = ['Unschedulable', 'ZoneUnavailable'].includes(stalled.reason);
    return { state: lacksNode ? 'busy' : 'stuck', text: stalled.message };
  }
  if (ready.reason === '') return NOT_RECONCILED;
  if (ready.reason === 'NobodyAdmitted') return { state: 'stuck', text: ready.message };
  return busy(ready.message, fieldAt(cluster, 'status', 'restore'));
}

/** Returns the reason that the Snapshot cannot be restored, or null if it can. */
export function whyNotRestorable(snapshot: KubeObject): string | null {
  if (snapshot.metadata.deletionTimestamp !== undefined) return 'is being deleted';
  if (stringAt(snapshot, 'status', 'completedAt') !== '') return null;
  return `is not complete: ${backupProgress(snapshot).text}`;
}

function busy(text: string, work: unknown): Progress {
  const done = fieldAt(work, 'progressPercentage');
  return { state: 'busy', text: typeof done === 'number' ? `${text} (${done}%)` : text };
}

function conditionOf(object: KubeObject, type: string) {
  const found = listAt(object, 'status', 'conditions').find(
    (one) => stringAt(one, 'type') === type,
  );
  return {
    isTrue: stringAt(found, 'status') === 'True',
    reason: stringAt(found, 'reason'),
    message: stringAt(found, 'message'),
  };
}
