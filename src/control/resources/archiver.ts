/** Specifies the pod of a cluster's archiver. */
import type { BackupLocation } from '#api/backups.ts';
import type { ArchiverConfig } from '#protocol/backup/archiver.ts';
import { accessTo, recordLocation } from './backup-location.ts';
import { backupEgress, type Locations } from './backup-pod.ts';
import type { CompanionSpec } from './companion.ts';

/** Covers a base backup and the open ranges of {@link SHARDS_PER_STEP} shards. */
const BASE_MIB = 512;
/** The limit grows in steps, because each change restarts the archiver. */
const SHARDS_PER_STEP = 16;
const STEP_MIB = 128;

export interface ArchiverRequest {
  readonly config: ArchiverConfig;
  readonly backups: BackupLocation;
  /** The location of the cluster in `spec.follow.archive`. */
  readonly peer?: BackupLocation;
  readonly image: string;
}

export function archiverSpec(
  { config, backups, peer, image }: ArchiverRequest,
  storeEgress: readonly object[] | undefined,
): CompanionSpec {
  const steps = Math.floor(config.cluster.shards.length / SHARDS_PER_STEP);
  const limitMib = BASE_MIB + steps * STEP_MIB;
  const source = peer === undefined ? null : recordLocation(peer, backups);
  const locations: Locations =
    source === null ? { backups } : { backups, source, optional: 'source' };
  const access = source && {
    ...accessTo(backups, 'target'),
    peerStore: accessTo(source, 'source').store,
  };
  return {
    ...locations,
    companion: 'archiver',
    config: { ...config, ...access },
    image,
    limitMib,
    egress: backupEgress(locations, config.cluster.name, storeEgress),
  };
}
