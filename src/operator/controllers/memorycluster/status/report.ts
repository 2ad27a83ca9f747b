/**
 * Builds the status of a MemoryCluster from the observed state and the plan. The status has no values that change
 * continuously, so an idle cluster causes no updates unless it is archived or follows a source. Pure.
 */
import { mergeConditions } from '#api/conditions/conditions.ts';
import type { CLUSTER_CONDITIONS } from '#api/conditions/conditions.ts';
import { inactiveFields } from '#api/inactive.ts';
import type { MemoryClusterStatus, ShardStatus } from '#api/memorycluster-status.ts';
import { clientHost, connectionSecretName } from '#api/names.ts';
import { inactiveParameters } from '#protocol/config/parameters.ts';
import { isWaiting } from '#operator/controllers/memorycluster/archive/waits.ts';
import { hasServed, reportRestore } from '#operator/controllers/memorycluster/backups/restore.ts';
import { hasFullDisk, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import {
  endedCommands,
  lastCommands,
  refusedCommands,
  resultText,
} from '#control/shards/commands.ts';
import { externalEndpoint } from '#operator/controllers/memorycluster/external/status.ts';
import { reportParameterGroup } from '#operator/controllers/memorycluster/groups/status.ts';
import { endedRecoveries } from '#operator/controllers/memorycluster/membership/recovery.ts';
import { currentVolumeSizes } from '#operator/controllers/memorycluster/objects.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { isResharding } from '#operator/controllers/memorycluster/resharding/migration.ts';
import { pendingUpdates } from '#operator/controllers/memorycluster/rollout/pending-updates.ts';
import type { ClusterIntent } from '#control/status/facts.ts';
import { replicaSelector, selectorText, withoutEmpty } from '#control/resources/manifest.ts';
import { reachableFrom } from '#control/resources/policies.ts';
import { primaryHost } from '#control/resources/services.ts';
import { shardName } from '#control/topology/members.ts';
import { hasOpenUser } from '#control/topology/settings.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { isReshaping } from '#control/topology/shard.ts';
import { findNamed } from '#control/status/find-named.ts';
import { shardStatus } from '#control/status/shards.ts';
import { reportCertificates } from './certificates.ts';
import { evaluateConditions, ready } from './conditions.ts';
import type { Findings } from './conditions.ts';
import { admitsAnySource } from '#operator/controllers/memorycluster/security/access.ts';

/** @param now RFC 3339 */
export function reportInactive(
  observed: Observed,
  intents: readonly ClusterIntent[],
  now: string,
): MemoryClusterStatus {
  const generation = observed.object.metadata.generation ?? 0;
  const commands = refusedCommands(observed).map((command) => ({ ...command, time: now }));
  const kept = observed.previous ?? { shards: [], inactiveFields: [], commands, conditions: [] };
  const others = kept.conditions.filter(
    ({ type }) => !intents.some((intent) => intent.type === type),
  );
  const merged = mergeConditions<typeof CLUSTER_CONDITIONS>(
    kept.conditions,
    intents,
    generation,
    now,
  );
  return { ...kept, observedGeneration: generation, conditions: [...merged, ...others] };
}

/** @param now RFC 3339 */
export function report(findings: Findings, now: string): MemoryClusterStatus {
  const { view, settings, operations, rollout, spread, deletion, archive, following } = findings;
  const { observed, context, intent } = view;
  const { spec } = context;
  const { previous } = observed;
  const generation = observed.object.metadata.generation ?? 0;
  const outdated = new Set([...rollout.outdated, ...rollout.returning]);
  const shards = view.shards.map((shard) => reportShard(findings, shard, outdated));
  const first = view.shards.find(({ leaving }) => !leaving);
  const failover = lastFailover(view, shards, now);
  const primary = primaryHost(context);
  const { heldBy } = deletion;
  const deleting =
    observed.object.metadata.deletionTimestamp !== undefined && heldBy !== 'protection';
  return {
    observedGeneration: generation,
    phase: !deleting ? phaseOf(findings) : heldBy === 'snapshot' ? 'snapshotting' : 'deleting',
    // While the peer CA is missing, the status may have the last copy of the ID.
    ...withoutEmpty({ clusterId: view.clusterId || (view.observed.previous?.clusterId ?? '') }),
    endpoint: { address: clientHost(context), port: spec.port },
    ...(primary === undefined ? {} : { primaryEndpoint: { address: primary, port: spec.port } }),
    ...externalEndpoint(view.external?.endpoint),
    connectionSecretName: connectionSecretName(context.name),
    binding: { name: connectionSecretName(context.name) },
    reachableFrom: reachableFrom(context, admitsAnySource(view, settings)),
    ...(intent.waits ? {} : { effective: effective(findings) }),
    availabilityMode: spread.availabilityMode,
    ready: `${view.shards.filter((shard) => shard.serves).length}/${view.shards.length}`,
    selector: selectorText(replicaSelector(context.name, first?.name ?? shardName(1))),
    shards,
    acl: {
      name: spec.aclName,
      passwordless: hasOpenUser(settings.settings.users),
      appliedRevision: settings.applied,
      desiredRevision: settings.settings.revision,
    },
    ...reportParameterGroup(view, settings),
    certificates: reportCertificates(view, findings.rotation),
    ...pendingUpdates(findings, now),
    ...(findings.autoscaling.status && { autoscaling: findings.autoscaling.status }),
    ...reportRestore(observed, view.restoration),
    ...(archive?.status === undefined ? {} : { pointInTimeRecovery: archive.status }),
    ...(following.status === undefined ? {} : { follow: following.status }),
    ...(isWaiting(view.suspension) ? { suspendRequestedAt: view.suspension.since } : {}),
    inactiveFields: inactive(view),
    commands: commandsRun(findings, now),
    ...(operations.running.length === 0 ? {} : { runningCommands: operations.running }),
    ...(failover === undefined ? {} : { lastFailover: failover }),
    conditions: mergeConditions<typeof CLUSTER_CONDITIONS>(
      previous?.conditions ?? [],
      evaluateConditions(findings, now),
      generation,
      now,
    ),
  };
}

function inactive({ observed: { groups }, context: { spec } }: ClusterView): readonly string[] {
  return [
    ...(groups.parameters === 'missing' ? ['parameterGroupName'] : []),
    // If the SubnetGroup is in use, it is the source of topology.zones.
    ...inactiveFields(groups.subnets === null ? spec : { ...spec, subnetGroupName: '' }),
    ...inactiveParameters(spec.parameters),
  ];
}

function commandsRun(
  { view, operations, upgrade, rotation, passwords, following }: Findings,
  time: string,
): MemoryClusterStatus['commands'] {
  const before = view.observed.previous?.commands ?? [];
  const ended = [
    ...operations.ended,
    ...rotation.ended,
    ...passwords.ended,
    ...endedCommands(view.observed, view.shards),
    ...following.ended.map(({ refusal, ...command }) => ({
      ...command,
      result: resultText(refusal),
    })),
    ...endedRecoveries(view),
    ...(upgrade.command === null ? [] : [upgrade.command]),
  ];
  if (ended.length === 0) return before;
  const runs = ended.map(({ name, token, result }) => ({ name, token, result, time }));
  return lastCommands([...before, ...runs]);
}

function effective({
  view,
  rollout,
  upgrade,
}: Findings): NonNullable<MemoryClusterStatus['effective']> {
  const { context, intent, memory } = view;
  const { spec } = context;
  const { snapshotWindow, snapshotSchedule, snapshotTimeZone } = spec;
  const { holdsVolumes, holdsResources } = rollout.scheduling;
  const accepted = {
    numShards: spec.numShards,
    numReplicasPerShard: spec.numReplicasPerShard,
    image: upgrade.image,
    ...withoutEmpty({ fallbackImage: intent.fallbackImage }),
    maintenanceWindow: intent.maintenanceWindow,
    ...withoutEmpty({ snapshotWindow, snapshotSchedule, snapshotTimeZone }),
    engineVersion: spec.engineVersion,
    resources: intent.resources.data,
    maxmemoryBytes: memory.maxmemoryBytes,
    ...(memory.maxResidentBytes > 0 && { maxResidentBytes: memory.maxResidentBytes }),
    storageSize: (holdsVolumes && currentVolumeSizes(view).data) || spec.storage.size,
    zoneSpread: intent.zoneSpread,
    durability: spec.durability,
    ...intent.groupValues,
  };
  // Deferred values are not effective yet. They can therefore be reverted, and a lower memory limit is validated again
  // until its rollout starts.
  const { image, engineVersion, resources, maxmemoryBytes, maxResidentBytes, durability } = {
    ...accepted,
    ...view.observed.previous?.effective,
  };
  const size = {
    resources,
    maxmemoryBytes,
    ...(maxResidentBytes !== undefined && { maxResidentBytes }),
  };
  if (rollout.held.length === 0) return holdsResources ? { ...accepted, ...size } : accepted;
  return { ...accepted, image, engineVersion, ...size, durability };
}

function phaseOf(findings: Findings): NonNullable<MemoryClusterStatus['phase']> {
  const { view, operations, rollout } = findings;
  const { previous } = view.observed;
  if (view.intent.waits) return 'create-failed';
  if (!hasServed(previous) && !view.settled.every((shard) => shard.serves)) {
    return (view.restoration?.problem ?? '') === '' ? 'creating' : 'restore-failed';
  }
  const { reason } = ready(findings);
  if (reason === 'MembersUnknown' && previous?.phase !== undefined) return previous.phase;
  if (['ShardUnavailable', 'Suspended', 'Resuming'].includes(reason)) return 'unavailable';
  const isChanging =
    rollout.outdated.length + rollout.returning.length + operations.running.length > 0 ||
    view.shards.some(isReshaping) ||
    isResharding(view);
  return isChanging ? 'updating' : 'available';
}

/** Adds the members' zones, external addresses and rollout state. */
function reportShard(
  { view, facts }: Findings,
  shard: ShardView,
  outdated: ReadonlySet<string>,
): ShardStatus {
  const before = findNamed(facts.previous?.shards, shard.name)?.members;
  return shardStatus(facts, shard, ({ name, state }) => {
    const zone =
      view.observed.members.get(name)?.pod?.zone || before?.find((one) => one.name === name)?.zone;
    return {
      ...(zone === undefined ? {} : { zone }),
      ...externalEndpoint(view.external?.members.get(name)?.hint.address),
      state: state !== 'deleting' && outdated.has(name) ? 'updating' : state,
    };
  });
}

/**
 * Detects a change of primary. It counts as a switchover if the old primary is still healthy, has a full disk or is
 * terminating.
 */
function lastFailover(
  view: ClusterView,
  shards: readonly ShardStatus[],
  now: string,
): MemoryClusterStatus['lastFailover'] {
  const { previous, members } = view.observed;
  for (const shard of shards) {
    const was = findNamed(previous?.shards, shard.name)?.primary;
    if (was === undefined || shard.primary === undefined || was === shard.primary) continue;
    const old = members.get(was);
    const isPlanned = isHealthy(old) || hasFullDisk(old) || old?.pod?.deleting === true;
    const cause = isPlanned ? 'HandOver' : 'PrimaryLost';
    return { shard: shard.name, cause, time: now };
  }
  return previous?.lastFailover;
}
