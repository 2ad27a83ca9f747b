/**
 * Decides which host name a data member advertises to clients: that of its own Service, whose IP address survives pod
 * recreation, or else the DNS name of its pod. With TLS, the Service is created only after the member serves a
 * certificate that is valid for the Service's name, because clients would otherwise reject it. Once created, the
 * Service is kept. Pure.
 */
import { memberServiceHost, memberServiceName } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ExternalAccess } from '#operator/controllers/memorycluster/external/addresses.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import { memberService } from '#control/resources/services.ts';
import type { Member } from '#control/topology/members.ts';
import type { ShardView } from '#control/topology/shard.ts';

/**
 * How long DNS may return the old address of a recreated pod. The pod is not a switchover target during this time,
 * because writes would fail until clients resolve it. The cluster DNS that kubeadm installs caches an answer for 30
 * seconds.
 */
export const NAMES_KNOWN_MS = 35_000;
/** How long the nodes take to route a Service's stable address to a new pod. */
const ROUTES_KNOWN_MS = 3000;

interface Seen {
  readonly observed: Observed;
  readonly context: ClusterContext;
  readonly external: ExternalAccess | null;
}

/** Applies the members' Services. No other action depends on them, because a quota may forbid them. */
export function memberServiceActions(
  view: Seen & { readonly members: readonly Member[] },
): readonly Action[] {
  return view.members
    .filter(
      (member) =>
        member.kind === 'data' && (hasService(view, member) || canUseService(view, member)),
    )
    .map((member) => ({ type: 'apply', manifest: memberService(view.context, member) }));
}

/** Returns the host name to advertise for `member`; undefined means its pod name. */
export function clientHostOf(view: Seen, member: Member): string | undefined {
  const named = !view.context.spec.tlsEnabled || isNamed(view.observed, member);
  return named && hasService(view, member)
    ? memberServiceHost(view.context, member.name)
    : undefined;
}

/** Returns true if `member` advertises its stable Service address. */
export function hasStableAddress({ observed, context }: Seen, member: string): boolean {
  const advertised = observed.members.get(member)?.status?.clientHost;
  return advertised === memberServiceHost(context, member);
}

/**
 * Returns true if the pod became ready so recently that clients may still use its old address, or if clients outside
 * Kubernetes cannot reach the member yet.
 *
 * @param now RFC 3339
 */
export function isAddressPropagating(view: Seen, name: string, now: string): boolean {
  if (lacksExternalAddress(view, name)) return true;
  const since = view.observed.members.get(name)?.pod?.readySince ?? '';
  const knownMs = hasStableAddress(view, name) ? ROUTES_KNOWN_MS : NAMES_KNOWN_MS;
  return since !== '' && Date.parse(now) - Date.parse(since) < knownMs;
}

/**
 * Returns why a new shard must not receive slots yet, or '' if it may. Clients would be redirected to a name that they
 * cannot resolve yet, and resolvers cache that failure.
 *
 * @param now RFC 3339
 */
export function whyUnreachableByClients(
  view: Seen,
  shards: readonly ShardView[],
  now: string,
): string {
  for (const { primary, leaving, members } of shards) {
    if (leaving || primary === undefined || primary.status.slots.length > 0) continue;
    // Any data member may be the next primary.
    const isUnpublished =
      view.external?.endpoint !== undefined && primary.status.external?.address === null;
    const hidden = isUnpublished
      ? primary
      : members.find(({ name }) => lacksExternalAddress(view, name));
    if (hidden !== undefined)
      return `slot migration is paused until ${hidden.name} has an external address`;
    const pod = view.observed.members.get(primary.name)?.pod;
    if (pod?.ready === true && !isAddressPropagating(view, primary.name, now)) continue;
    return `slot migration is paused until clients can reach ${primary.name}`;
  }
  return '';
}

/** Returns true if clients outside Kubernetes can use the cluster, but this data member has no address for them. */
function lacksExternalAddress({ external }: Seen, name: string): boolean {
  const route = external?.members.get(name);
  return (
    external?.endpoint !== undefined && route !== undefined && route.hint.address === undefined
  );
}

function hasService({ observed, context }: Seen, member: Member): boolean {
  const live = observed.live.get(`Service/${memberServiceName(member.name)}`);
  return live !== undefined && ownedBy(context.uid)(live);
}

/** Returns true if the member can advertise its Service and its certificate is valid for the Service name. */
function canUseService({ observed, context }: Seen, member: Member): boolean {
  const status = observed.members.get(member.name)?.status;
  if (!status) return false;
  if (!context.spec.tlsEnabled) return true;
  const { shown } = observed.certificates;
  // An updated Secret reaches a running member only after a delay.
  return isNamed(observed, member) && status.certificates?.clientNotAfter === shown?.notAfter;
}

function isNamed({ certificates: { shown } }: Observed, { name }: Member): boolean {
  return shown !== null && (shown.namesMembers || shown.named?.includes(name) === true);
}
