/** Compares the definition of a running cluster with the one that is wanted. */
import { isDeepStrictEqual } from 'node:util';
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
    [keyMemoryBytes(definition), spec.resources, spec.transactionLog.resources],
    [spec.tls.clientAuth, spec.tls.extraNames, clientCertificate, encryptionKey],
  ];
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
