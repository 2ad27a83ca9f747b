/** Prepares and records the archiver's check that the other cluster of a switchover is not writable too. */
import type { FollowStatus } from '#api/follow/status.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import { switchoverToken } from '#protocol/backup/names.ts';
import type { SwitchoverState } from '#protocol/replicator/switchover.ts';
import type { FollowingState } from '#storage/following/state.ts';
import type { FollowInputs } from './inputs.ts';
import { clipped } from './report.ts';

/** Returns the token of the other cluster's epoch if the positions show a switchover; otherwise ''. */
export function peerTokenOf(states: readonly FollowingState[]): string {
  const tokens = states
    .flatMap(({ positions }) => Object.values(positions))
    .flatMap(({ detail }) => {
      const { awaited, offered } = parseDetail(detail);
      if (awaited) return switchoverToken(awaited.successorId, awaited.successorEpoch);
      return offered?.token ?? [];
    });
  return tokens.at(0) ?? '';
}

/** The position in a Redis source has another format. */
function parseDetail(detail: string): Partial<SwitchoverState> {
  try {
    return (JSON.parse(detail) as Partial<SwitchoverState> | null) ?? {};
  } catch {
    return {};
  }
}

/** Keeps the result in the status, so that it outlasts an outage of the archiver. */
export function withSplitCheck(
  { spec, splitCheck }: FollowInputs,
  status: FollowStatus,
): FollowStatus {
  const check = splitCheck?.epoch === status.epoch ? splitCheck : null;
  // No check can follow, and the user has given up the other cluster.
  const isDetached = archiveSettings(spec) === null && spec.follow?.archive === undefined;
  if (status.phase !== 'promoted' || (check === null && !isDetached)) return status;
  const { split: _split, unverified: _unverified, ...rest } = status;
  return check === null || check.split === '' ? rest : { ...rest, split: clipped(check.split) };
}
