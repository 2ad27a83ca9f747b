/**
 * The commands that take many looks: `holdfast.dev/restart: "<members or shards, none for all>@<token>"` and
 * `holdfast.dev/rebuild: "<member>@<token>"`. Pure.
 *
 * An order is first written to status.runningCommands, with the uid of each pod or claim that is to go, and only what
 * is read from there is carried out. So whichever operator looks goes on with it, and nothing goes twice. Members get
 * their turns from rollout.ts, as for any change.
 */
import { andMore } from '#api/truncated-list.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Member } from '#operator/topology/members.ts';
import { claimOf, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { newCommands, refusalText } from '#operator/controllers/memorycluster/commands.ts';
import type { EndedCommand, GivenCommand } from '#operator/controllers/memorycluster/commands.ts';
import { wantedClaim } from '#operator/controllers/memorycluster/objects.ts';
import { hasServed } from '#operator/controllers/memorycluster/backups/restore.ts';
import { canSpare } from '#operator/controllers/memorycluster/membership/removable.ts';

type Order = NonNullable<MemoryClusterStatus['runningCommands']>[number];

export interface OrdersPlan {
  /** With the members that are not back yet. */
  readonly running: readonly Order[];
  readonly ended: readonly EndedCommand[];
  /** Members whose pods are still to go. */
  readonly restarts: ReadonlySet<string>;
  /** The claim that is still to be left behind. */
  readonly rebuild: { readonly member: Member; readonly claim: KubeObject } | undefined;
}

const WITHDRAWN = 'Withdrawn: the annotation was changed; a member that has begun goes on';

export function planOrders(view: ClusterView): OrdersPlan {
  const before = view.observed.previous?.runningCommands ?? [];
  if (view.context.spec.paused) {
    return { running: before, ended: [], restarts: new Set(), rebuild: undefined };
  }
  const given = newCommands(view).filter(({ name }) => name === 'restart' || name === 'rebuild');
  const staying = new Map(stayingMembers(view).map((member) => [member.name, member]));
  const running: Order[] = [];
  const ended: EndedCommand[] = [];
  for (const order of before) {
    const members = order.members.filter(({ name, uid }) => {
      const member = staying.get(name);
      return member !== undefined && !isBack(view, order.name, member, uid);
    });
    if (members.length === 0) ended.push({ ...order, result: 'Done' });
    else if (given.some((command) => isSame(command, order))) running.push({ ...order, members });
    else ended.push({ ...order, result: WITHDRAWN });
  }
  const toGo = (command: string): readonly Member[] =>
    (running.find(({ name }) => name === command)?.members ?? []).flatMap(({ name, uid }) => {
      const member = staying.get(name);
      return member !== undefined && uidOf(view, command, member) === uid ? [member] : [];
    });
  const restarts = new Set(toGo('restart').map(({ name }) => name));
  const [rebuild] = toGo('rebuild').flatMap((member) => {
    const claim = newestClaim(view, member);
    return claim === undefined ? [] : [{ member, claim }];
  });
  for (const command of given.filter((one) => !before.some((order) => isSame(one, order)))) {
    const order = takeUp(view, command);
    if (typeof order === 'string') ended.push({ ...command, result: refusalText(order) });
    else running.push(order);
  }
  return { running, ended, restarts, rebuild };
}

function isSame(command: GivenCommand, order: Order): boolean {
  return command.name === order.name && command.token === order.token;
}

function stayingMembers({ members }: ClusterView): readonly Member[] {
  return members.filter(({ leaving = false }) => !leaving);
}

function newestClaim(view: ClusterView, member: Member): KubeObject | undefined {
  return claimOf(view.observed, member, view.claimGenerations.get(member.name) ?? 1);
}

/** Of what the command takes from the member, if it has that. */
function uidOf(view: ClusterView, command: string, member: Member): string | undefined {
  return command === 'restart'
    ? view.observed.members.get(member.name)?.pod?.uid
    : newestClaim(view, member)?.metadata.uid;
}

function isBack(view: ClusterView, command: string, member: Member, uid: string): boolean {
  if (uidOf(view, command, member) === uid) return false;
  const facts = view.observed.members.get(member.name);
  if (!isHealthy(facts)) return false;
  if (command === 'restart') return true;
  if (facts?.pod?.claim !== wantedClaim(view, member)) return false;
  return view.shards.find(({ name }) => name === member.shard)?.membership?.step === 'settled';
}

/** The order, or why it is refused. */
function takeUp(view: ClusterView, { name, token, argument }: GivenCommand): Order | string {
  if (view.context.spec.suspend) return 'the cluster is suspended';
  if (!hasServed(view.observed.previous)) return 'the cluster is not formed yet';
  const all = stayingMembers(view);
  const known = andMore(all.map((member) => member.name));
  if (name === 'rebuild' && !all.some((member) => member.name === argument)) {
    return `rebuild needs the name of one member: ${known}`;
  }
  const words = new Set(argument.split(',').map((word) => word.trim()));
  const names = new Set(all.flatMap((member) => [member.name, member.shard]));
  const [unknown] = argument === '' ? [] : words.difference(names);
  if (unknown !== undefined) return `there is no member or shard "${unknown}", but ${known}`;
  const chosen = all.filter(
    (one) => argument === '' || words.has(one.name) || words.has(one.shard),
  );
  const risk = whyAtRisk(view, chosen);
  if (risk !== null) return risk;
  const members = chosen.map((one) => ({ name: one.name, uid: uidOf(view, name, one) ?? '' }));
  return { name, token, members };
}

/** Unhealthy members go first, if a majority is healthy; the healthy ones need all others of their shard. */
function whyAtRisk(view: ClusterView, chosen: readonly Member[]): string | null {
  const ill = stayingMembers(view).filter(
    ({ name }) => !isHealthy(view.observed.members.get(name)),
  );
  for (const member of chosen) {
    const others = ill.filter((other) => other.shard === member.shard && other !== member);
    const mayGo = ill.includes(member)
      ? canSpare(view, member)
      : others.every((other) => chosen.includes(other));
    if (mayGo) continue;
    const names = andMore(others.map(({ name }) => name));
    const why = others.length === 0 ? 'the others are no majority' : `not healthy: ${names}`;
    return `shard ${member.shard} cannot spare ${member.name} now; ${why}`;
  }
  return null;
}
