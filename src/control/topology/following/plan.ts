/**
 * Plans the next step of a cluster that follows another database. The functions of this folder are pure, and both the
 * operator and local mode use them. The caller stores the status and passes it back. A promotion or demotion begins
 * only after it was read back, so the caller may crash at any time.
 */
import type { FollowStatus } from '#api/follow/status.ts';
import type { ShardView } from '#control/topology/shard.ts';
import type { ReplicatorConfig, Stage } from '#protocol/replicator/config.ts';
import { blockerOf, whyRemedyIsPending } from './blockers.ts';
import { type FollowCondition, followCondition } from './condition.ts';
import { formedShards, hasAllStates, isUnpromoted, replicatorOf, statesOf } from './inputs.ts';
import type { FollowInputs } from './inputs.ts';
import { advance } from './phases.ts';
import { withReport } from './report.ts';
import { demote, isAbandoned, isForcePending, promote } from './requests.ts';
import { withSplitCheck } from './split.ts';

/** A request to the primary `member`. */
export interface Promotion {
  readonly member: string;
  readonly epoch: number;
  readonly token: string;
}

export interface EndedRequest {
  readonly name: string;
  readonly token: string;
  /** '' if the command is done. */
  readonly refusal: string;
}

export interface FollowPlan {
  readonly status: FollowStatus | undefined;
  readonly condition: FollowCondition | null;
  /** null if no replicator should run. */
  readonly replicator: Pick<ReplicatorConfig, 'stage' | 'epoch' | 'promotion'> | null;
  /** True if a replicator that is stopped may be started again. */
  readonly keepsSpool: boolean;
  readonly promotions: readonly Promotion[];
  readonly ended: readonly EndedRequest[];
}

export function planFollowing(inputs: FollowInputs): FollowPlan {
  const { status: decided, ended } = runCommands(inputs);
  const reported = decided && withReport(inputs, withoutEndedRequest(inputs, decided, ended));
  const status = reported && withSplitCheck(inputs, reported);
  const stage = status === undefined ? null : stageOf(inputs, status);
  return {
    status,
    condition: followCondition(inputs, status),
    replicator:
      status === undefined || stage === null
        ? null
        : { stage, epoch: status.epoch, ...pendingPromotion(inputs, status) },
    // Without a status, the shards may not have reported yet that they follow.
    keepsSpool: status === undefined || isUnpromoted(status),
    promotions: status === undefined ? [] : promotionsOf(inputs, status),
    ended,
  };
}

function pendingPromotion(
  { spec, commands }: FollowInputs,
  { request }: FollowStatus,
): Pick<ReplicatorConfig, 'promotion'> {
  if (spec.follow?.archive === undefined || request?.name !== 'promote') return {};
  return { promotion: { request: request.token, isForced: isForcePending(commands) } };
}

function runCommands(inputs: FollowInputs): Pick<FollowPlan, 'status' | 'ended'> {
  let status = advance(inputs);
  const ended: EndedRequest[] = [];
  for (const [name, run] of Object.entries({ promote, demote })) {
    const command = inputs.commands.find((one) => one.name === name);
    if (command === undefined) continue;
    const step = run(inputs, status, command);
    status = step.status;
    if (step.refusal !== undefined)
      ended.push({ name, token: command.token, refusal: step.refusal });
  }
  return { status, ended };
}

/** A demotion keeps its request even if the annotation is removed, because its time limit still applies. */
function withoutEndedRequest(
  { commands }: FollowInputs,
  status: FollowStatus,
  ended: readonly EndedRequest[],
): FollowStatus {
  const { request, ...rest } = status;
  const matches = ({ name, token }: Pick<EndedRequest, 'name' | 'token'>): boolean =>
    name === request?.name && token === request.token;
  const isPending = commands.some(matches) && !ended.some(matches);
  return isPending || status.phase === 'demoting' ? status : rest;
}

function stageOf(inputs: FollowInputs, status: FollowStatus): Stage | null {
  if (blockerOf(inputs) !== null) return null;
  switch (status.phase) {
    case 'checking':
    case 'copying':
      return seedingStage(inputs, status);
    case 'demoting':
      return mayDemote(inputs, status) ? 'demote' : null;
    case 'promoting':
    case 'promoted':
      return null;
    default:
      return 'follow';
  }
}

/** A copy that has begun continues while a member restarts. */
function seedingStage({ shards, observed }: FollowInputs, status: FollowStatus): Stage {
  if (shards.every(({ record }) => record !== undefined)) return 'follow';
  if (status.phase === 'checking') return 'check';
  const hasBegun = ['seeding', 'seeded'].includes(replicatorOf(observed, status)?.phase ?? '');
  const members = shards.flatMap((shard) => shard.members);
  return hasBegun || members.every((member) => member.status !== null) ? 'seed' : 'check';
}

function mayDemote(inputs: FollowInputs, status: FollowStatus): boolean {
  if (statesOf(inputs.observed, status).length > 0) return true;
  const isStored = inputs.previous?.follow?.epoch === status.epoch;
  return isStored && !inputs.isResharding && !isAbandoned(inputs, status);
}

function promotionsOf(inputs: FollowInputs, status: FollowStatus): readonly Promotion[] {
  const { epoch, promotion } = status;
  const promoted = statesOf(inputs.observed, status).find(({ isFollowing }) => !isFollowing);
  const token = promoted?.token ?? promotion?.switchoverToken ?? '';
  return shardsToPromote(inputs, status).flatMap(({ primary }) =>
    primary === undefined ? [] : [{ member: primary.name, epoch, token }],
  );
}

function shardsToPromote(inputs: FollowInputs, status: FollowStatus): readonly ShardView[] {
  // An abandoned demotion is fenced without a record. After a crash, a record could cancel a switchover that the
  // replicator has completed meanwhile.
  if (isAbandoned(inputs, status)) return hasAllStates(inputs) ? formedShards(inputs) : [];
  if (status.phase !== 'promoting' || inputs.previous?.follow?.phase !== 'promoting') return [];
  // A shard that had no primary when the promotion began has not been checked.
  if (whyRemedyIsPending(inputs) !== '') return [];
  return formedShards(inputs).filter(({ name }) => {
    const state = inputs.observed.states.get(name);
    return state?.epoch !== status.epoch || state.isFollowing;
  });
}
