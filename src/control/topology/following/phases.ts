/** Advances the phase of a following cluster by the reports of its members and its replicator. */
import type { FollowPhase, FollowStatus } from '#api/follow/status.ts';
import { hasAllStates, replicatorOf, statesOf } from './inputs.ts';
import type { FollowInputs } from './inputs.ts';
import { startsByFollowing } from './seeding.ts';

/** Returns undefined for a cluster that has never followed. */
export function advance(inputs: FollowInputs): FollowStatus | undefined {
  const status = recovered(inputs) ?? inputs.previous?.follow ?? started(inputs);
  return status === undefined ? undefined : { ...status, phase: nextPhase(inputs, status) };
}

function started({ isNew, spec, shards }: FollowInputs): FollowStatus | undefined {
  const isEmpty = shards.some(({ record }) => record !== undefined && record.seed === undefined);
  return isNew && !isEmpty && startsByFollowing(spec) ? { phase: 'checking', epoch: 1 } : undefined;
}

/** Rebuilds a status that is lost or older than the shards, as after the adoption of volumes. */
function recovered(inputs: FollowInputs): FollowStatus | undefined {
  const states = [...inputs.observed.states.values()];
  const epoch = Math.max(0, ...states.map((state) => state.epoch));
  if (epoch <= (inputs.previous?.follow?.epoch ?? 0) || !hasAllStates(inputs)) return undefined;
  if (!states.some(({ isFollowing }) => isFollowing)) return { phase: 'promoted', epoch };
  return {
    phase: states.every(({ isFollowing }) => isFollowing) ? 'following' : 'demoting',
    epoch,
  };
}

function nextPhase(inputs: FollowInputs, status: FollowStatus): FollowPhase {
  const { observed, shards } = inputs;
  const states = statesOf(observed, status);
  const promoted = states.filter(({ isFollowing }) => !isFollowing).length;
  // `unsafe-recover` can undo the promotion of a shard.
  if (status.phase === 'promoted') return promoted < states.length ? 'promoting' : 'promoted';
  if (status.phase === 'promoting' || promoted > 0) {
    return hasAllStates(inputs) && promoted === observed.states.size ? 'promoted' : 'promoting';
  }
  const reported = replicatorOf(observed, status)?.phase;
  if (status.phase === 'checking') {
    return [undefined, 'checking', 'stopped'].includes(reported) ? 'checking' : 'copying';
  }
  if (status.phase === 'copying')
    return shards.every(({ serves }) => serves) ? 'following' : 'copying';
  if (states.some(({ stopReason }) => stopReason !== null)) return 'stopped';
  if (reported === 'stopped') return states.length > 0 ? 'stopped' : status.phase;
  return reported === 'following' || reported === 'demoted' ? reported : status.phase;
}
