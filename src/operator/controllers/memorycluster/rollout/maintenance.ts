/**
 * Defers changes that restart members until the spec's `maintenanceWindow` opens or `apply-now` is requested. A rollout
 * that has started runs to completion, even after the window closes (`status.pendingUpdates.begun`).
 *
 * Some changes do not wait for the window: the update of a failing member, more memory for a full shard, and a change
 * of the serving certificate's Secret or of the cluster mode. Pure.
 */
import { evictsAllKeys } from '#api/inactive.ts';
import { listAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { hasServed } from '#operator/controllers/memorycluster/backups/restore.ts';
import { hasFullDisk } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { newCommands } from '#control/shards/commands.ts';
import {
  desiredSet,
  growingClaims,
  isChangingClaim,
  isCurrent,
  isMidUpdate,
  liveSet,
} from '#operator/controllers/memorycluster/objects.ts';
import { isStandalone } from '#operator/controllers/memorycluster/resharding/cluster-mode.ts';
import { outgrownVolumes } from '#operator/controllers/memorycluster/storage/undersized-volumes.ts';
import { CLIENT_TLS_VOLUME } from '#control/resources/member.ts';
import type { Member } from '#control/topology/members.ts';
import { isOpen } from '#control/topology/windows.ts';
import { areHealthy, strandedShards, UNREADY_MS } from './exclusion.ts';

/** The fraction of `maxmemory` at which writes are refused or soon will be. */
const FULL = 0.95;

/** @param now RFC 3339 */
export function holdsChangesBack(view: ClusterView, now: string): boolean {
  const { observed, context, intent } = view;
  const { previous } = observed;
  if (context.spec.maintenanceWindow === '' || !hasServed(previous)) return false;
  if (previous?.pendingUpdates?.begun === true) return false;
  if (context.spec.paused) return true;
  if (newCommands(view.observed).some(({ name }) => name === 'apply-now')) return false;
  if (relievesMemory(view) || changesAccess(view)) return false;
  // Release the change only if it can start now. Otherwise it could start at any time after the window.
  const canBegin = areHealthy(view, strandedShards(view, now));
  return !(canBegin && isOpen(intent.maintenanceWindow, now));
}

/** Returns true if the spec requires restarts. Volume expansion counts, because a higher `maxmemory` may follow. */
export function hasChangesAhead(view: ClusterView): boolean {
  if (growingClaims(view).length + outgrownVolumes(view).length > 0) return true;
  return view.members.some(
    (member) =>
      member.leaving !== true && liveSet(view, member) !== undefined && !isCurrent(view, member),
  );
}

/**
 * Returns true if the serving certificate or the cluster mode changes. Such a change cannot wait for days: clients get
 * the new CA immediately, and cannot use members of both modes.
 */
function changesAccess(view: ClusterView): boolean {
  return view.members.some((member) => {
    const live = liveSet(view, member);
    if (live === undefined || member.kind !== 'data' || member.leaving === true) return false;
    const desired = desiredSet(view, member);
    return (
      isStandalone(live) !== isStandalone(desired) || certificateOf(live) !== certificateOf(desired)
    );
  });
}

function certificateOf(set: KubeObject): string {
  const volumes = listAt(set, 'spec', 'template', 'spec', 'volumes');
  const volume = volumes.find((one) => stringAt(one, 'name') === CLIENT_TLS_VOLUME);
  return stringAt(volume, 'secret', 'secretName');
}

/** More memory for a full shard counts as a repair, except with an `allkeys-*` policy, where full memory is normal. */
function relievesMemory({ context, shards, memory, observed }: ClusterView): boolean {
  if (evictsAllKeys(context.spec.parameters)) return false;
  const raisesResidentLimit =
    memory.maxResidentBytes > (observed.previous?.effective?.maxResidentBytes ?? 0);
  return shards.some(({ primary }) => {
    const { memoryBytes = 0, reservedBytes = 0, maxmemoryBytes = 0 } = primary?.status ?? {};
    const isFull = memoryBytes + reservedBytes > FULL * maxmemoryBytes;
    if (isFull && memory.maxmemoryBytes > maxmemoryBytes) return true;
    const { ineligibleBytes = 0, maxResidentBytes = 0 } = primary?.status ?? {};
    return raisesResidentLimit && ineligibleBytes > FULL * maxResidentBytes;
  });
}

/**
 * Returns true if the member is updated regardless of the window, because it is failing or its update has started.
 *
 * @param now RFC 3339
 */
export function cannotWait(view: ClusterView, member: Member, now: string): boolean {
  if (isChangingClaim(view, member) || isMidUpdate(view, member)) return true;
  const { members, podFailures } = view.observed;
  if (podFailures.some((podFailure) => podFailure.member === member.name)) return true;
  const observedMember = members.get(member.name);
  const pod = observedMember?.pod ?? null;
  if (pod === null || pod.ready || hasFullDisk(observedMember)) return false;
  return pod.unschedulable !== '' || Date.parse(now) - Date.parse(pod.readySince) >= UNREADY_MS;
}
