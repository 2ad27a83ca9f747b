/**
 * Builds `status.pendingUpdates`: the members that are being updated or, if none, the deferred updates with their
 * reason and start time. Pure.
 */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { progressOf } from '#operator/controllers/memorycluster/resharding/migration.ts';
import type { Findings } from '#operator/controllers/memorycluster/status/conditions.ts';
import { outgrownVolumes } from '#operator/controllers/memorycluster/storage/undersized-volumes.ts';
import { isOpen, nextOpening } from '#control/topology/windows.ts';
import { hasChangesAhead } from './maintenance.ts';

type Pending = NonNullable<MemoryClusterStatus['pendingUpdates']>;

/** The schema's limit for `pendingUpdates.members`. Further members are listed as these are updated. */
const MAX_PENDING = 500;

/** @param now RFC 3339 */
export function pendingUpdates(
  findings: Findings,
  now: string,
): Pick<MemoryClusterStatus, 'pendingUpdates'> {
  const { view, rollout, upgrade } = findings;
  const { members, image, waitingFor = '' } = underWay(findings) ?? waiting(findings, now);
  const resharding = progressOf(view);
  const begun =
    view.context.spec.maintenanceWindow !== '' &&
    !rollout.holdsBack &&
    (upgrade.image !== view.intent.image || hasChangesAhead(view));
  if (members.length === 0 && resharding === undefined && !begun) return {};
  const notBefore = nextOpening(view.intent.maintenanceWindow, now);
  return {
    pendingUpdates: {
      ...(resharding === undefined ? {} : { resharding }),
      members: members.slice(0, MAX_PENDING),
      ...(image === undefined ? {} : { image }),
      ...(waitingFor === '' ? {} : { waitingFor }),
      ...(waitingFor === 'MaintenanceWindow' ? { notBefore } : {}),
      ...(begun ? { begun } : {}),
    },
  };
}

function underWay({ rollout: { outdated, waitingFor } }: Findings): Pending | null {
  return outdated.length === 0 ? null : { members: outdated, waitingFor };
}

function waiting({ view, rollout, upgrade }: Findings, now: string): Pending {
  if (upgrade.pending !== '') {
    const members = view.members.map(({ name }) => name);
    return { members, image: upgrade.pending, waitingFor: upgrade.waitingFor };
  }
  const outgrown = rollout.holdsBack ? outgrownVolumes(view) : [];
  const members = [...new Set([...rollout.held, ...outgrown.map(({ member }) => member.name)])];
  if (members.length === 0 || view.context.spec.paused) return { members };
  const isDue = isOpen(view.intent.maintenanceWindow, now);
  return { members, waitingFor: isDue ? 'MembersHealthy' : 'MaintenanceWindow' };
}
