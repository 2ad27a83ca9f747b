/**
 * From this usual time of a sync on, the command line and the dashboards call a disk slow. SSDs and the volumes of
 * clouds take some milliseconds, also for large batches less than this.
 */
export const SLOW_SYNC_SECONDS = 0.05;
