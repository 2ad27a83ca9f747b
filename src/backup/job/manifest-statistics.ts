/** Sums the statistics of a backup's parts for its manifest. */
import { GROUP_COUNT, GROUP_SLOTS, type Manifest } from '#protocol/backup/manifest.ts';
import type { SnapshotStatistics } from '#backup/convert/statistics.ts';

export function sumStatistics(
  parts: readonly SnapshotStatistics[],
): Pick<Manifest, 'groupBytes' | 'furtherKeys'> {
  const groupBytes = Array<number>(GROUP_COUNT).fill(0);
  for (const { slotBytes } of parts) {
    for (const [slot, bytes] of slotBytes.entries())
      groupBytes[Math.floor(slot / GROUP_SLOTS)] += bytes;
  }
  return { groupBytes, furtherKeys: parts.reduce((sum, { furtherKeys }) => sum + furtherKeys, 0) };
}
