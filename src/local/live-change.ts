/**
 * What a running cluster takes of a changed manifest. Invariant: all else stays as it was started, also for members
 * that are added, so that the members of a shard never differ in it.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ClusterDefinition } from './definition.ts';
import { isRecord } from './manifest/manifest.ts';

export interface LiveChange {
  /** What the cluster goes by from now on. */
  readonly definition: ClusterDefinition;
  /** What it follows and what not, in words. */
  readonly lines: readonly string[];
}

/** What a definition has besides its spec, as people know it. */
const PARTS = [
  ['acl', 'users'],
  ['namespace', 'metadata.namespace'],
  ['clientCertificate', 'the Secret of tls.secretName'],
  ['encryptionKey', 'the Secret of storage.encryption'],
  ['snapshots', 'Snapshots'],
] as const;

export function liveChange(running: ClusterDefinition, wanted: ClusterDefinition): LiveChange {
  // A file that was cut off before its aclName is valid, and would let everybody in.
  if (wanted.acl.state === 'open' && running.acl.state !== 'open') {
    const line = `goes on as it was: to open it to everybody, without the ACL ${running.spec.aclName}, needs a new start`;
    return { definition: running, lines: [line] };
  }
  const definition = withLiveParts(running, wanted);
  const followed = differences(running, definition);
  const left = differences(definition, wanted);
  // A member opens that port at its start, if its shard has all slots then.
  if (definition.spec.numShards === 1 && running.spec.numShards > 1) left.push('Sentinel');
  const inactive = wanted.inactive.filter((field) => !running.inactive.includes(field));
  const lines = [
    ...listed('follows its manifest', followed),
    ...listed('needs a new start for', left),
    ...listed('without effect for now', inactive),
    ...wanted.oddities.filter((oddity) => !running.oddities.includes(oddity)),
  ];
  return { definition, lines: lines.length > 0 ? lines : ['its manifest asks for nothing new'] };
}

function withLiveParts(running: ClusterDefinition, wanted: ClusterDefinition): ClusterDefinition {
  const { spec: was } = running;
  const { spec: wish, acl, users, inactive, oddities } = wanted;
  const spec = {
    ...was,
    // Members of a plain Redis would not send clients on to other shards.
    numShards: was.clusterMode ? wish.numShards : was.numShards,
    numReplicasPerShard: wish.numReplicasPerShard,
    transactionLog: { ...was.transactionLog, copies: wish.transactionLog.copies },
    storage: { ...was.storage, reclaimPolicy: wish.storage.reclaimPolicy },
    aclName: wish.aclName,
    parameters: wish.parameters,
  };
  return { ...running, spec, acl, users, inactive, oddities };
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
