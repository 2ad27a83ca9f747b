/** Applies the standby that `holdfast demote --to` names, because local mode does not edit manifests. */
import { isDeepStrictEqual } from 'node:util';
import type { ClusterDefinition } from '#local/definition.ts';
import { isUnpromoted } from '#control/topology/following/inputs.ts';
import type { FollowRecord, FollowRequest, NamedStandby } from './record.ts';

/** Returns null if the manifest decides the source. */
export function namedStandby(
  { spec }: ClusterDefinition,
  { standby, status }: FollowRecord,
  request: FollowRequest | null,
): NamedStandby | null {
  const overrides = spec.follow ?? null;
  if (request?.standby && !isUnpromoted(status)) return { cluster: request.standby, overrides };
  return isDeepStrictEqual(standby?.overrides, overrides) ? standby : null;
}

export function withStandby(
  definition: ClusterDefinition,
  standby: NamedStandby | null,
): ClusterDefinition {
  const { spec, source, archiveLocation } = definition;
  const location = source?.kind === 'archive' ? source.location : archiveLocation;
  if (standby === null || location === null) return definition;
  return {
    ...definition,
    spec: { ...spec, follow: { archive: { ...standby.cluster, backups: location.backups } } },
    source: { kind: 'archive', ...standby.cluster, location },
  };
}
