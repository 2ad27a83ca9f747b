/** Plans the actions for `spec.external`, other than the peer hints that carry the addresses to the members. Pure. */
import { LABELS } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { type ClusterView, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import { isAddressPropagating } from '#operator/controllers/memorycluster/membership/addresses.ts';
import type { RolloutPlan } from '#operator/controllers/memorycluster/rollout/rollout-plan.ts';
import { externalService } from './services.ts';

/** Addresses that are requested together become usable at different times, so a switchover waits this long. */
const ALLOCATION_MS = 30_000;

/** @param now RFC 3339 */
export function externalActions(
  view: ClusterView,
  rollout: RolloutPlan,
  now: string,
): readonly Action[] {
  const isRollingOut = rollout.actions.length > 0;
  return [...serviceActions(view), ...(isRollingOut ? [] : switchovers(view, now))];
}

/** Applies the desired Services and deletes all other external Services of the cluster. */
function serviceActions({ context, external, members, observed }: ClusterView): readonly Action[] {
  if (external !== null && external.refusal !== '') return [];
  const owners = [null, ...members.filter(({ kind }) => kind === 'data')];
  const manifests =
    external === null ? [] : owners.map((owner) => externalService(context, external.spec, owner));
  const wanted = new Set(manifests.map(({ metadata }) => metadata.name));
  const isOurs = ownedBy(context.uid);
  const removals = [...observed.live.values()].flatMap((object): Action[] => {
    const { name, uid = '', labels = {}, deletionTimestamp } = object.metadata;
    const isExternal = object.kind === 'Service' && labels[LABELS.external] !== undefined;
    if (!isExternal || wanted.has(name) || !isOurs(object)) return [];
    return deletionTimestamp === undefined
      ? [{ type: 'remove-object', kind: 'Service', name, uid }]
      : [];
  });
  return [...manifests.map((manifest): Action => ({ type: 'apply', manifest })), ...removals];
}

/** An election ignores addresses. If outside clients cannot reach the primary, a reachable replica takes over. */
function switchovers(view: ClusterView, now: string): readonly Action[] {
  const { external, observed, shards } = view;
  const { conditions = [], lastFailover } = observed.previous ?? {};
  const condition = conditions.find(({ type }) => type === 'ExternalReady');
  if (external === null || condition?.status !== 'False') return [];
  const sinceMs = Date.parse(condition.lastTransitionTime);
  const hasAddress = (name: string): boolean =>
    external.members.get(name)?.hint.address !== undefined;
  return shards.flatMap(({ name: shard, primary, members, membership }): Action[] => {
    if (primary === undefined || hasAddress(primary.name) || membership?.step === 'switchover')
      return [];
    const isElected = lastFailover?.shard === shard && Date.parse(lastFailover.time) >= sinceMs;
    if (!isElected && Date.parse(now) - sinceMs < ALLOCATION_MS) return [];
    const { configIndex, term, voters, followers } = primary.status;
    const target = followers.find(
      ({ name, memberId, caughtUp }) =>
        caughtUp &&
        voters.includes(memberId) &&
        hasAddress(name) &&
        members.some((one) => one.name === name && one.leaving !== true) &&
        isHealthy(observed.members.get(name)) &&
        !isAddressPropagating(view, name, now),
    )?.memberId;
    if (target === undefined) return [];
    return [{ type: 'switchover', member: primary.name, configIndex, term, target, command: null }];
  });
}
