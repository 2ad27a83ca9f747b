/** The members' turns: who is restarted next for its new template or by order, and roles on pods. Pure. */
import type { EventInput } from '#operator/runtime/recorder.ts';
import { nextRolloutStep } from '#operator/topology/rollout.ts';
import type { RolloutMember } from '#operator/topology/rollout.ts';
import type { Member } from '#operator/topology/members.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { isNew } from '#operator/controllers/memorycluster/membership/addresses.ts';
import { hasFullDisk, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { areSlotsMoving, isStuck, strandedShards } from './exclusion.ts';
import { cannotWait, holdsChangesBack } from './maintenance.ts';
import {
  desiredSet,
  isCurrent,
  liveSet,
  templateHash,
  wantedClaim,
  wantedHash,
} from '#operator/controllers/memorycluster/objects.ts';
import { canSpare } from '#operator/controllers/memorycluster/membership/removable.ts';

export interface RolloutPlan {
  readonly actions: readonly Action[];
  readonly events: readonly EventInput[];
  /** Members that still have to be restarted, for status. */
  readonly outdated: readonly string[];
  /** Members that were, and are not back yet. */
  readonly returning: readonly string[];
  /** Do changes wait for the maintenance window? */
  readonly holdsBack: boolean;
  /** Members whose new template does. */
  readonly held: readonly string[];
  /** What the rollout waits for; '' when it does not. */
  readonly waitingFor: string;
  /** Restarts are under way and get on: no slots are to move. */
  readonly holdsSlots: boolean;
  /** Shards that it does not wait for. */
  readonly stranded: ReadonlySet<string>;
}

type Turn = Pick<RolloutPlan, 'actions' | 'events' | 'waitingFor'>;

const NOTHING: Turn = { actions: [], events: [], waitingFor: '' };
const UNTIL_HEALTHY: Turn = { ...NOTHING, waitingFor: 'MembersHealthy' };

/**
 * @param ordered members that a person wants restarted
 * @param now RFC 3339
 */
export function planRollout(
  view: ClusterView,
  ordered: ReadonlySet<string>,
  now: string,
): RolloutPlan {
  const holdsBack = holdsChangesBack(view, now);
  // Who is to leave is restarted no more.
  const existing = (view.context.spec.suspend ? [] : view.members).filter(
    (member) => member.leaving !== true && liveSet(view, member) !== undefined,
  );
  const changing = existing.filter((member) => !isCurrent(view, member));
  const due = new Set(changing.filter((member) => !holdsBack || cannotWait(view, member, now)));
  const outdated = new Set(
    existing.filter((member) => due.has(member) || ordered.has(member.name)),
  );
  const stranded = strandedShards(view, now);
  const awaited = existing.filter(({ shard }) => !stranded.has(shard));
  const isRepair = ({ name }: Member): boolean => !isHealthy(view.observed.members.get(name));
  // A new template may mend a shard without a majority. An order does not, and an empty disk makes it worse.
  const mayGo = (member: Member): boolean =>
    (due.has(member) && !givesUpDisk(view, member)) || canSpare(view, member);
  const going = new Set(
    [...outdated].filter(mayGo).filter((member) => !stranded.has(member.shard) || isRepair(member)),
  );
  const queue = existing.filter((member) => !stranded.has(member.shard) || going.has(member));
  const away = returning(
    view,
    existing.filter((member) => !outdated.has(member)),
  );
  const isBlocked = outdated.size > 0 && going.size === 0;
  return {
    ...(isBlocked ? UNTIL_HEALTHY : nextTurn(view, { existing: queue, going, ordered }, now)),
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

/** It runs on a disk that counts, and would come back with an empty one. */
function givesUpDisk(view: ClusterView, member: Member): boolean {
  const pod = view.observed.members.get(member.name)?.pod ?? null;
  return pod !== null && pod.ip !== '' && pod.claim !== wantedClaim(view, member);
}

function returning({ observed }: ClusterView, members: readonly Member[]): readonly string[] {
  const before = observed.previous?.shards.flatMap((shard) => shard.members) ?? [];
  const updating = new Set(
    before.filter(({ state }) => state === 'updating').map(({ name }) => name),
  );
  return members.flatMap(({ name }) => {
    const facts = observed.members.get(name);
    return updating.has(name) && !isHealthy(facts) && !hasFullDisk(facts) ? [name] : [];
  });
}

interface Queue {
  readonly existing: readonly Member[];
  readonly going: ReadonlySet<Member>;
  readonly ordered: ReadonlySet<string>;
}

function nextTurn(view: ClusterView, { existing, going, ordered }: Queue, now: string): Turn {
  const { observed, shards } = view;
  const rollout = existing.map((member): RolloutMember => {
    const facts = observed.members.get(member.name);
    const inTouch = facts?.status?.quorum === true && facts.pod?.deleting === false;
    return {
      name: member.name,
      shard: member.shard,
      role: facts?.status?.role ?? 'unformed',
      healthy: isHealthy(facts),
      ...(hasFullDisk(facts) ? { fullDisk: { inTouch } } : {}),
      current: !going.has(member),
    };
  });
  const next = nextRolloutStep(rollout);
  if (next.step === 'done') return NOTHING;
  if (next.step === 'wait') return UNTIL_HEALTHY;
  const member = existing.find(({ name }) => name === next.member);
  if (member === undefined) return NOTHING;
  if (isHealthy(observed.members.get(member.name))) {
    // A healthy voter is not missing while the voters change.
    if (shards.some(({ membership }) => membership?.step === 'change')) return UNTIL_HEALTHY;
    if (areSlotsMoving(view)) return { ...NOTHING, waitingFor: 'MovingSlots' };
  }
  if (!next.handOver) return restart(view, member, ordered.has(member.name));
  return replicasOf(member, existing).some(({ name }) => isNew(view, name, now))
    ? { ...NOTHING, waitingFor: 'NamesKnown' }
    : { ...NOTHING, actions: handOver(view, member) };
}

function replicasOf(primary: Member, members: readonly Member[]): readonly Member[] {
  return members.filter(({ kind, shard, name }) => {
    return kind === 'data' && shard === primary.shard && name !== primary.name;
  });
}

/** Writes the template, then has the pod made again from it. */
function restart(view: ClusterView, member: Member, isOrdered: boolean): Turn {
  const facts = view.observed.members.get(member.name);
  const wanted = wantedHash(view, member);
  const live = liveSet(view, member);
  const actions: Action[] = [];
  if (live !== undefined && templateHash(live) !== wanted) {
    actions.push({ type: 'apply', manifest: desiredSet(view, member) });
  }
  const pod = facts?.pod ?? null;
  if (pod === null || pod.deleting || (pod.specHash === wanted && !isOrdered)) {
    return { ...NOTHING, actions };
  }
  actions.push({ type: 'restart-pod', pod: pod.name, uid: pod.uid, force: !isHealthy(facts) });
  const note = `restarting ${pod.name} ${isOrdered ? 'as ordered' : 'for its new template'}`;
  const event: EventInput = {
    type: 'Normal',
    reason: 'RestartingMember',
    action: 'Rollout',
    note,
    occasion: pod.uid,
  };
  return { ...NOTHING, actions, events: [event] };
}

function handOver(view: ClusterView, member: Member): readonly Action[] {
  const status = view.observed.members.get(member.name)?.status ?? null;
  if (status === null) return [];
  const { configIndex, term } = status;
  return [{ type: 'hand-over', member: member.name, configIndex, term, target: '', command: null }];
}

/** Roles as labels, so that the Service of the primary finds it; only what differs. */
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
