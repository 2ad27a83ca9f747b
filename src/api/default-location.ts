/** Applies the operator's default backup location to clusters that do not set their own. */
import { isEncrypted, isPlace } from './backups.ts';
import type { BackupPlace } from './backups.ts';
import { API_VERSION } from './kinds.ts';
import type { MemoryCluster } from './kinds.ts';
import { parseManifest } from './schema/parse.ts';
import type { Parsed } from './schema/parse.ts';

/** Validates `backups` like `spec.backups` of a cluster. The value is null if it sets no location. */
export function parseDefaultPlace(backups: unknown): Parsed<BackupPlace | null> {
  const kind = 'MemoryCluster';
  const manifest = { apiVersion: API_VERSION, kind, metadata: { name: 'any' }, spec: { backups } };
  const cluster = parseManifest(kind, manifest);
  if (!cluster.ok) return cluster;
  const place = cluster.value.spec.backups;
  return { ok: true, value: isPlace(place) ? place : null };
}

/** Returns the cluster with `place` as its backup location, unless it has one. The cluster's encryption key is kept. */
export function withDefaultPlace(
  cluster: Parsed<MemoryCluster>,
  place: BackupPlace | null,
): Parsed<MemoryCluster> {
  if (!cluster.ok || place === null) return cluster;
  const { spec } = cluster.value;
  if (isPlace(spec.backups)) return cluster;
  const { encryption } = isEncrypted(spec.backups) ? spec.backups : place;
  const backups = { ...place, encryption };
  return { ok: true, value: { ...cluster.value, spec: { ...spec, backups } } };
}
