/**
 * Defines the two files through which the CLI and `holdfast local` communicate. Only `holdfast local` writes the
 * record, and only the CLI writes the request.
 */
import type { FollowSpec } from '#api/follow/spec.ts';
import type { FollowStatus } from '#api/follow/status.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { type ClusterFiles, readJson } from '#local/files.ts';
import type { CommandsRun } from '#control/shards/commands.ts';
import type { FollowCondition } from '#control/topology/following/condition.ts';
import type { FollowCommand } from '#control/topology/following/inputs.ts';
import type { ClusterReference } from './source.ts';

/** The standby that `demote` named. It overrides `spec.follow` until that field changes. */
export interface NamedStandby {
  readonly cluster: ClusterReference;
  readonly overrides: FollowSpec | null;
}

export interface FollowRecord {
  /** The process that runs the cluster; null after it has stopped the cluster. */
  readonly pid: number | null;
  readonly spec: Pick<MemoryClusterSpec, 'follow' | 'pointInTimeRecovery'>;
  readonly standby: NamedStandby | null;
  readonly status: FollowStatus | undefined;
  readonly condition: FollowCondition | null;
  readonly commands: CommandsRun;
  /** The replicator is silent or has not reached its source. The condition tolerates that until an error occurs. */
  readonly isConnecting?: boolean;
}

export interface FollowRequest extends FollowCommand {
  readonly standby: ClusterReference | null;
}

/** The record of a cluster that has had neither a source nor an archive. */
export const NO_RECORD: FollowRecord = {
  pid: null,
  spec: {},
  standby: null,
  status: undefined,
  condition: null,
  commands: [],
};

export function readFollowRecord(files: ClusterFiles): FollowRecord {
  return (readJson(files.replicator.record) as FollowRecord | null) ?? NO_RECORD;
}

export function readRequest(files: ClusterFiles): FollowRequest | null {
  return readJson(files.replicator.request) as FollowRequest | null;
}

export function isRunning({ pid }: FollowRecord): boolean {
  try {
    return pid !== null && process.kill(pid, 0);
  } catch {
    return false;
  }
}
