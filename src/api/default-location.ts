/** The place for backups that the operator gives to all clusters that name none. */
import { isEncrypted, isPlace } from './backups.ts';
import type { BackupPlace } from './backups.ts';
import { API_VERSION } from './kinds.ts';
import type { MemoryCluster } from './kinds.ts';
import { parseManifest } from './schema/parse.ts';
import type { Parsed } from './schema/parse.ts';

/** Judges `backups` as it would be judged in the spec of a cluster. Null when it names no place. */
export function parseDefaultPlace(backups: unknown): Parsed<BackupPlace | null> {
  const kind = 'MemoryCluster';
  const manifest = { apiVersion: API_VERSION, kind, metadata: { name: 'any' }, spec: { backups } };
  const cluster = parseManifest(kind, manifest);
  if (!cluster.ok) return cluster;
  const place = cluster.value.spec.backups;
  return { ok: true, value: isPlace(place) ? place : null };
}

/** The cluster as if it named `place`, unless it names one. A key for encryption that it names stays. */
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
