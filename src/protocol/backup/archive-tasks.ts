/** Defines the tasks and reports of backup jobs that read a log archive. Times are in milliseconds since the epoch. */
import type { Period } from './archiver.ts';
import type { Access } from './task.ts';

/** Flushes of different shards within this time count as one flush of the cluster. */
export const FLUSH_SPREAD_MS = 60_000;

/** Selects the archive of one cluster in a backup location. */
export interface ArchiveSource {
  readonly cluster: string;
  /** With '', the job chooses among the clusters with this name, or refuses. */
  readonly clusterId: string;
  /** The namespace of the requester. Its clusters come first in that choice. */
  readonly namespace?: string;
  /** A time at which the cluster is known to have run. `latest` and `beforeFlush` need an archive that reaches it. */
  readonly existedAtMs?: number;
}

export interface RecoveryTarget {
  /** `latest` is the end of the newest window. `beforeFlush` is the moment before the last FLUSHALL or FLUSHDB. */
  readonly time: number | 'latest' | 'beforeFlush';
  /** The name of the base backup to start from. May be '' unless two histories cover the time. */
  readonly base: string;
  /** The last log index to include, by shard name. It overrides the time for that shard. */
  readonly indexes: Readonly<Record<string, number>>;
}

/** Builds an ordinary backup in the task's location from the archive in `from`. It reports `plan`, then `backup`. */
export interface ReplayTask extends Access, ArchiveSource {
  readonly task: 'replay';
  readonly from: Access;
  readonly target: RecoveryTarget;
  /** Name of the new backup. */
  readonly backup: string;
  /** The memory that the keys of one shard may use, in bytes; 0 for no limit. */
  readonly memoryBytes: number;
  /** With a tier, cold values move to a file, so a shard may be larger than `memoryBytes`, which must not be 0. */
  readonly tier?: ReplayTier;
}

export interface ReplayTier {
  /** The folder for the file. The job creates it if necessary. */
  readonly directory: string;
  /** The largest size of the file. If absent, only the disk limits it. */
  readonly maxBytes?: number;
}

/** Reports the plan of a replay, and writes nothing. */
export interface PlanTask extends Access, ArchiveSource {
  readonly task: 'plan';
  readonly target: RecoveryTarget;
}

export interface HistoryTask extends Access, ArchiveSource {
  readonly task: 'history';
  /** The key in Base64. With null, only flushes and mass deletions are listed. */
  readonly key: string | null;
  readonly database: number;
  readonly period: Period;
  /** The number of events to report. The newest are kept. */
  readonly limit: number;
}

export type ArchiveTask = ReplayTask | PlanTask | HistoryTask;

/** The last entry of a shard that a replay includes. */
export interface ShardCut {
  readonly shard: string;
  readonly index: number;
  readonly timeMs: number;
}

export interface HistoryEvent extends ShardCut {
  readonly type: 'change' | 'delete' | 'flush' | 'massDeletion';
  /** A description such as `hash fields set` or `5,000 keys deleted`. It contains no keys or values. */
  readonly detail: string;
}

export interface PlanReport {
  readonly type: 'plan';
  readonly clusterId: string;
  /** The namespace of the archived cluster. */
  readonly namespace: string;
  readonly timeMs: number;
  /** The name of the base backup. */
  readonly base: string;
  readonly cuts: readonly ShardCut[];
}

/** The request and the plan that a backup was replayed from. */
export interface Recovery extends Pick<PlanReport, 'base' | 'cuts'> {
  readonly target: RecoveryTarget;
}

export type ArchiveReport =
  | PlanReport
  | {
      readonly type: 'history';
      readonly clusterId: string;
      readonly windows: readonly Period[];
      /** In ascending order of time. */
      readonly events: readonly HistoryEvent[];
      /** True if the limit omitted older events. */
      readonly isTruncated: boolean;
      /** Names a part of the archive that could not be read. */
      readonly warning?: string;
    };
