/**
 * Plans rolling restarts: which member restarts next, for a new pod template or on request. Also updates the role
 * labels of pods. Pure.
 */
import type { Manifest } from '#control/resources/manifest.ts';
import { whyUnsafe } from '#control/safety/gate.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { hasFullDisk, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { isAddressPropagating } from '#operator/controllers/memorycluster/membership/addresses.ts';
import { canSpare } from '#operator/controllers/memorycluster/membership/removable.ts';
import {
  desiredSet,
  isCurrent,
  liveSet,
  wantedClaim,
  withOnlyNewClaim,
  failsOnOldTemplate,
} from '#operator/controllers/memorycluster/objects.ts';
import { templateHash } from '#operator/controllers/memorycluster/pod-template.ts';
import { planScheduling } from '#operator/controllers/memorycluster/scheduling/placeholder-plan.ts';
import type { EventInput } from '#control/status/event.ts';
import { findNamed } from '#control/status/find-named.ts';
import { switchoverAction } from '#control/shards/actions.ts';
import type { Member } from '#control/topology/members.ts';
import { nextRolloutStep } from '#control/topology/rollout.ts';
import type { RolloutMember } from '#control/topology/rollout.ts';
import { restartStep } from '#operator/controllers/memorycluster/safety/steps.ts';
import { areSlotsMigrating, isStuck, strandedShards } from './exclusion.ts';
import { cannotWait, holdsChangesBack } from './maintenance.ts';
import type { RolloutPlan, SchedulingPlan } from './rollout-plan.ts';

type Turn = Pick<RolloutPlan, 'actions' | 'events' | 'waitingFor'>;

const NOTHING: Turn = { actions: [], events: [], waitingFor: '' };
const UNTIL_HEALTHY: Turn = { ...NOTHING, waitingFor: 'MembersHealthy' };
const UNTIL_CAPACITY: Turn = { ...NOTHING, waitingFor: 'Capacity' };

/**
 * @param requested members whose restart an administrator requested
 * @param now RFC 3339
 */
export function planRollout(
  view: ClusterView,
  requested: ReadonlySet<string>,
  now: string,
): RolloutPlan {
  const holdsBack = holdsChangesBack(view, now);
  // A leaving member is restarted only if it does not run, because its removal may need its answer or its vote.
  const existing = (view.context.spec.suspend ? [] : view.members).filter(
    (member) =>
      liveSet(view, member) !== undefined && (member.leaving !== true || needsRepair(view, member)),
  );
  const changing = existing.filter((member) => !isCurrent(view, member));
  const due = new Set(changing.filter((member) => !holdsBack || cannotWait(view, member, now)));
  const outdated = new Set(
    existing.filter((member) => due.has(member) || requested.has(member.name)),
  );
  const stranded = strandedShards(view, now);
  const awaited = existing.filter(({ shard }) => !stranded.has(shard));
  const isRepair = ({ name }: Member): boolean => !isHealthy(view.observed.members.get(name));
  // A new template may repair a shard without a majority. A requested restart cannot, and an empty disk makes it worse.
  const mayGo = (member: Member): boolean => {
    const step = restartStep(view.observed, member.name, wantedClaim(view, member));
    if (whyUnsafe({ step, member }, view.evidence) !== '') return false;
    const risksData = step !== 'restart' && view.observed.records.has(member.shard);
    return (due.has(member) && !risksData) || canSpare(view, member);
  };
  const scheduling = planScheduling(view, changing, outdated, now);
  const fitting = [...outdated].filter((member) => !waitsForCapacity(view, scheduling, member));
  const going = new Set(
    fitting.filter(mayGo).filter((member) => !stranded.has(member.shard) || isRepair(member)),
  );
  const queue = existing.filter((member) => !stranded.has(member.shard) || going.has(member));
  const away = returning(
    view,
    existing.filter((member) => !outdated.has(member)),
  );
  const isBlocked = outdated.size > 0 && going.size === 0;
  const blocked = fitting.length < outdated.size ? UNTIL_CAPACITY : UNTIL_HEALTHY;
  const inputs = { requested, unfit: scheduling.waiting };
  const turn = isBlocked ? blocked : nextTurn(view, { ...inputs, existing: queue, going }, now);
  const doomed = [...outdated].filter(
    (member) => hasTerminatingClaim(view, member) && mayGo(member),
  );
  const rescue = turn.actions.length > 0 ? undefined : rescueTurn(view, doomed, inputs, now);
  return {
    scheduling,
    ...(rescue ?? turn),
    outdated: [...outdated].map(({ name }) => name),
    returning: away,
    holdsSlots:
      awaited.some((member) => going.has(member) || away.includes(member.name)) &&
      !awaited.some((member) => isStuck(view, member, now)),
    stranded,
    holdsBack,
    held: changing.filter((member) => !outdated.has(member)).map(({ name }) => name),
  };
}

/** A primary also waits for the rest of its shard, so that it never holds more data than its replicas can. */
function waitsForCapacity(
  { shards }: ClusterView,
  { waiting }: SchedulingPlan,
  { name, shard }: Member,
): boolean {
  if (waiting.size === 0) return false;
  const { primary, members = [] } = findNamed(shards, shard) ?? {};
  const isPrimary = primary?.name === name;
  return waiting.has(name) || (isPrimary && members.some((other) => waiting.has(other.name)));
}

function hasTerminatingClaim({ evidence }: ClusterView, { name, shard }: Member): boolean {
  return findNamed(evidence.shards.get(shard), name)?.volume === 'deleting';
}

/** A claim that is being deleted waits only for the voters of its shard, and not for a change that is blocked. */
function rescueTurn(
  view: ClusterView,
  doomed: readonly Member[],
  inputs: Pick<Queue, 'requested' | 'unfit'>,
  now: string,
): Turn | undefined {
  for (const [shard, members] of Map.groupBy(doomed, (member) => member.shard)) {
    const existing = findNamed(view.shards, shard)?.present ?? [];
    const going = new Set(existing.filter(({ name }) => members.some((one) => one.name === name)));
    const turn = nextTurn(view, { ...inputs, existing, going }, now);
    if (turn.actions.length > 0) return turn;
  }
  return undefined;
}

function needsRepair(view: ClusterView, member: Member): boolean {
  return view.observed.members.get(member.name)?.status === null && !isCurrent(view, member);
}

function returning({ observed }: ClusterView, members: readonly Member[]): readonly string[] {
  const before = observed.previous?.shards.flatMap((shard) => shard.members) ?? [];
  const updating = new Set(
    before.filter(({ state }) => state === 'updating').map(({ name }) => name),
  );
  return members.flatMap(({ name }) => {
    const observedMember = observed.members.get(name);
    return updating.has(name) && !isHealthy(observedMember) && !hasFullDisk(observedMember)
      ? [name]
      : [];
  });
}

interface Queue {
  readonly existing: readonly Member[];
  readonly going: ReadonlySet<Member>;
  readonly requested: ReadonlySet<string>;
  /** Members whose desired pod is not known to fit. They get only their new claim. */
  readonly unfit: ReadonlySet<string>;
}

function nextTurn(
  view: ClusterView,
  { existing, going, requested, unfit }: Queue,
  now: string,
): Turn {
  const { observed, shards } = view;
  const rollout = existing.map((member): RolloutMember => {
    const observedMember = observed.members.get(member.name);
    const reachable =
      observedMember?.status?.quorum === true && observedMember.pod?.deleting === false;
    const isServing =
      observedMember?.status?.ready === true && observedMember.pod?.deleting === false;
    return {
      name: member.name,
      shard: member.shard,
      role: observedMember?.status?.role ?? 'unformed',
      healthy: isHealthy(observedMember),
      awaitsProbes: isServing && !isStuck(view, member, now),
      ...(hasFullDisk(observedMember) ? { fullDisk: { reachable } } : {}),
      current: !going.has(member),
    };
  });
  const next = nextRolloutStep(rollout);
  if (next.step === 'done') return NOTHING;
  if (next.step === 'wait') return UNTIL_HEALTHY;
  const member = existing.find(({ name }) => name === next.member);
  if (member === undefined) return NOTHING;
  if (isHealthy(observed.members.get(member.name))) {
    // Do not stop a healthy voter during a membership change.
    if (shards.some(({ membership }) => membership?.step === 'change')) return UNTIL_HEALTHY;
    if (areSlotsMigrating(view)) return { ...NOTHING, waitingFor: 'MovingSlots' };
  }
  if (!next.switchover) {
    const set = unfit.has(member.name) ? withOnlyNewClaim(view, member) : desiredSet(view, member);
    return restart(view, member, set, requested.has(member.name));
  }
  return replicasOf(member, existing).some(({ name }) => isAddressPropagating(view, name, now))
    ? { ...NOTHING, waitingFor: 'NamesKnown' }
    : { ...NOTHING, actions: switchover(view, member) };
}

function replicasOf(primary: Member, members: readonly Member[]): readonly Member[] {
  return members.filter(({ kind, shard, name }) => {
    return kind === 'data' && shard === primary.shard && name !== primary.name;
  });
}

/** Writes the template, then evicts or deletes the pod so that it is recreated from that template. */
function restart(view: ClusterView, member: Member, set: Manifest, isRequested: boolean): Turn {
  const observedMember = view.observed.members.get(member.name);
  const wanted = templateHash(set);
  const live = liveSet(view, member);
  const actions: Action[] = [];
  if (live !== undefined && templateHash(live) !== wanted) {
    actions.push({ type: 'apply', manifest: set });
  }
  const pod = observedMember?.pod ?? null;
  const isDue = pod?.specHash !== wanted || isRequested || failsOnOldTemplate(view, member);
  if (pod === null || pod.deleting || !isDue) {
    return { ...NOTHING, actions };
  }
  actions.push({
    type: 'restart-pod',
    pod: pod.name,
    uid: pod.uid,
    force: !isHealthy(observedMember),
    claim: wantedClaim(view, member),
  });
  const note = `restarting ${pod.name} ${isRequested ? 'as requested' : 'to apply its new pod template'}`;
  const event: EventInput = {
    type: 'Normal',
    reason: 'RestartingMember',
    action: 'Rollout',
    note,
    occasion: pod.uid,
  };
  return { ...NOTHING, actions, events: [event] };
}

function switchover(view: ClusterView, member: Member): readonly Action[] {
  const status = view.observed.members.get(member.name)?.status ?? null;
  return status === null ? [] : [switchoverAction({ name: member.name, status })];
}

/** Updates the role labels that differ, so that the primary Service selects the primary's pod. */
export function roleActions(view: ClusterView): readonly Action[] {
  return view.shards.flatMap(({ members, primary }) => {
    if (primary === undefined) return [];
    return members.flatMap((member): Action[] => {
      const pod = view.observed.members.get(member.name)?.pod ?? null;
      if (pod === null || pod.deleting || member.kind !== 'data') return [];
      const role = member.name === primary.name ? 'primary' : 'replica';
      if (pod.roleLabel === role) return [];
      return [{ type: 'label-pod', pod: pod.name, uid: pod.uid, role }];
    });
  });
}
