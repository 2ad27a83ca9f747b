/**
 * Where clients find a data member: at the Service of its own, whose address stays when the pod is made again,
 * or else at the name of its pod. A member gets its Service when it shows clients a certificate with that name,
 * and keeps it. Pure.
 */
import { ownedBy } from '#kube/apply.ts';
import { memberServiceHost, memberServiceName } from '#api/names.ts';
import { memberService } from '#operator/resources/services.ts';
import type { Member } from '#operator/topology/members.ts';
import type { ShardView } from '#operator/topology/shard.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';

/**
 * A pod that was made again has a new address, which clients learn from DNS, and resolvers keep the old one for
 * a while: nobody hands over to it before, or writes would be refused for that long. Kubernetes' own DNS, as kubeadm
 * sets it up, keeps an answer for 30 seconds.
 */
const NAMES_KNOWN_MS = 35_000;
/** The address of a Service stays; every node leads it to the new pod within a moment of it having an address. */
const ROUTES_KNOWN_MS = 3000;

type Seen = Pick<ClusterView, 'observed' | 'context'>;

/** The members' Services. No other action needs them: a quota may forbid them. */
export function memberServiceActions(view: ClusterView): readonly Action[] {
  return view.members
    .filter((member) => member.kind === 'data' && (isThere(view, member) || mayHave(view, member)))
    .map((member) => ({ type: 'apply', manifest: memberService(view.context, member) }));
}

/** What members are to tell clients of `member`; undefined: the name of its pod. */
export function clientHostOf(view: ClusterView, member: Member): string | undefined {
  const { shown } = view.observed.certificates;
  const named = !view.context.spec.tlsEnabled || shown?.namesMembers === true;
  return named && isThere(view, member) ? memberServiceHost(view.context, member.name) : undefined;
}

/** Are clients told an address of `member` that stays? */
export function isFoundForGood({ observed, context }: Seen, member: string): boolean {
  const told = observed.members.get(member)?.status?.clientHost;
  return told === memberServiceHost(context, member);
}

/**
 * Do clients that knew its last address perhaps not find it yet?
 *
 * @param now RFC 3339
 */
export function isNew(view: Seen, name: string, now: string): boolean {
  const since = view.observed.members.get(name)?.pod?.readySince ?? '';
  const knownMs = isFoundForGood(view, name) ? ROUTES_KNOWN_MS : NAMES_KNOWN_MS;
  return since !== '' && Date.parse(now) - Date.parse(since) < knownMs;
}

/**
 * Why a shard that was added is given no slots yet: clients would be sent to a place that they do not find, which
 * resolvers remember. '' when all are found.
 *
 * @param now RFC 3339
 */
export function whyHidden(view: Seen, shards: readonly ShardView[], now: string): string {
  for (const { primary, leaving } of shards) {
    if (leaving || primary === undefined || primary.status.slots.length > 0) continue;
    const pod = view.observed.members.get(primary.name)?.pod;
    if (pod?.ready === true && !isNew(view, primary.name, now)) continue;
    return `slots wait until clients find ${primary.name}`;
  }
  return '';
}

function isThere({ observed, context }: ClusterView, member: Member): boolean {
  const live = observed.live.get(`Service/${memberServiceName(member.name)}`);
  return live !== undefined && ownedBy(context.uid)(live);
}

/** Can it tell clients of its Service, and will they accept the certificate that it shows them there? */
function mayHave({ observed, context }: ClusterView, member: Member): boolean {
  const status = observed.members.get(member.name)?.status;
  if (status?.clientHost === undefined) return false;
  if (!context.spec.tlsEnabled) return true;
  const { shown } = observed.certificates;
  // The Secret reaches a running member after a while.
  return shown?.namesMembers === true && status.certificates?.clientNotAfter === shown.notAfter;
}
