/** Computes the status of a local cluster, with the conditions and shards of `#control/status`. */
import {
  type CLUSTER_CONDITIONS,
  isDeferral,
  mergeConditions,
} from '#api/conditions/conditions.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus, ShardStatus } from '#api/memorycluster-status.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { capturesHealthy } from '#control/capture/condition.ts';
import { dataResources } from '#control/resources/memory.ts';
import { EVICTION_DEFERRED, withoutWiderEviction } from '#control/safety/eviction-policy.ts';
import {
  aclSynced,
  membersReachable,
  readyCondition,
  slotsAssigned,
} from '#control/status/conditions.ts';
import {
  appliedRevision,
  type ClusterFacts,
  type ClusterIntent,
  slotOwnership,
} from '#control/status/facts.ts';
import { clockSkewed } from '#control/status/clocks.ts';
import { hasMajority, quorum } from '#control/status/quorum.ts';
import { reshardingProgress, shardStatus } from '#control/status/shards.ts';
import { hasOpenUser } from '#control/topology/settings.ts';
import type { LocalCluster, Observation } from '#local/cluster.ts';
import type { ClusterDefinition, Desired } from '#local/definition.ts';
import type { ClusterFiles } from '#local/files.ts';
import { keyMemoryBytes, residentMemoryBytes } from '#local/member-arguments.ts';
import { LOOPBACK } from '#local/ports.ts';
import { describeLoss, expectsMajority } from '#local/recovery.ts';
import { type ClusterRun, isSteady } from './cluster-run.ts';
import { timestamp } from './file-store.ts';
import { isRestored } from './restore.ts';

type Phase = NonNullable<MemoryClusterStatus['phase']>;

export interface Findings {
  readonly object: MemoryCluster;
  readonly files: ClusterFiles;
  readonly desired: Desired;
  readonly run: ClusterRun | null;
  /** The reason why the cluster cannot start; '' if there is none. */
  readonly failure: string;
  /** The cluster has served in an earlier process, although it has no stored status that shows this. */
  readonly isResumed: boolean;
}

/** True if the cluster has been ready at least once. Only then does its status have an endpoint. */
export function hasServed({ status }: MemoryCluster): boolean {
  return status?.endpoint !== undefined;
}

/** A failed start of a cluster from a manifest counts as a failed creation, so that the manifest can drop it. */
function isNew({ object, isResumed, failure }: Findings): boolean {
  return !hasServed(object) && !(isResumed && failure === '');
}

export function clusterStatus(findings: Findings): MemoryClusterStatus {
  const { object, desired, run } = findings;
  const { generation = 1 } = object.metadata;
  const {
    pendingUpdates: _,
    pointInTimeRecovery: _archive,
    parameterGroup: groupBefore,
    ...before
  } = object.status ?? NO_STATUS;
  const cluster = run?.cluster ?? null;
  const observation = cluster?.observation ?? null;
  const current = run?.observationOf(desired.definition) ?? null;
  const facts = factsOf(findings, observation);
  const shards =
    facts === null || cluster === null
      ? before.shards.map(stoppedShard)
      : runningShards(facts, cluster);
  const parameterGroup =
    current !== null && hasSettings(current) && !defersEviction(current)
      ? desired.parameterGroup
      : groupBefore;
  const archive = cluster?.archiving.health(object.status) ?? null;
  const { status: follow, condition: following } = cluster?.following ?? {};
  const acceptance = accepted(findings, current);
  const stalled: ClusterIntent = {
    type: 'Stalled',
    status: 'True',
    reason: 'NotAccepted',
    message: acceptance.message,
  };
  const intents = [
    acceptance,
    ...(acceptance.status === 'True' || isDeferral(acceptance.reason) ? [] : [stalled]),
    ...memberConditions(findings, facts, current),
    ...(archive === null ? [] : [archive.condition]),
    ...(following ? [following] : []),
  ];
  return {
    ...before,
    observedGeneration: generation,
    phase: phaseOf(findings, observation, current),
    ...(run?.isStarted === true ? runningFields(run, facts) : {}),
    availabilityMode: 'SingleAZ',
    ready: `${observation?.shards.filter(({ serves }) => serves).length ?? 0}/${shards.length}`,
    shards,
    ...(parameterGroup === undefined ? {} : { parameterGroup }),
    ...pendingUpdates(findings),
    ...(archive?.status && { pointInTimeRecovery: archive.status }),
    ...(follow && { follow }),
    ...(run?.restore && { restore: run.restore }),
    inactiveFields: desired.definition?.inactive.slice(0, MAX_INACTIVE_FIELDS) ?? [],
    conditions: mergeConditions<typeof CLUSTER_CONDITIONS>(
      before.conditions,
      intents,
      generation,
      timestamp(),
    ),
  };
}

/** The limit of the schema. */
const MAX_INACTIVE_FIELDS = 100;
const NO_STATUS: MemoryClusterStatus = {
  shards: [],
  inactiveFields: [],
  commands: [],
  conditions: [],
};

/** True if every data member has applied the users and parameters. */
export function hasSettings({ shards, settings }: Observation): boolean {
  return appliedRevision(shards, undefined) === settings?.revision;
}

function phaseOf(
  findings: Findings,
  latest: Observation | null,
  current: Observation | null,
): Phase {
  const { object, run, failure } = findings;
  if (run?.isStarted !== true && isNew(findings)) {
    if (failure === '') return 'creating';
    return isRestored(object) ? 'restore-failed' : 'create-failed';
  }
  if (!isServing(latest)) return 'unavailable';
  const isSettled = current !== null && isSteady(current) && current.missing.length === 0;
  return isSettled ? 'available' : 'updating';
}

/** A shard that is being added or removed may have no primary while all slots are served. */
function isServing(observation: Observation | null): boolean {
  if (observation === null) return false;
  return observation.missing.length === 0 || observation.shards.every(({ serves }) => serves);
}

function runningFields(
  { cluster }: ClusterRun,
  facts: ClusterFacts | null,
): Partial<MemoryClusterStatus> {
  if (facts === null || cluster === null || cluster.observation === null) return {};
  const { clusterId, endpoints, observation } = cluster;
  const { definition, refused, shards } = observation;
  return {
    clusterId,
    endpoint: { address: LOOPBACK, port: endpoints[0].port },
    effective: effective(definition, refused === '' ? definition.spec.numShards : shards.length),
    acl: {
      name: definition.spec.aclName,
      passwordless: hasOpenUser(facts.settings.users),
      appliedRevision: facts.appliedRevision,
      desiredRevision: facts.settings.revision,
    },
  };
}

function effective(
  definition: ClusterDefinition,
  numShards: number,
): NonNullable<MemoryClusterStatus['effective']> {
  const { spec } = definition;
  const resources = dataResources({ ...spec, nodeType: '' }, {});
  return {
    numShards,
    numReplicasPerShard: spec.numReplicasPerShard,
    engineVersion: spec.engineVersion,
    resources: 'refused' in resources ? spec.resources : resources,
    maxmemoryBytes: keyMemoryBytes(definition),
    ...(spec.dataTiering && { maxResidentBytes: residentMemoryBytes(definition) }),
    storageSize: spec.storage.size,
    zoneSpread: 'Disabled',
    durability: spec.durability,
  };
}

function pendingUpdates({ object, run }: Findings): Pick<MemoryClusterStatus, 'pendingUpdates'> {
  const members = object.status?.runningCommands?.at(0)?.members.map(({ name }) => name) ?? [];
  if (run === null || run.slotsToGo === 0) {
    return members.length === 0 ? {} : { pendingUpdates: { members } };
  }
  return {
    pendingUpdates: { resharding: reshardingProgress(run.slotsToGo, object.status), members },
  };
}

function accepted({ desired: { refusals } }: Findings, current: Observation | null): ClusterIntent {
  const type = 'Accepted';
  if (refusals.length > 0) {
    const message = refusals.map((refusal) => refusal.message).join('; ');
    return { type, status: 'False', reason: refusals[0].reason, message };
  }
  const deferred = current !== null && defersEviction(current) ? [EVICTION_DEFERRED] : [];
  if (current !== null && current.refused !== '') {
    const message = [current.refused, ...deferred].join('; ');
    return { type, status: 'False', reason: 'DataTooLarge', message };
  }
  if (deferred.length > 0)
    return { type, status: 'False', reason: 'EvictionRefused', message: deferred[0] };
  return { type, status: 'True', reason: 'Accepted', message: 'the spec is applied' };
}

function defersEviction({ definition: { spec }, settings }: Observation): boolean {
  return settings !== null && withoutWiderEviction(spec.parameters, settings.parameters) !== null;
}

/** Returns the conditions that the members determine. */
function memberConditions(
  findings: Findings,
  facts: ClusterFacts | null,
  current: Observation | null,
): ClusterIntent[] {
  const { object, run, failure } = findings;
  const first = isRestored(object) ? 'Restoring' : 'Creating';
  const message = failure || (run?.waitingFor ?? 'the members are stopped');
  const reason = isNew(findings) ? first : 'ShardUnavailable';
  const starting = { type: 'Ready', status: 'False', reason, message } as const;
  const unknown: ClusterIntent = {
    type: 'QuorumHealthy',
    status: 'Unknown',
    reason: isNew(findings) ? 'Creating' : 'MembersUnknown',
    message,
  };
  if (facts === null) return [starting, unknown];
  return [
    run?.isStarted === true ? readyCondition(facts) : starting,
    awaitsMembers(findings, facts) ? unknown : quorum(facts, timestamp()),
    slotsAssigned(facts),
    // The observation may predate a change of the users.
    aclSynced(current === null ? { ...facts, appliedRevision: -1 } : facts),
    membersReachable(facts),
    ...capturesHealthy(facts),
    ...clockSkewed(facts.shards),
  ];
}

/** True during a start if shards lack a majority only because members have not opened their data yet. */
function awaitsMembers({ run, files }: Findings, { settled }: ClusterFacts): boolean {
  if (run?.isStarted === true) return false;
  const waiting = settled.filter((shard) => !hasMajority(shard));
  return waiting.length > 0 && waiting.every((shard) => expectsMajority(files, shard));
}

function factsOf(
  { object, files }: Findings,
  observation: Observation | null,
): ClusterFacts | null {
  if (observation === null || observation.settings === null) return null;
  const { definition, shards, planned, settings } = observation;
  const ownership = slotOwnership(shards, planned, object.status);
  const ready = shards.flatMap(({ members }) =>
    members.filter(({ status }) => status?.ready === true),
  );
  return {
    ...ownership,
    spec: { ...definition.spec, suspend: false },
    previous: object.status,
    hasServed: true,
    restoring: null,
    shards,
    acl: definition.acl,
    settings,
    appliedRevision: appliedRevision(ownership.settled, object.status),
    isHealthy: (member) => ready.some(({ name }) => name === member),
    isProbedReady: null,
    describeLoss: (lost) =>
      truncatedList(
        lost.map(
          (shard) =>
            `shard ${shard.name} ${describeLoss(definition.name, files, shard) ?? 'has lost its majority'}`,
        ),
        '; ',
      ),
    peerPorts: `their ports of ${LOOPBACK}`,
  };
}

function runningShards(facts: ClusterFacts, cluster: LocalCluster): ShardStatus[] {
  const ports = new Map(cluster.members().map((member) => [member.name, member.ports.client]));
  return facts.shards.map((shard) =>
    shardStatus(facts, shard, ({ name }) => {
      const port = ports.get(name) ?? 0;
      return port === 0 ? {} : { externalEndpoint: { address: LOOPBACK, port } };
    }),
  );
}

function stoppedShard(shard: ShardStatus): ShardStatus {
  const members = shard.members.map((member) => ({ ...member, state: 'unreachable' }) as const);
  return { ...shard, state: 'unavailable', members };
}
