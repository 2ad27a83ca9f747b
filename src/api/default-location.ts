/** Applies the operator's default backup location to clusters that do not set their own. */
import { isEncrypted, hasLocation } from './backups.ts';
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
 * Returns the cluster with `location` as its backup location, unless it has one. The cluster's encryption key is kept.
 */
export function withDefaultLocation(
  cluster: Parsed<MemoryCluster>,
  location: BackupLocation | null,
): Parsed<MemoryCluster> {
  if (!cluster.ok || location === null) return cluster;
  const { spec } = cluster.value;
  if (hasLocation(spec.backups)) return cluster;
  const { encryption } = isEncrypted(spec.backups) ? spec.backups : location;
  const backups = { ...location, encryption };
  return { ok: true, value: { ...cluster.value, spec: { ...spec, backups } } };
}
