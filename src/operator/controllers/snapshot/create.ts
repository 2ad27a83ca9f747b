/** Plans the next step in creating a Snapshot's backup, from a cluster or as a copy of another backup. Pure. */
import { type Manifest, totalsOf } from '#backup/catalog/manifest.ts';
import { describePlace } from '#api/backups.ts';
import type { Snapshot } from '#api/kinds.ts';
import { roundBytes } from '#api/schema/quantity.ts';
import type { SnapshotStatus } from '#api/snapshot.ts';
import { backupOrder, copyOrder } from './task.ts';
import type { Hindrance } from './task.ts';
import { BUSY_MS, COMPLETE, REFUSED_MS, retrying, SOON_MS } from './step.ts';
import type { ObservedSnapshot, Said, Sending, Step } from './step.ts';

const WAITING_MS = 10_000;

export function backUp(observed: ObservedSnapshot, snapshot: Snapshot, now: string): Step {
  const { courier, refusal } = observed;
  const startedAt = snapshot.status?.startedAt ?? now;
  switch (courier.state) {
    case 'absent': {
      const { cluster, source, clusterDomain } = observed;
      const order =
        snapshot.spec.copyOf === ''
          ? backupOrder(snapshot, cluster, clusterDomain)
          : copyOrder(snapshot, source, cluster);
      if (isHindrance(order))
        return { ready: { status: 'False', ...order }, requeueAfterMs: WAITING_MS };
      const { backups } = order;
      const facts = { startedAt, backups, place: describePlace(backups) };
      if (refusal !== '') return { ready: refused(refusal), facts, requeueAfterMs: REFUSED_MS };
      return { ready: CREATING, facts, send: order, requeueAfterMs: BUSY_MS };
    }
    case 'busy': {
      const { percentage, trouble } = courier;
      const facts = percentage === null ? {} : { progressPercentage: percentage };
      return {
        ready: trouble === '' ? CREATING : retrying(trouble),
        facts,
        requeueAfterMs: BUSY_MS,
      };
    }
    case 'done':
      if (courier.result.type === 'backup') {
        const { object, manifest } = courier.result;
        return { ready: COMPLETE, facts: factsOf(object, manifest), requeueAfterMs: SOON_MS };
      }
      return { ready: CREATING, dismiss: true, requeueAfterMs: BUSY_MS };
    case 'speechless':
      // The next job finds the manifest and reports the same result.
      return { ready: CREATING, dismiss: true, requeueAfterMs: BUSY_MS };
    case 'failed':
      return {
        ready: { status: 'False', reason: 'Failed', message: courier.message },
        requeueAfterMs: SOON_MS,
      };
    default:
      return courier satisfies never;
  }
}

function isHindrance(order: Sending | Hindrance): order is Hindrance {
  return 'reason' in order;
}

const CREATING: Said<'Ready'> = {
  status: 'False',
  reason: 'Creating',
  message: 'the backup is being created',
};

function refused(message: string): Said<'Ready'> {
  return { status: 'False', reason: 'Refused', message };
}

/** Extracts the status fields from the backup's manifest, for `kubectl get`. */
function factsOf(object: string, manifest: Manifest): Partial<SnapshotStatus> {
  const { parts, startedAt, completedAt } = manifest;
  const times = parts.map(({ shardTimeMs }) => shardTimeMs);
  const { records, sizeBytes } = totalsOf(parts);
  return {
    manifest: object,
    sizeBytes,
    size: roundBytes(sizeBytes),
    keys: records,
    shards: parts.map(({ shard: name, index, sizeBytes: size }) => ({
      name,
      index,
      sizeBytes: size,
    })),
    cutSpreadMs: Math.max(0, ...times) - Math.min(...times, Math.max(0, ...times)),
    startedAt,
    completedAt,
  };
}
