/** Translates the operator's actions to the steps of the safety gate. Pure. */
import { LABELS } from '#api/names.ts';
import type { Manifest } from '#control/resources/manifest.ts';
import { type Evidence, type MemberStep, type Step, whyUnsafe } from '#control/safety/gate.ts';
import { parseMemberName } from '#control/topology/members.ts';
import { numberAt, controllerOf } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { templateHash } from '#operator/controllers/memorycluster/pod-template.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { recordIn } from '#operator/controllers/memorycluster/records/records.ts';
import {
  isMarkedEmpty,
  isTerminating,
  memberOf,
} from '#operator/controllers/memorycluster/storage/claims.ts';

/** Returns why the gate refuses the action, or ''. */
export function refusalOf(action: Action, observed: Observed, evidence: Evidence): string {
  const refusals = (stepsOf(action, observed) ?? []).map((step) => whyUnsafe(step, evidence));
  return refusals.find((why) => why !== '') ?? '';
}

/**
 * Returns null for an action that is harmless even if it was planned from stale caches. An empty list means that the
 * action only requires the caches of the spec and the claims to be current.
 */
export function stepsOf(action: Action, observed: Observed): readonly Step[] | null {
  switch (action.type) {
    case 'make-ca':
      return [{ step: 'replace-ca', clusterId: action.clusterId }];
    case 'rotate-ca':
      return [{ step: 'replace-ca', clusterId: observed.certificates.peerCa?.clusterId ?? '' }];
    case 'apply':
      return applySteps(action.manifest, observed);
    case 'create': {
      const record = recordIn(action.manifest);
      return record === undefined ? null : [{ step: 'form-shard', record }];
    }
    case 'restart-pod':
      return stepFor(
        restartStep(observed, memberOf(action.pod)?.name ?? '', action.claim),
        memberOf(action.pod),
      );
    case 'change-membership': {
      if (action.change !== 'promote') return null;
      const learner = observed.members
        .values()
        .find(({ status }) => status?.memberId === action.memberId);
      // The learner may have stopped answering since the plan. The gate refuses a member that it does not know.
      return stepFor(
        'promote',
        parseMemberName(learner?.name ?? '') ?? { name: action.memberId, shard: '' },
      );
    }
    case 'set-aside':
      return stepFor('replace-volume', parseMemberName(action.member));
    case 'retire-shard':
      return [{ step: 'remove-shard', shard: parseMemberName(action.member)?.shard ?? '' }];
    case 'mark-retired': {
      if (action.kind !== 'ConfigMap')
        return stepFor(
          action.isRemoval === true ? 'remove-member' : 'replace-volume',
          memberOf(action.name),
        );
      const shard =
        observed.live.get(`ConfigMap/${action.name}`)?.metadata.labels?.[LABELS.shard] ?? '';
      return [{ step: 'remove-shard', shard }];
    }
    case 'remove-member': {
      const member = parseMemberName(action.member);
      const hasClaim = action.objects.some(({ kind }) => kind === 'PersistentVolumeClaim');
      return [
        ...stepFor('remove-member', member),
        ...(hasClaim ? stepFor('delete-volume', member) : []),
      ];
    }
    case 'remove-object':
      return action.kind === 'PersistentVolumeClaim'
        ? stepFor('delete-volume', memberOf(action.name))
        : null;
    case 'delete-unbound-claim':
    case 'delete-snapshot':
      return [];
    default:
      return null;
  }
}

/** A member that restarts on the claim `next` gives up its data, unless it returns to a volume that it has used. */
export function restartStep(
  { members, live }: Observed,
  name: string,
  next: string,
): 'restart' | 'replace-volume' {
  const pod = members.get(name)?.pod ?? null;
  if (pod === null || pod.node === '' || pod.claim === next) return 'restart';
  const [from, to] = [pod.claim, next].map((claim) => live.get(`PersistentVolumeClaim/${claim}`));
  return to === undefined || isMarkedEmpty(to) || (from !== undefined && isTerminating(from))
    ? 'replace-volume'
    : 'restart';
}

function applySteps(manifest: Manifest, observed: Observed): readonly Step[] | null {
  const { kind, metadata } = manifest;
  if (kind !== 'StatefulSet' && kind !== 'PersistentVolumeClaim') return null;
  const live = observed.live.get(`${kind}/${metadata.name}`);
  if (kind === 'PersistentVolumeClaim')
    return live === undefined || controllerOf(live)?.uid !== controllerOf(manifest)?.uid
      ? []
      : null;
  const replicas = numberAt(manifest, 'spec', 'replicas');
  if (live === undefined || replicas !== numberAt(live, 'spec', 'replicas'))
    return replicas === 0 ? stepFor('suspend', parseMemberName(metadata.name)) : [];
  return templateHash(live) === templateHash(manifest) ? null : [];
}

function stepFor(
  step: MemberStep['step'],
  member: MemberStep['member'] | undefined,
): readonly Step[] {
  return member === undefined ? [] : [{ step, member }];
}
