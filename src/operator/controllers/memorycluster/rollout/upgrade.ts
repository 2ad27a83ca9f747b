/**
 * Decides when a cluster's members upgrade to the image that the operator runs. The decision only records that image in
 * `status.effective.image`. The next reconcile reads it there and starts a normal rollout, so a started upgrade
 * continues even if the maintenance window closes or the operator is replaced. Pure.
 */
import { hasServed } from '#operator/controllers/memorycluster/backups/restore.ts';
import { isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { newCommands } from '#control/shards/commands.ts';
import type { EndedCommand } from '#control/shards/commands.ts';
import { isResharding } from '#operator/controllers/memorycluster/resharding/migration.ts';
import { isReshaping } from '#control/topology/shard.ts';
import { compareVersions } from '#protocol/admin/versions.ts';
import { isOpen } from '#control/topology/windows.ts';
import { narrowerParameters } from './deferred-eviction.ts';
import { areHealthy } from './exclusion.ts';
import type { UpgradeState } from './fleet.ts';
import { hasChangesAhead } from './maintenance.ts';
import type { RolloutPlan } from './rollout-plan.ts';

export interface UpgradePlan {
  /** The image that the members should run from the next reconcile on. */
  readonly image: string;
  /** The image of a deferred upgrade; '' if there is none. */
  readonly pending: string;
  /** Why the upgrade is deferred; '' if it is not. */
  readonly waitingFor: string;
  /** The `apply-now` command, if this plan executes it. */
  readonly command: EndedCommand | null;
}

/** @param now RFC 3339 */
export function planUpgrade(view: ClusterView, rollout: RolloutPlan, now: string): UpgradePlan {
  const { observed, context, intent } = view;
  const stays: UpgradePlan = { image: intent.image, pending: '', waitingFor: '', command: null };
  const { spec } = context;
  if (intent.waits || spec.paused || spec.suspend) return stays;
  const { image, version } = observed.operator;
  const running = [...observed.members.values()].flatMap(({ status }) => status?.version ?? []);
  if (running.length === 0) return stays;
  // Never downgrade: an older member may be unable to read data that a newer one has written.
  const isOlder = running.some((other) => compareVersions(version, other) < 0);
  const command = newCommands(view.observed).find(({ name }) => name === 'apply-now');
  const follows = image !== '' && image !== intent.image && spec.image === '' && !isOlder;
  if (command !== undefined) {
    const letsThrough =
      (spec.maintenanceWindow !== '' && hasChangesAhead(view)) || narrowerParameters(view) !== null;
    // An upgrade cannot be reverted. If upgrades are disabled, releasing a spec change must not start one.
    const upgrades = follows && (spec.autoMinorVersionUpgrade || !letsThrough);
    const result = upgrades || letsThrough ? 'Done' : 'NothingToApply';
    return { ...stays, ...(upgrades ? { image } : {}), command: { ...command, result } };
  }
  if (!follows || !spec.autoMinorVersionUpgrade) return stays;
  const waitingFor = reasonToWait(view, rollout, now);
  return waitingFor === '' ? { ...stays, image } : { ...stays, pending: image, waitingFor };
}

/** Returns '' if an automatic upgrade may start. */
function reasonToWait(view: ClusterView, rollout: RolloutPlan, now: string): string {
  const { observed, intent } = view;
  if (!isOpen(intent.maintenanceWindow, now)) return 'MaintenanceWindow';
  if (rollout.outdated.length > 0 || !areHealthy(view, rollout.stranded)) return 'MembersHealthy';
  // A standby cannot apply the log of a newer source. A standby itself never waits: it often has its source's name.
  const isSource = (observed.previous?.follow?.phase ?? 'promoted') === 'promoted';
  if (isSource && observed.standbyImages.includes(intent.image)) return 'StandbyUpgraded';
  return observed.othersCalm ? '' : 'OtherClusters';
}

function isMemberHealthy({ observed }: ClusterView, member: string): boolean {
  return isHealthy(observed.members.get(member));
}

export function upgradeStateOf(
  view: ClusterView,
  rollout: RolloutPlan,
  upgrade: UpgradePlan,
): UpgradeState {
  const { observed, context, intent, shards, members } = view;
  const { paused, suspend } = context.spec;
  const isDeleting = observed.object.metadata.deletionTimestamp !== undefined;
  if (isDeleting || suspend || intent.waits || !hasServed(observed.previous)) return 'excluded';
  const isChanging = rollout.outdated.length > 0 || shards.some(isReshaping) || isResharding(view);
  if (!paused && (isChanging || upgrade.image !== intent.image)) return 'updating';
  const isServing = shards.every(({ serves }) => serves);
  return isServing && members.every(({ name }) => isMemberHealthy(view, name))
    ? 'calm'
    : 'unhealthy';
}
