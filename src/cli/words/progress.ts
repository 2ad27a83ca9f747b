/** Derives the progress of a backup or a restore from the status of its Snapshot or MemoryCluster. */
import { connectionSecretName } from '#api/names.ts';
import { fieldAt, type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';
import { size } from './amounts.ts';

export interface Progress {
  /** `stuck` needs an administrator if it persists. `failed` means that further waiting is pointless. */
  readonly state: 'busy' | 'stuck' | 'failed' | 'done';
  readonly words: string;
}

const UNSEEN: Progress = { state: 'stuck', words: 'not reconciled by the operator yet' };

export function backupProgress(snapshot: KubeObject): Progress {
  const { status } = snapshot;
  const ready = conditionOf(snapshot, 'Ready');
  switch (ready.reason) {
    case '':
      return UNSEEN;
    case 'Failed':
      return { state: 'failed', words: `the backup failed: ${ready.message}` };
    case 'NoPlace':
      return {
        state: 'failed',
        words: `${ready.message}; the backup starts once a location is set`,
      };
    case 'ClusterNotFound':
    case 'Refused':
      return { state: 'stuck', words: ready.message };
    case 'Complete':
      break;
    default:
      return busy(ready.message, status);
  }
  const amount = `${numberAt(status, 'keys')} keys, ${size(numberAt(status, 'sizeBytes'))}`;
  const words = `${amount} in ${stringAt(status, 'place')}: ${stringAt(status, 'manifest')}`;
  if (fieldAt(snapshot, 'spec', 'verify') !== true) return { state: 'done', words };
  const { holds, reason, message } = conditionOf(snapshot, 'Verified');
  if (holds) return { state: 'done', words: `${words}; verified` };
  if (reason === 'NotWhole') return { state: 'failed', words: `verification failed: ${message}` };
  return busy(reason === 'Retrying' ? message : 'verifying the backup', status);
}

export function restoreProgress(cluster: KubeObject): Progress {
  const ready = conditionOf(cluster, 'Ready');
  if (ready.holds) {
    const endpoint = fieldAt(cluster, 'status', 'endpoint');
    const at = `${stringAt(endpoint, 'address')}:${numberAt(endpoint, 'port')}`;
    const secret = connectionSecretName(cluster.metadata.name);
    return { state: 'done', words: `restored and available at ${at} (Secret ${secret})` };
  }
  const stalled = conditionOf(cluster, 'Stalled');
  if (stalled.holds) {
    // A cluster autoscaler takes minutes to add a node.
    const lacksNode = ['Unschedulable', 'ZoneUnavailable'].includes(stalled.reason);
    return { state: lacksNode ? 'busy' : 'stuck', words: stalled.message };
  }
  if (ready.reason === '') return UNSEEN;
  if (ready.reason === 'NobodyAdmitted') return { state: 'stuck', words: ready.message };
  return busy(ready.message, fieldAt(cluster, 'status', 'restore'));
}

/** Returns the reason that the Snapshot cannot be restored, or null if it can. */
export function whyNotRestorable(snapshot: KubeObject): string | null {
  if (snapshot.metadata.deletionTimestamp !== undefined) return 'is being deleted';
  if (stringAt(snapshot, 'status', 'completedAt') !== '') return null;
  return `is not complete: ${backupProgress(snapshot).words}`;
}

function busy(words: string, work: unknown): Progress {
  const done = fieldAt(work, 'progressPercentage');
  return { state: 'busy', words: typeof done === 'number' ? `${words} (${done}%)` : words };
}

function conditionOf(object: KubeObject, type: string) {
  const found = listAt(object, 'status', 'conditions').find(
    (one) => stringAt(one, 'type') === type,
  );
  return {
    holds: stringAt(found, 'status') === 'True',
    reason: stringAt(found, 'reason'),
    message: stringAt(found, 'message'),
  };
}
