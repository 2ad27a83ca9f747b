/** Evaluates the condition `Following`. */
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import type { FollowStatus } from '#api/follow/status.ts';
import { blockerOf, whyRemedyIsPending } from './blockers.ts';
import { type FollowInputs, replicatorOf } from './inputs.ts';
import { clipped } from './report.ts';

export type FollowCondition = Extract<
  ConditionIntent<typeof CLUSTER_CONDITIONS>,
  { readonly type: 'Following' }
>;

type Evaluation = readonly [reason: FollowCondition['reason'], message: string];

const TOLERATED_LAG_SECONDS = 60;

const FAULTS: ReadonlySet<string> = new Set<FollowCondition['reason']>([
  'PreflightFailed',
  'ReplicationStopped',
  'ReplicatorUnavailable',
  'NoSource',
  'SplitBrain',
  'PromotionUnverified',
]);

export function needsIntervention({ reason }: { readonly reason: string }): boolean {
  return FAULTS.has(reason);
}

/** Returns null if the cluster neither has a source nor has ever followed one. */
export function followCondition(
  inputs: FollowInputs,
  status: FollowStatus | undefined,
): FollowCondition | null {
  if (status === undefined && inputs.spec.follow === undefined) return null;
  const [reason, message] = evaluate(inputs, status);
  const value = reason === 'Replicating' ? 'True' : 'False';
  return { type: 'Following', status: value, reason, message: clipped(message) };
}

function evaluate(inputs: FollowInputs, status: FollowStatus | undefined): Evaluation {
  if (status === undefined) {
    const hint = inputs.spec.follow?.redis === undefined ? 'a new or demoted' : 'a new';
    return ['NotFollowing', `spec.follow has no effect: only ${hint} cluster follows this source`];
  }
  if (status.phase === 'promoted') return evaluatePromoted(status);
  if (status.phase === 'promoting')
    return [
      'Promoting',
      whyRemedyIsPending(inputs) || 'the primary of each shard is being made writable',
    ];
  return faultOf(inputs, status) ?? progressOf(status);
}

function evaluatePromoted({ split, unverified, source = 'the source' }: FollowStatus): Evaluation {
  if (split !== undefined) return ['SplitBrain', split];
  if (unverified !== true) return ['Promoted', 'the cluster is no longer read-only'];
  const cause = 'the archiver has not checked the switchover record since the forced promotion';
  return ['PromotionUnverified', `the cluster accepts writes, and ${source} may too: ${cause}`];
}

function faultOf(inputs: FollowInputs, status: FollowStatus): Evaluation | null {
  const { observed } = inputs;
  if (status.stopReason !== undefined) return ['ReplicationStopped', status.stopReason.message];
  const blocker = blockerOf(inputs);
  if (blocker !== null) return [blocker.reason, blocker.message];
  if (observed.problem !== '') return ['ReplicatorUnavailable', observed.problem];
  const errors = (status.findings ?? []).filter(({ severity }) => severity === 'error');
  if (errors.length > 0)
    return ['PreflightFailed', errors.map(({ message }) => message).join('; ')];
  const error = replicatorOf(observed, status)?.error ?? null;
  if (error?.code === 'NotPrimary' && isFindingPrimary(inputs, status)) return null;
  return error === null ? null : ['ReplicationFailing', error.message];
}

/** New shards have no primary before their first election, and the replicator finds a primary only in a later retry. */
function isFindingPrimary(
  { shards }: FollowInputs,
  { phase, lagSeconds = 0 }: FollowStatus,
): boolean {
  if (phase === 'copying') return true;
  return lagSeconds <= TOLERATED_LAG_SECONDS && shards.every(({ serves }) => serves);
}

function progressOf({ phase, source = 'the source', lagSeconds = 0 }: FollowStatus): Evaluation {
  switch (phase) {
    case 'checking':
      return ['CheckingSource', `${source} is being checked before its data is copied`];
    case 'copying':
      return ['CopyingSource', `the data of ${source} is being copied`];
    case 'demoting':
      return ['Demoting', `the cluster is becoming read-only for a switchover to ${source}`];
    case 'demoted':
      return ['Demoted', `the cluster is read-only: promote its standby, ${source}`];
    default:
      return lagSeconds > TOLERATED_LAG_SECONDS
        ? ['ReplicationLagging', `the cluster is ${lagSeconds} s behind ${source}`]
        : ['Replicating', `the cluster is read-only and follows ${source}`];
  }
}
