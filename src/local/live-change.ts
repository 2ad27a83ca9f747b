/**
 * Selects the manifest changes that a running local cluster can apply: shard and member counts, users, parameters, the
 * reclaim policy, archiving and the source. Other fields keep their values until the cluster is restarted. This
 * also holds for members that are added later, so the members of a shard never differ in those fields.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ClusterDefinition } from './definition.ts';
import { isRecord } from './manifest/manifest.ts';

export interface LiveChange {
  /** The definition that the cluster uses from now on. */
  readonly definition: ClusterDefinition;
  /** Messages that list which changes were applied and which were not. */
  readonly lines: readonly string[];
}

/** The parts of a definition besides its spec, with the names that users know them by. */
const PARTS = [
  ['acl', 'users'],
  ['namespace', 'metadata.namespace'],
  ['clientCertificate', 'the Secret of tls.secretName'],
  ['encryptionKey', 'the Secret of storage.encryption'],
  ['archiveLocation', 'the archive location'],
  ['source', 'the source'],
  ['snapshots', 'Snapshots'],
] as const;

export function liveChange(running: ClusterDefinition, wanted: ClusterDefinition): LiveChange {
  // A file that was truncated before its aclName is valid, but would allow access without a password.
  if (wanted.acl.state === 'open' && running.acl.state !== 'open') {
    const line = `manifest ignored: removing the ACL ${running.spec.aclName} opens the cluster to all clients and requires a restart`;
    return { definition: running, lines: [line] };
  }
  const definition = withLiveParts(running, wanted);
  const followed = differences(running, definition);
  const left = differences(definition, wanted);
  // A member opens the Sentinel port only at startup, and only if its shard has all slots then.
  if (definition.spec.numShards === 1 && running.spec.numShards > 1) left.push('Sentinel');
  const inactive = wanted.inactive.filter((field) => !running.inactive.includes(field));
  const lines = [
    ...listed('applying changes to', followed),
    ...listed('restart required for', left),
    ...listed('ignored fields', inactive),
    ...wanted.warnings.filter((oddity) => !running.warnings.includes(oddity)),
  ];
  return { definition, lines: lines.length > 0 ? lines : ['no changes in the manifest'] };
}

function withLiveParts(running: ClusterDefinition, wanted: ClusterDefinition): ClusterDefinition {
  const { pointInTimeRecovery: _, follow: _follow, ...was } = running.spec;
  const { spec: desired, acl, users, archiveLocation, source, inactive, warnings } = wanted;
  const spec = {
    ...was,
    // Members in standalone mode would not redirect clients to other shards.
    numShards: was.clusterMode ? desired.numShards : was.numShards,
    numReplicasPerShard: desired.numReplicasPerShard,
    transactionLog: { ...was.transactionLog, copies: desired.transactionLog.copies },
    storage: { ...was.storage, reclaimPolicy: desired.storage.reclaimPolicy },
    aclName: desired.aclName,
    parameterGroupName: desired.parameterGroupName,
    parameters: desired.parameters,
    backups: desired.backups,
    ...(desired.follow && { follow: desired.follow }),
    ...(desired.pointInTimeRecovery && { pointInTimeRecovery: desired.pointInTimeRecovery }),
  };
  return { ...running, spec, acl, users, archiveLocation, source, inactive, warnings };
}

function listed(what: string, names: readonly string[]): readonly string[] {
  return names.length === 0 ? [] : [`${what}: ${names.join(', ')}`];
}

function differences(one: ClusterDefinition, other: ClusterDefinition): string[] {
  const parts = PARTS.filter(([part]) => !isDeepStrictEqual(one[part], other[part]));
  return [...changedFields(one.spec, other.spec, []), ...parts.map(([, name]) => name)];
}

function changedFields(one: unknown, other: unknown, path: readonly string[]): readonly string[] {
  if (isDeepStrictEqual(one, other)) return [];
  if (!isRecord(one) || !isRecord(other)) return [path.join('.')];
  return Object.keys({ ...one, ...other }).flatMap((key) =>
    changedFields(one[key], other[key], [...path, key]),
  );
}
