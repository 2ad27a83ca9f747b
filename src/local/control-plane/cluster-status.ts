/** Computes the status of a local cluster in the form that the operator writes. */
import {
  type CLUSTER_CONDITIONS,
  type ConditionIntent,
  mergeConditions,
} from '#api/conditions/conditions.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemberStatus, MemoryClusterStatus, ShardStatus } from '#api/memorycluster-status.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { LocalMember, Observation } from '#local/cluster.ts';
import type { ClusterDefinition } from '#local/definition.ts';
import { keyMemoryBytes } from '#local/member-arguments.ts';
import { LOOPBACK } from '#local/ports.ts';
import { dataResources } from '#control/resources/memory.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { type ClusterRun, isSteady } from './cluster-run.ts';
import type { Desired } from './desired.ts';
import { timestamp } from './file-store.ts';
import { isRestored } from './restore.ts';

type Intent = ConditionIntent<typeof CLUSTER_CONDITIONS>;
type Phase = NonNullable<MemoryClusterStatus['phase']>;

export interface Findings {
  readonly object: MemoryCluster;
  readonly desired: Desired;
  readonly run: ClusterRun | null;
  /** The reason why the cluster cannot start; '' if there is none. */
  readonly failure: string;
}

/** True if the cluster has been ready at least once. Only then does its status have an endpoint. */
export function hasServed({ status }: MemoryCluster): boolean {
  return status?.endpoint !== undefined;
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
  const shards =
    observation?.shards.map((shard) =>
      shardStatus(shard, cluster?.members() ?? [], before.shards),
    ) ?? before.shards.map(stoppedShard);
  const parameterGroup =
    current !== null && hasSettings(current) ? desired.parameterGroup : groupBefore;
  const archive = cluster?.archiving.health(object.status) ?? null;
  const { status: follow, condition: following } = cluster?.following ?? {};
  const intents = [
    accepted(findings, current),
    ready(findings, observation),
    quorum(shards),
    acl(findings, current),
    ...(archive === null ? [] : [archive.condition]),
    ...(following ? [following] : []),
  ];
  return {
    ...before,
    observedGeneration: generation,
    phase: phaseOf(findings, observation, current),
    ...(run?.isStarted === true ? runningFields(run) : {}),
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
export function hasSettings(observation: Observation): boolean {
  return appliedRevision(observation) === observation.settings?.revision;
}

function appliedRevision({ shards }: Observation): number {
  const members = shards.flatMap((shard) => shard.members).filter(({ kind }) => kind === 'data');
  return Math.min(...members.map(({ status }) => status?.settingsRevision ?? 0));
}

function phaseOf(
  { object, run, failure }: Findings,
  latest: Observation | null,
  current: Observation | null,
): Phase {
  if (run?.isStarted !== true && !hasServed(object)) {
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

function runningFields({ cluster }: ClusterRun): Partial<MemoryClusterStatus> {
  if (cluster === null || cluster.observation === null) return {};
  const { clusterId, endpoints, observation } = cluster;
  const { definition, settings, refused, shards } = observation;
  return {
    clusterId,
    endpoint: { address: LOOPBACK, port: endpoints[0].port },
    effective: effective(definition, refused === '' ? definition.spec.numShards : shards.length),
    acl: {
      name: definition.spec.aclName,
      appliedRevision: appliedRevision(observation),
      desiredRevision: settings?.revision ?? 0,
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
  const slots = Math.max(run.slotsToGo, object.status?.pendingUpdates?.resharding?.slots ?? 0);
  const progressPercentage = Math.floor(100 * (1 - run.slotsToGo / slots));
  return { pendingUpdates: { resharding: { progressPercentage, slots }, members } };
}

function accepted({ desired: { refusals } }: Findings, current: Observation | null): Intent {
  const type = 'Accepted';
  if (refusals.length > 0) {
    const message = refusals.map((refusal) => refusal.message).join('; ');
    return { type, status: 'False', reason: refusals[0].reason, message };
  }
  if (current !== null && current.refused !== '') {
    return { type, status: 'False', reason: 'DataTooLarge', message: current.refused };
  }
  return { type, status: 'True', reason: 'Accepted', message: 'the spec is accepted' };
}

function ready({ object, run, failure }: Findings, observation: Observation | null): Intent {
  const type = 'Ready';
  if (run?.isStarted !== true || !isServing(observation)) {
    const first = isRestored(object) ? 'Restoring' : 'Creating';
    const reason = hasServed(object) ? 'ShardUnavailable' : first;
    return {
      type,
      status: 'False',
      reason,
      message: failure || (run?.waitingFor ?? 'the members are stopped'),
    };
  }
  if (!run.definition.users.some(({ on }) => on)) {
    const message = `ACL ${object.spec.aclName} does not exist or has no enabled user`;
    return { type, status: 'False', reason: 'NobodyAdmitted', message };
  }
  return { type, status: 'True', reason: 'AllSlotsServed', message: 'all slots are served' };
}

function acl({ object, desired }: Findings, current: Observation | null): Intent {
  const type = 'ACLSynced';
  if (desired.definition?.acl.state === 'missing') {
    const message = `ACL ${object.spec.aclName} not found; the last applied users remain in effect`;
    return { type, status: 'False', reason: 'ACLNotFound', message };
  }
  return current !== null && hasSettings(current)
    ? { type, status: 'True', reason: 'Synced', message: 'every member has applied the users' }
    : {
        type,
        status: 'Unknown',
        reason: 'Applying',
        message: 'some members have not confirmed the users',
      };
}

function quorum(shards: readonly ShardStatus[]): Intent {
  const type = 'QuorumHealthy';
  const affected = shards
    .filter(({ state }) => state !== 'deleting')
    .map(({ state, members }) => {
      const missing = members.filter((member) => member.state === 'unreachable');
      return { missing, isLost: state === 'unavailable' && 2 * missing.length >= members.length };
    })
    .filter(({ missing }) => missing.length > 0);
  if (affected.length === 0) {
    return {
      type,
      status: 'True',
      reason: 'AllVotersHealthy',
      message: 'no member is unreachable',
    };
  }
  const names = affected.flatMap(({ missing }) => missing.map(({ name }) => name));
  const message = `no response from ${truncatedList(names)}`;
  return affected.some(({ isLost }) => isLost)
    ? { type, status: 'False', reason: 'MajorityLost', message }
    : { type, status: 'True', reason: 'VoterMissing', message };
}

function shardStatus(
  shard: ShardView,
  running: readonly LocalMember[],
  previous: readonly ShardStatus[],
): ShardStatus {
  const { name, primary } = shard;
  const before = previous.find((one) => one.name === name);
  const members = shard.members.map(({ name, kind, status, leaving }): MemberStatus => {
    const port = running.find((member) => member.name === name)?.ports.client ?? 0;
    const was = before?.members.find((member) => member.name === name)?.state ?? 'creating';
    const waiting = status === null && was !== 'creating' ? 'unreachable' : 'creating';
    return {
      name,
      kind,
      ...(status === null ? {} : { memberId: status.memberId, role: status.role }),
      ...(port === 0 ? {} : { externalEndpoint: { address: LOOPBACK, port } }),
      voter: status !== null && shard.voters.includes(status.memberId),
      state: leaving === true ? 'deleting' : status?.ready === true ? 'available' : waiting,
    };
  });
  return {
    name,
    slots: primary?.status.slots ?? before?.slots ?? [],
    state: shardState(shard),
    bootstrapped: shard.record !== undefined,
    ...(primary === undefined ? {} : { primary: primary.name, term: primary.status.term }),
    members,
  };
}

function shardState({ leaving, record, serves, present }: ShardView): ShardStatus['state'] {
  if (leaving) return 'deleting';
  if (record === undefined) return 'creating';
  if (!serves) return 'unavailable';
  return present.every(({ status }) => status?.ready === true) ? 'available' : 'degraded';
}

function stoppedShard(shard: ShardStatus): ShardStatus {
  const members = shard.members.map(
    (member): MemberStatus => ({ ...member, state: 'unreachable' }),
  );
  return { ...shard, state: 'unavailable', members };
}
