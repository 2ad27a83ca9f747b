/** Compares the definition of a running cluster with the one that is wanted. */
import { isDeepStrictEqual } from 'node:util';
import { withoutWiderEviction } from '#control/safety/eviction-policy.ts';
import { isRecord } from '#kube/object.ts';
import type { ClusterDefinition } from '#local/definition.ts';
import { keyMemoryBytes } from '#local/member-arguments.ts';

/** The parts of a definition besides its spec, with the names that users know them by. */
const PARTS = [
  ['acl', 'users'],
  ['namespace', 'metadata.namespace'],
  ['clientCertificate', 'the Secret of tls.secretName'],
  ['encryptionKey', 'the Secret of storage.encryption'],
  ['archiveLocation', 'the archive location'],
  ['source', 'the source'],
] as const;

/** True if the definitions differ in a value that members read only at their start. */
export function needsRestart(running: ClusterDefinition, wanted: ClusterDefinition): boolean {
  return !isDeepStrictEqual(startValues(running), startValues(wanted));
}

function startValues(definition: ClusterDefinition): readonly unknown[] {
  const { spec, clientCertificate, encryptionKey } = definition;
  return [
    [definition.namespace, spec.engine, spec.engineVersion, spec.clusterMode],
    [spec.durability, spec.reads, spec.asyncLossBoundMs, spec.ioPath],
    [spec.maxConnections, spec.electionTimeoutMs, spec.maxStallMs],
    [keyMemoryBytes(definition), spec.resources, spec.transactionLog.resources],
    [spec.tls.clientAuth ?? 'None', spec.tls.extraNames, clientCertificate, encryptionKey === null],
  ];
}

/**
 * Returns `running` with the changes that need no restart, so that the members of a shard never differ in the others.
 */
export function withLiveChanges(
  running: ClusterDefinition,
  wanted: ClusterDefinition,
): ClusterDefinition {
  const { pointInTimeRecovery: _, follow: _follow, ...was } = running.spec;
  const { spec: desired, acl, users, captures, archiveLocation, source, inactive } = wanted;
  const spec = {
    ...was,
    // Members in standalone mode would not redirect clients to other shards.
    numShards: was.clusterMode ? desired.numShards : was.numShards,
    numReplicasPerShard: desired.numReplicasPerShard,
    transactionLog: { ...was.transactionLog, copies: desired.transactionLog.copies },
    storage: { ...was.storage, reclaimPolicy: desired.storage.reclaimPolicy },
    aclName: desired.aclName,
    parameterGroupName: desired.parameterGroupName,
    parameters: liveParameters(running, wanted),
    changeCaptures: desired.changeCaptures,
    backups: desired.backups,
    ...(desired.follow && { follow: desired.follow }),
    ...(desired.pointInTimeRecovery && { pointInTimeRecovery: desired.pointInTimeRecovery }),
  };
  const encryptionKey = running.encryptionKey && (wanted.encryptionKey ?? running.encryptionKey);
  return {
    ...running,
    spec,
    acl,
    users,
    captures,
    archiveLocation,
    source,
    inactive,
    encryptionKey,
  };
}

/** A policy that can evict more keys waits for a pending restart. */
function liveParameters(
  running: ClusterDefinition,
  wanted: ClusterDefinition,
): ClusterDefinition['spec']['parameters'] {
  const { parameters } = wanted.spec;
  const kept = withoutWiderEviction(parameters, running.spec.parameters);
  return kept !== null && needsRestart(running, wanted) ? kept : parameters;
}

/** Returns the names of the fields and parts that differ and have an effect. */
export function differences(one: ClusterDefinition, other: ClusterDefinition): string[] {
  const parts = PARTS.filter(([part]) => !isDeepStrictEqual(one[part], other[part]));
  const fields = changedFields(one.spec, other.spec, []).filter(
    (field) => !other.inactive.includes(field),
  );
  return [...fields, ...parts.map(([, name]) => name)];
}

function changedFields(one: unknown, other: unknown, path: readonly string[]): readonly string[] {
  if (isDeepStrictEqual(one, other)) return [];
  if (!isRecord(one) || !isRecord(other)) return [path.join('.')];
  return Object.keys({ ...one, ...other }).flatMap((key) =>
    changedFields(one[key], other[key], [...path, key]),
  );
}
