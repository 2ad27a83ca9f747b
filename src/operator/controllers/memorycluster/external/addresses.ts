/**
 * Decides which addresses are advertised to clients outside Kubernetes. An address passes three steps: Kubernetes
 * allocates it, the server certificate gets its host, and the member reports that it has loaded that certificate.
 *
 * Invariants: a new host is advertised only after the member presents a certificate for it. Until then, the previous
 * address stays advertised and in the certificate, if its port still belongs to the Service. Pure.
 */
import type { ExternalAddress, ExternalHint } from '#protocol/admin/wire.ts';
import { type ExternalSpec, isProtected } from '#api/external.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { externalPort, externalServiceName } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { Member } from '#control/topology/members.ts';
import { allocationOf, externalRefusal, templateHost } from './services.ts';

/** The part of the observed state that does not depend on the members' responses. */
export type Allocated = Pick<
  Observed,
  'cluster' | 'live' | 'nodeAddresses' | 'object' | 'previous'
>;
type NamedMember = Pick<Member, 'name' | 'kind'>;

/** The state of one external Service. */
export interface Route {
  /** The port that clients connect to; 0 until Kubernetes has allocated it. */
  readonly port: number;
  /** The address that clients should use; undefined until Kubernetes has allocated it. */
  readonly wanted: ExternalAddress | undefined;
  /** The address that was advertised last, if it may still work. */
  readonly previous: ExternalAddress | undefined;
  /** The names for the certificate. */
  readonly names: readonly string[];
}

export interface MemberRoute extends Route {
  readonly hint: ExternalHint;
  /** The names of the hint that the member's certificate lacks. Empty if the member does not respond. */
  readonly uncertified: readonly string[];
}

export interface ExternalAccess {
  readonly spec: ExternalSpec;
  /** Why `spec` is invalid; '' if it is valid. While it is invalid, the Services and addresses stay as they are. */
  readonly refusal: string;
  readonly bootstrap: Route;
  /** The bootstrap address that is published in the status. */
  readonly endpoint: ExternalAddress | undefined;
  /** By the name of the data member. */
  readonly members: ReadonlyMap<string, MemberRoute>;
}

/** Java rejects a certificate larger than 32 KiB, and the names inside Kubernetes may take 24 KiB. */
const MAX_NAMES_BYTES = 7 * 1024;

/** Returns the external host names and IP addresses for the server certificate, as many as fit. */
export function externalNames(
  observed: Allocated,
  members: readonly NamedMember[],
): readonly string[] {
  const routes = routesOf(observed, members);
  if (routes === null) return [];
  const all = [routes.bootstrap, ...routes.members.values()].flatMap(({ names }) => names);
  let bytes = 0;
  return [...new Set(all)].filter((name) => {
    bytes += name.length;
    return bytes <= MAX_NAMES_BYTES;
  });
}

/** Returns null if `spec.external` is not set, or is refused and nothing stays exposed. */
export function externalAccess(
  observed: Observed,
  members: readonly NamedMember[],
): ExternalAccess | null {
  const routes = routesOf(observed, members);
  if (routes === null) return null;
  const { spec, refusal, listenPort } = routes;
  const bootstrap = withRunningNode(routes, observed);
  const evaluated = new Map<string, MemberRoute>();
  const open: (readonly string[])[] = [];
  for (const [name, route] of routes.members) {
    const { wanted, previous } = route;
    const status = observed.members.get(name)?.status?.external;
    const certified = status?.listenPort === listenPort ? status.certifiedNames : undefined;
    if (certified !== undefined) open.push(certified);
    const address = wanted !== undefined && certified?.includes(wanted.host) ? wanted : previous;
    const names = [...new Set([wanted, bootstrap.wanted].flatMap((one) => one?.host ?? []))];
    evaluated.set(name, {
      ...route,
      hint: { listenPort, names, ...(address === undefined ? {} : { address }) },
      uncertified: names.filter((one) => status?.certifiedNames.includes(one) === false),
    });
  }
  const host = bootstrap.wanted?.host ?? '';
  const isCertified = open.length > 0 && open.every((names) => names.includes(host));
  const endpoint = isCertified ? bootstrap.wanted : bootstrap.previous;
  return { spec, refusal, bootstrap, endpoint, members: evaluated };
}

/**
 * Returns the bootstrap route. A node port without a host name uses the node of a data member, which the certificate
 * names already. The node is kept until no data member runs on it or it is down.
 */
function withRunningNode(routes: Routes, { outages, nodeAddresses }: Observed): Route {
  const { spec, refusal, bootstrap, members } = routes;
  const { port, previous } = bootstrap;
  // A refused template has no effect, so the previous address shows whether clients use a node's address.
  const usesNode =
    refusal === ''
      ? spec.hostTemplate === ''
      : nodeAddresses.values().some((one) => one === previous?.host);
  if (spec.type !== 'NodePort' || !usesNode || port === 0) return bootstrap;
  const down = new Set(outages.map(({ member }) => member));
  const hosts = [...members].flatMap(([name, route]) =>
    down.has(name) ? [] : ((route.wanted ?? route.previous)?.host ?? []),
  );
  const host = hosts.find((one) => one === previous?.host) ?? hosts.at(0);
  return host === undefined ? bootstrap : { ...bootstrap, wanted: { host, port } };
}

interface Routes {
  readonly spec: ExternalSpec;
  readonly refusal: string;
  readonly listenPort: number;
  readonly bootstrap: Route;
  readonly members: ReadonlyMap<string, Route>;
}

function routesOf(observed: Allocated, members: readonly NamedMember[]): Routes | null {
  const { cluster, live, nodeAddresses, object, previous } = observed;
  if (!cluster.ok) return null;
  const { name, namespace = '', uid = '' } = object.metadata;
  const scope = { name, namespace, spec: cluster.value.spec };
  const spec = scope.spec.external;
  if (spec === undefined || !isProtected(scope.spec)) return null;
  // A typo must not release the node ports or load balancers that clients use.
  const refusal = externalRefusal(scope);
  if (refusal !== '' && !live.has(`Service/${externalServiceName(name)}`)) return null;
  const routeOf = (owner: string, last: MemoryClusterStatus['endpoint'], node: string): Route => {
    const service = live.get(`Service/${externalServiceName(owner)}`);
    const isOurs = service !== undefined && ownedBy(uid)(service);
    const { port, ingress, nodePort } = allocationOf(isOurs ? service : undefined, scope.spec);
    const kept =
      last !== undefined && [port, nodePort].includes(last.port)
        ? { host: last.address, port: last.port }
        : undefined;
    // Every node forwards a node port, so the previous node serves while the pod has none.
    const allocated = spec.type === 'NodePort' ? node || (kept?.host ?? '') : (ingress[0] ?? '');
    const host = refusal === '' ? templateHost(scope, spec, owner) || allocated : '';
    return {
      port,
      wanted: port === 0 || host === '' ? undefined : { host, port },
      previous: kept,
      // Some clients resolve the host name themselves, and verify the certificate against the address.
      names: [host, ...ingress, kept?.host ?? ''].filter((one) => one !== ''),
    };
  };
  const reported = new Map(
    previous?.shards.flatMap((shard) => shard.members.map((one) => [one.name, one] as const)),
  );
  const routes = members
    .filter(({ kind }) => kind === 'data')
    .map(({ name }): [string, Route] => [
      name,
      routeOf(name, reported.get(name)?.externalEndpoint, nodeAddresses.get(name) ?? ''),
    ]);
  return {
    spec,
    refusal,
    listenPort: externalPort(scope.spec.port),
    bootstrap: routeOf(name, previous?.externalEndpoint, ''),
    members: new Map(routes),
  };
}
