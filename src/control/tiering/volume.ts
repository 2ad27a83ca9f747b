/**
 * Builds the volume for a data member's tier file. It is a generic ephemeral volume: Kubernetes creates its claim with
 * the pod and deletes it with the pod, so a restart replaces a lost volume. The claim has none of the cluster's labels,
 * because those identify the claims that hold durable data.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { formatBytes } from '#api/schema/quantity.ts';
import { TIER_FILE_RATIO } from '#protocol/config/budget.ts';

export const TIER_VOLUME = 'tier';

/** The file system's journal, inode tables and reserved blocks take up to this part of a volume. */
const FILE_SYSTEM_FRACTION = 0.1;
const GIB = 2 ** 30;

export interface TierVolume {
  /** A quantity. */
  readonly size: string;
  /** '' for the default class. */
  readonly storageClassName: string;
}

export function tierVolumeFor(
  { dataTiering, storage }: Pick<MemoryClusterSpec, 'dataTiering' | 'storage'>,
  maxmemoryBytes: number,
): TierVolume {
  const bytes = (maxmemoryBytes * TIER_FILE_RATIO) / (1 - FILE_SYSTEM_FRACTION);
  return {
    size: formatBytes(Math.ceil(bytes / GIB) * GIB),
    storageClassName: dataTiering?.storageClassName ?? storage.storageClassName ?? '',
  };
}

/** Returns the entry for the pod's `volumes`. */
export function ephemeralVolume({ size, storageClassName }: TierVolume): object {
  const spec = {
    accessModes: ['ReadWriteOnce'],
    ...(storageClassName === '' ? {} : { storageClassName }),
    resources: { requests: { storage: size } },
  };
  return { name: TIER_VOLUME, ephemeral: { volumeClaimTemplate: { spec } } };
}
