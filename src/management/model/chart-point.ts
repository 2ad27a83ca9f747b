/** Describes the load of a whole cluster at one time. */

/** A value is null if it is unknown. */
export interface ChartPoint {
  readonly timeMs: number;
  readonly commandsPerSecond: number | null;
  /** The mean execution time of a command. */
  readonly commandMs: number | null;
  /** The mean time until a write is committed. */
  readonly commitMs: number | null;
  /** The sums over the shards. */
  readonly memoryBytes: number | null;
  readonly maxmemoryBytes: number | null;
  readonly keys: number | null;
  readonly connections: number | null;
  /** The usage of the fullest disk. */
  readonly diskUsedPercent: number | null;
  /** The mean log sync time of the slowest disk. */
  readonly syncMs: number | null;
}
