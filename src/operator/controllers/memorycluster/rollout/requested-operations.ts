/**
 * Plans the annotation commands that span many reconciles. `holdfast.dev/restart: "<members or shards,
 * none for all>@<token>"` restarts pods, and `holdfast.dev/rebuild: "<member>@<token>"` replaces a member's volume with
 * an empty one. Pure.
 *
 * A requested operation is first written to `status.runningCommands`, with the UID of each pod or PersistentVolumeClaim
 * to replace. Only operations that are read back from that field are executed. Any operator instance can therefore
 * resume one, and a replacement, which has a new UID, is not replaced again. rollout.ts orders the restarts, as for any
 * other change.
 */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { ANNOTATIONS } from '#api/names.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { type KubeObject, stringAt } from '#kube/object.ts';
import { hasServed } from '#operator/controllers/memorycluster/backups/restore.ts';
import { claimOf, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { newCommands, refusalText, selectMembers } from '#control/shards/commands.ts';
import type { EndedCommand, GivenCommand } from '#control/shards/commands.ts';
import { canSpare } from '#operator/controllers/memorycluster/membership/removable.ts';
import { wantedClaim, liveSet } from '#operator/controllers/memorycluster/objects.ts';
import type { Member } from '#control/topology/members.ts';

type RequestedOperation = NonNullable<MemoryClusterStatus['runningCommands']>[number];

export interface OperationsPlan {
  /** The running operations, each with its unfinished members. */
  readonly running: readonly RequestedOperation[];
  readonly ended: readonly EndedCommand[];
  /** Members whose pods still have to be deleted. */
  readonly restarts: ReadonlySet<string>;
  /** The claim that still has to be retired. */
  readonly rebuild: { readonly member: Member; readonly claim: KubeObject } | undefined;
}

const WITHDRAWN =
  'Withdrawn: the annotation was changed; a member that has already started will finish';

export function planOperations(view: ClusterView): OperationsPlan {
  const before = view.observed.previous?.runningCommands ?? [];
  if (view.context.spec.paused) {
    return { running: before, ended: [], restarts: new Set(), rebuild: undefined };
  }
  const given = newCommands(view.observed).filter(
    ({ name }) => name === 'restart' || name === 'rebuild',
  );
  const staying = new Map(stayingMembers(view).map((member) => [member.name, member]));
  const running: RequestedOperation[] = [];
  const ended: EndedCommand[] = [];
  for (const operation of before) {
    const members = operation.members.filter(({ name, uid }) => {
      const member = staying.get(name);
      return member !== undefined && !isBack(view, operation.name, member, uid);
    });
    if (members.length === 0) ended.push({ ...operation, result: 'Done' });
    else if (given.some((command) => isSame(command, operation)))
      running.push({ ...operation, members });
    else ended.push({ ...operation, result: WITHDRAWN });
  }
  const toGo = (command: string): readonly Member[] =>
    (running.find(({ name }) => name === command)?.members ?? []).flatMap(({ name, uid }) => {
      const member = staying.get(name);
      return member !== undefined && uidOf(view, command, member) === uid ? [member] : [];
    });
  const byKubectl = [...staying.values()].filter((member) => hasRolloutRestart(view, member));
  const restarts = new Set([...toGo('restart'), ...byKubectl].map(({ name }) => name));
  const [rebuild] = toGo('rebuild').flatMap((member) => {
    const claim = newestClaim(view, member);
    return claim === undefined ? [] : [{ member, claim }];
  });
  for (const command of given.filter(
    (one) => !before.some((operation) => isSame(one, operation)),
  )) {
    const operation = acceptOperation(view, command);
    if (typeof operation === 'string') ended.push({ ...command, result: refusalText(operation) });
    else running.push(operation);
  }
  return { running, ended, restarts, rebuild };
}

/** `kubectl rollout restart` only annotates the template, and Kubernetes replaces no pod of these StatefulSets. */
function hasRolloutRestart(view: ClusterView, member: Member): boolean {
  const pod = view.observed.members.get(member.name)?.pod ?? null;
  const time = stringAt(
    liveSet(view, member),
    'spec',
    'template',
    'metadata',
    'annotations',
    ANNOTATIONS.restartedAt,
  );
  return pod !== null && time !== '' && time !== pod.restartedAt;
}

function isSame(command: GivenCommand, operation: RequestedOperation): boolean {
  return command.name === operation.name && command.token === operation.token;
}

function stayingMembers({ members }: ClusterView): readonly Member[] {
  return members.filter(({ leaving = false }) => !leaving);
}

function newestClaim(view: ClusterView, member: Member): KubeObject | undefined {
  return claimOf(view.observed, member, view.claimGenerations.get(member.name) ?? 1);
}

/** Returns the UID of the pod (restart) or claim (rebuild) that the command replaces, if it exists. */
function uidOf(view: ClusterView, command: string, member: Member): string | undefined {
  return command === 'restart'
    ? view.observed.members.get(member.name)?.pod?.uid
    : newestClaim(view, member)?.metadata.uid;
}

function isBack(view: ClusterView, command: string, member: Member, uid: string): boolean {
  if (uidOf(view, command, member) === uid) return false;
  const observedMember = view.observed.members.get(member.name);
  if (!isHealthy(observedMember)) return false;
  if (command === 'restart') return true;
  if (observedMember?.pod?.claim !== wantedClaim(view, member)) return false;
  return view.shards.find(({ name }) => name === member.shard)?.membership?.step === 'settled';
}

/** Returns the operation to record, or the reason for refusing it. */
function acceptOperation(
  view: ClusterView,
  { name, token, argument }: GivenCommand,
): RequestedOperation | string {
  if (view.context.spec.suspend) return 'the cluster is suspended';
  if (!hasServed(view.observed.previous)) return 'the cluster is not formed yet';
  const all = stayingMembers(view);
  if (name === 'rebuild' && !all.some((member) => member.name === argument)) {
    return `rebuild requires the name of one member: ${truncatedList(all.map((member) => member.name))}`;
  }
  const chosen = selectMembers(argument, all);
  if (typeof chosen === 'string') return chosen;
  const risk = whyAtRisk(view, chosen);
  if (risk !== null) return risk;
  const members = chosen.map((one) => ({ name: one.name, uid: uidOf(view, name, one) ?? '' }));
  return { name, token, members };
}

/**
 * Returns why the operation is unsafe, or null. Unhealthy members go first and need a healthy majority. A healthy
 * member needs all others in its shard to be healthy or included in the operation.
 */
function whyAtRisk(view: ClusterView, chosen: readonly Member[]): string | null {
  const unhealthy = stayingMembers(view).filter(
    ({ name }) => !isHealthy(view.observed.members.get(name)),
  );
  for (const member of chosen) {
    const others = unhealthy.filter((other) => other.shard === member.shard && other !== member);
    const mayGo = unhealthy.includes(member)
      ? canSpare(view, member)
      : others.every((other) => chosen.includes(other));
    if (mayGo) continue;
    const names = truncatedList(others.map(({ name }) => name));
    const why =
      others.length === 0 ? 'the other members are not a majority' : `not healthy: ${names}`;
    return `shard ${member.shard} cannot safely stop ${member.name} now; ${why}`;
  }
  return null;
}
