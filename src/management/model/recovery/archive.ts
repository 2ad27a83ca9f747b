/** Summarizes the status of a cluster's log archive. Times are in RFC 3339. */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { ArchiveStatus } from '#api/point-in-time.ts';

export interface ArchiveView {
  /** Null until the first base backup is complete. The gaps within the window are not restorable. */
  readonly window: { readonly from: string; readonly to: string } | null;
  readonly lagSeconds: number | null;
  readonly gaps: ArchiveStatus['gaps'];
  /** The time of the archiver's report; null if there is none. */
  readonly observedAt: string | null;
}

/** Returns null if point-in-time recovery is off. */
export function archiveView(status: Partial<MemoryClusterStatus>): ArchiveView | null {
  const { conditions = [], pointInTimeRecovery } = status;
  if (!conditions.some(({ type }) => type === 'ArchiveHealthy')) return null;
  const {
    earliestTime: from,
    latestTime: to,
    lagSeconds = null,
    gaps = [],
    observedAt = null,
  } = pointInTimeRecovery ?? {};
  const isOpen = from !== undefined && to !== undefined;
  return { window: isOpen ? { from, to } : null, lagSeconds, gaps, observedAt };
}
