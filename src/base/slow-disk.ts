/**
 * The typical sync duration at which the CLI and the dashboards report a disk as slow. SSDs and cloud volumes take a
 * few milliseconds, and stay below this threshold even for large batches.
 */
export const SLOW_SYNC_SECONDS = 0.05;
