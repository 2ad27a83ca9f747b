/** Adds the findings, progress and positions to `status.follow`, within the limits of its schema. */
import { describeSource } from '#api/follow/spec.ts';
import { FOLLOW_LIMITS, NO_ROOM, UNKNOWN_FENCE } from '#api/follow/status.ts';
import type { FollowStatus } from '#api/follow/status.ts';
import type { Problem, ReplicatorStatus, StreamStatus } from '#protocol/replicator/status.ts';
import type { FollowingState } from '#storage/following/state.ts';
import { whyNoRoom } from './blockers.ts';
import { hasAllStates, replicatorOf, statesOf } from './inputs.ts';
import type { FollowInputs } from './inputs.ts';
import { isSeeding } from './seeding.ts';

/** The positions change all the time, and each status update is a write to etcd. */
const REFRESH_MS = 10_000;

export function clipped(text: string, length: number = FOLLOW_LIMITS.message): string {
  return text.slice(0, length).toWellFormed();
}

export function withReport(inputs: FollowInputs, status: FollowStatus): FollowStatus {
  const { spec, previous, observed } = inputs;
  if (status.phase === 'promoted' && previous?.follow?.phase === 'promoted') return status;
  const replicator = replicatorOf(observed, status);
  const {
    progressPercentage: _progress,
    lagSeconds: _lag,
    stopReason: _stop,
    fence: knownFence,
    ...kept
  } = status;
  const fence =
    replicator === null ? (knownFence ?? assumedFence(inputs, status)) : replicator.fence;
  return withRoomWarning(inputs, {
    ...kept,
    ...(spec.follow === undefined ? {} : { source: describeSource(spec.follow) }),
    ...(fence === undefined ? {} : { fence: clipped(fence) }),
    ...findingsOf(replicator, status),
    ...progressOf(replicator, status),
    ...positionsOf(inputs, status),
    ...stopReasonOf(inputs, status),
  });
}

/** A forced promotion proceeds without room. The warning outlasts it, because eviction then removes the cause. */
function withRoomWarning(inputs: FollowInputs, status: FollowStatus): FollowStatus {
  if (!['following', 'stopped', 'promoting'].includes(status.phase)) return status;
  const why = whyNoRoom(inputs);
  const others = status.findings?.filter(({ code }) => code !== NO_ROOM);
  if (why !== '') {
    const message = `at the promotion, ${why}`;
    const kept = (others ?? []).slice(0, FOLLOW_LIMITS.findings - 1);
    return { ...status, findings: [...kept, { severity: 'warning', code: NO_ROOM, message }] };
  }
  const hasRoom =
    inputs.previous?.follow?.phase !== 'promoting' &&
    inputs.shards.every(({ primary }) => primary !== undefined);
  return hasRoom && others !== undefined ? { ...status, findings: others } : status;
}

/** A replicator that is silent at the end of a failed promotion may have set a fence that it never reported. */
function assumedFence({ spec, previous }: FollowInputs, status: FollowStatus): string | undefined {
  const wasRequested = previous?.follow?.request?.name === 'promote';
  const hasFailed = wasRequested && status.request === undefined && status.promotion === undefined;
  return hasFailed && spec.follow?.redis !== undefined ? UNKNOWN_FENCE : undefined;
}

function problemOf({ code, message }: Problem): Problem {
  return { code: clipped(code, FOLLOW_LIMITS.word), message: clipped(message) };
}

/** Warnings stay in the status, although a replicator that restarts later does not repeat the check. */
function findingsOf(
  replicator: ReplicatorStatus | null,
  status: FollowStatus,
): Pick<FollowStatus, 'findings'> {
  if (replicator === null) return {};
  const warnings = (status.findings ?? []).filter(({ severity }) => severity === 'warning');
  const reported = replicator.findings;
  const isComplete =
    status.phase === 'checking' || (status.phase === 'copying' && reported.length > 0);
  const earlier = warnings.filter(({ code }) => !reported.some((one) => one.code === code));
  const findings = (isComplete ? reported : [...earlier, ...reported])
    .toSorted((one, other) => one.severity.localeCompare(other.severity))
    .slice(0, FOLLOW_LIMITS.findings)
    .map((finding) => ({ severity: finding.severity, ...problemOf(finding) }));
  return { findings };
}

function progressOf(
  replicator: ReplicatorStatus | null,
  { phase }: FollowStatus,
): Pick<FollowStatus, 'progressPercentage'> {
  if (phase !== 'copying' || replicator === null || replicator.totalBytes === 0) return {};
  const percentage = Math.floor((100 * replicator.doneBytes) / replicator.totalBytes);
  return { progressPercentage: Math.min(100, percentage) };
}

function stopReasonOf(
  { observed }: FollowInputs,
  status: FollowStatus,
): Pick<FollowStatus, 'stopReason'> {
  const reasons = [...statesOf(observed, status), replicatorOf(observed, status)].flatMap(
    (reporter) => reporter?.stopReason ?? [],
  );
  const reason = reasons.find(({ isInconsistent }) => isInconsistent) ?? reasons.at(0);
  if (reason !== undefined)
    return { stopReason: { ...problemOf(reason), inconsistent: reason.isInconsistent } };
  const { phase, stopReason } = status;
  const isKept = ['stopped', 'promoting', 'promoted'].includes(phase);
  return isKept && stopReason !== undefined ? { stopReason } : {};
}

function positionsOf(
  inputs: FollowInputs,
  status: FollowStatus,
): Pick<FollowStatus, 'streams' | 'lagSeconds' | 'observedAt'> {
  if (isSeeding(status)) return {};
  const { phase, lagSeconds, observedAt = '' } = status;
  const nowMs = Date.parse(inputs.now);
  const isCurrent =
    phase === inputs.previous?.follow?.phase &&
    Math.abs(nowMs - Date.parse(observedAt)) < REFRESH_MS;
  if (isCurrent && lagSeconds !== undefined) return { lagSeconds };
  const streams = currentStreams(inputs, status) ?? status.streams ?? [];
  if (streams.length === 0) return {};
  const lagMs = Math.max(0, ...streams.map(({ time }) => nowMs - Date.parse(time)));
  const lag = phase === 'promoted' ? {} : { lagSeconds: Math.floor(lagMs / 1000) };
  return { streams, observedAt: inputs.now, ...lag };
}

/** Reads the positions from the shards, so that they are known without a replicator. Returns null if one is silent. */
function currentStreams(
  inputs: FollowInputs,
  status: FollowStatus,
): NonNullable<FollowStatus['streams']> | null {
  if (!hasAllStates(inputs)) return null;
  const streams = lowestPositions(statesOf(inputs.observed, status));
  return streams.slice(0, FOLLOW_LIMITS.streams).map(({ name, offset, timeMs }) => ({
    name: clipped(name, FOLLOW_LIMITS.word),
    offset,
    time: new Date(timeMs).toISOString(),
  }));
}

/** Omits the stream of a removed source shard once every shard has reached its end. */
function lowestPositions(states: readonly FollowingState[]): readonly StreamStatus[] {
  const open = states
    .flatMap(({ positions }) => Object.entries(positions))
    .filter(([, { hasEnded }]) => hasEnded !== true);
  return [...Map.groupBy(open, ([name]) => name)]
    .map(([name, entries]) => ({
      name,
      offset: Math.min(...entries.map(([, { offset }]) => offset)),
      timeMs: Math.min(...entries.map(([, { timeMs }]) => timeMs)),
    }))
    .toSorted((one, other) => one.name.localeCompare(other.name));
}
