/** Applies the operator's default backup location, and the key of the volumes, to clusters that do not set their own. */
import { hasLocation, withKeyOf } from './backups.ts';
import type { BackupLocation } from './backups.ts';
import { API_VERSION } from './kinds.ts';
import type { MemoryCluster } from './kinds.ts';
import { parseManifest } from './schema/parse.ts';
import type { Parsed } from './schema/parse.ts';

/** Validates `backups` like `spec.backups` of a cluster. The value is null if it sets no location. */
export function parseDefaultLocation(backups: unknown): Parsed<BackupLocation | null> {
  const kind = 'MemoryCluster';
  const manifest = { apiVersion: API_VERSION, kind, metadata: { name: 'any' }, spec: { backups } };
  const cluster = parseManifest(kind, manifest);
  if (!cluster.ok) return cluster;
  const location = cluster.value.spec.backups;
  return { ok: true, value: hasLocation(location) ? location : null };
}

/**
 * Returns the cluster with `location` as its backup location, unless it has one. The backups use the first key among
 * those of `spec.backups`, of `location` and of the volumes.
 */
export function withDefaultLocation(
  cluster: Parsed<MemoryCluster>,
  location: BackupLocation | null,
): Parsed<MemoryCluster> {
  if (!cluster.ok) return cluster;
  const { spec } = cluster.value;
  const backups = effectiveLocation(spec, location);
  return { ok: true, value: { ...cluster.value, spec: { ...spec, backups } } };
}

export function effectiveLocation(
  { backups, storage }: MemoryCluster['spec'],
  fallback: BackupLocation | null,
): BackupLocation {
  const isOwn = fallback === null || hasLocation(backups);
  const location = isOwn
    ? backups
    : withKeyOf(fallback, { ...fallback, encryption: backups.encryption });
  return withKeyOf(storage, location);
}
