/** Decides from replication IDs whether a server still has the data that another one had earlier. Pure. */
import { infoField } from '#clients/redis/info.ts';

export interface History {
  readonly address: string;
  /** Changes when the server restarts, which also invalidates its SCAN cursors. */
  readonly runId: string;
  /** '' if the server reports none. All members of a Holdfast cluster have the same ID. */
  readonly replicationId: string;
  readonly offset: number;
  /** The ID that the server had before its promotion or restart, and the first offset that it lacks of that ID. */
  readonly previousId: string;
  readonly previousEnd: number;
  /** Increases whenever a Holdfast cluster starts to follow, which can replace its data. */
  readonly followingEpoch: number;
}

export function historyOf(address: string, info: string): History {
  return {
    address,
    runId: infoField(info, 'run_id') ?? address,
    replicationId: infoField(info, 'master_replid') ?? '',
    offset: Number(infoField(info, 'master_repl_offset') ?? 0),
    previousId: infoField(info, 'master_replid2') ?? '',
    previousEnd: Number(infoField(info, 'second_repl_offset') ?? -1),
    followingEpoch: Number(infoField(info, 'following_epoch') ?? 0),
  };
}

export function continues(later: History, earlier: History): boolean {
  if (later.followingEpoch > earlier.followingEpoch) return false;
  // A primary also changes its ID when it creates or frees its backlog. It has a previous ID only if it was a replica.
  const wasReplica = later.replicationId !== earlier.replicationId && later.previousEnd >= 0;
  if (later.runId === earlier.runId && !wasReplica) return true;
  if (earlier.replicationId === '') return false;
  if (later.replicationId === earlier.replicationId) return true;
  return later.previousId === earlier.replicationId && later.previousEnd > earlier.offset;
}

/** Returns an earlier primary whose data may be lost. */
export function lostPrimary(
  earlier: readonly History[],
  later: readonly History[],
): History | undefined {
  return earlier.find((one) => !later.some((candidate) => continues(candidate, one)));
}
