/** Computes the status and Events of a User from its evaluation result. Pure. */
import type { UserSetting } from '#protocol/admin/wire.ts';
import type { USER_CONDITIONS } from '#api/conditions/access.ts';
import { mergeConditions } from '#api/conditions/conditions.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { UserStatus } from '#api/user.ts';
import type { EventInput } from '#control/status/event.ts';
import { hasOtherVersion } from '#control/topology/settings.ts';
import type { UserIntent, UserEvaluation } from './evaluate-user.ts';

export interface ObservedUser {
  readonly generation: number;
  readonly status: UserStatus | undefined;
  readonly evaluation: UserEvaluation;
  /** ACLs that name the user. */
  readonly aclNames: readonly string[];
  /** The error messages of members that rejected the user. */
  readonly refusals: readonly string[];
  /** The users that the members of this user's clusters have applied. */
  readonly confirmed?: readonly UserSetting[];
}

export interface UserPlan {
  readonly status: UserStatus;
  readonly events: readonly EventInput[];
}

/** @param now RFC 3339 */
export function planUser(observed: ObservedUser, now: string): UserPlan {
  const { evaluation, generation, refusals, confirmed = [] } = observed;
  const { accepted } = evaluation;
  const ready: UserIntent =
    evaluation.ready.status !== 'True' || refusals.length === 0
      ? evaluation.ready
      : {
          type: 'Ready',
          status: 'False',
          reason: 'Refused',
          message: truncatedList(refusals, '; '),
        };
  const before = observed.status?.conditions ?? [];
  const conditions = mergeConditions<typeof USER_CONDITIONS>(
    before,
    [accepted, ready],
    generation,
    now,
  );
  const isPending = evaluation.setting !== null && hasOtherVersion(confirmed, evaluation.setting);
  const status: UserStatus = {
    observedGeneration: generation,
    phase: ready.status !== 'True' ? 'failed' : isPending ? 'modifying' : 'active',
    ...(evaluation.accessString === '' ? {} : { accessString: evaluation.accessString }),
    passwordCount: evaluation.passwordCount,
    minimumEngineVersion: evaluation.minimumEngineVersion,
    aclNames: observed.aclNames.toSorted(),
    conditions,
  };
  const was = before.find(({ type }) => type === 'Ready');
  const changed = was?.status !== ready.status || was.reason !== ready.reason;
  if (!changed) return { status, events: [] };
  const type = ready.status === 'True' ? 'Normal' : 'Warning';
  const why = ready.reason === 'NotAccepted' ? accepted : ready;
  return {
    status,
    events: [{ type, reason: why.reason, action: 'Reconcile', note: why.message }],
  };
}
