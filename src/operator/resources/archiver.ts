/** Specifies the pod of a cluster's archiver. */
import type { BackupLocation } from '#api/backups.ts';
import type { ArchiverConfig } from '#backup/catalog/archiver.ts';
import { backupEgress } from './backup-pod.ts';
import type { CompanionSpec } from './companion.ts';

/** Covers a base backup and the open ranges of {@link SHARDS_PER_STEP} shards. */
const BASE_MIB = 512;
/** The limit grows in steps, because each change restarts the archiver. */
const SHARDS_PER_STEP = 16;
const STEP_MIB = 128;

export interface ArchiverRequest {
  readonly config: ArchiverConfig;
  readonly backups: BackupLocation;
  readonly image: string;
}

export function archiverSpec(
  { config, backups, image }: ArchiverRequest,
  storeEgress: readonly object[] | undefined,
): CompanionSpec {
  const steps = Math.floor(config.cluster.shards.length / SHARDS_PER_STEP);
  const egress = backupEgress({ backups }, config.cluster.name, storeEgress);
  const limitMib = BASE_MIB + steps * STEP_MIB;
  return { companion: 'archiver', config, backups, image, limitMib, egress };
}
