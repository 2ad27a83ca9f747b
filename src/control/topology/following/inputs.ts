/** Defines the inputs of the state machine of a following cluster, and the queries that its parts share. */
import type { FollowStatus } from '#api/follow/status.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { SplitCheck } from '#protocol/backup/archiver.ts';
import type { Fill } from '#control/topology/capacity.ts';
import type { ShardView } from '#control/topology/shard.ts';
import type { CutoverCheck, ReplicatorStatus } from '#protocol/replicator/status.ts';
import type { FollowingState } from '#storage/following/state.ts';

export interface ObservedFollowing {
  /** null if the cluster's replicator does not respond. */
  readonly replicator: ReplicatorStatus | null;
  /** Why the replicator does not run as specified; '' if it does, or may still be starting. */
  readonly problem: string;
  /** A check that began after the pending promotion was requested; otherwise null. */
  readonly cutover: CutoverCheck | null;
  /** The committed state of each shard whose primary has responded. */
  readonly states: ReadonlyMap<string, FollowingState>;
  /** If the cutover is ready, the memory of each responding primary after the changes that the check waited for. */
  readonly fills?: ReadonlyMap<string, Fill>;
}

export const NOTHING_OBSERVED: ObservedFollowing = {
  replicator: null,
  problem: '',
  cutover: null,
  states: new Map(),
};

export interface FollowCommand {
  readonly name: string;
  readonly argument: string;
  readonly token: string;
}

export interface FollowInputs {
  readonly spec: MemoryClusterSpec;
  /** The stored status. A demotion requires the condition `ArchiveHealthy` in it. */
  readonly previous: Pick<MemoryClusterStatus, 'follow' | 'conditions'> | undefined;
  /** True until the first shards are all formed. */
  readonly isNew: boolean;
  readonly shards: readonly ShardView[];
  readonly observed: ObservedFollowing;
  /** The commands that have not ended. */
  readonly commands: readonly FollowCommand[];
  readonly isResharding: boolean;
  /** null if the archiver reports none, or does not respond. */
  readonly splitCheck: SplitCheck | null;
  /** RFC 3339. */
  readonly now: string;
}

/** Returns true from the creation or demotion of a following cluster until its promotion is complete. */
export function isUnpromoted(status: FollowStatus | undefined): boolean {
  return status !== undefined && status.phase !== 'promoted';
}

/** Returns why the shards and slots of the cluster must not change; '' if they may. */
export function followingPause(status: FollowStatus | undefined): string {
  return isUnpromoted(status) ? FOLLOWING_PAUSE : '';
}

export const FOLLOWING_PAUSE = 'the cluster follows another database; promote it first';

/** Returns null for a replicator that still has the configuration of another epoch. */
export function replicatorOf(
  { replicator }: ObservedFollowing,
  { epoch }: FollowStatus,
): ReplicatorStatus | null {
  return replicator?.epoch === epoch ? replicator : null;
}

export function statesOf(
  { states }: ObservedFollowing,
  { epoch }: Pick<FollowStatus, 'epoch'>,
): readonly FollowingState[] {
  return [...states.values()].filter((state) => state.epoch === epoch);
}

export function formedShards({ shards }: FollowInputs): readonly ShardView[] {
  return shards.filter(({ record }) => record !== undefined);
}

export function hasAllStates(inputs: FollowInputs): boolean {
  const formed = formedShards(inputs);
  return formed.length > 0 && formed.every(({ name }) => inputs.observed.states.has(name));
}
