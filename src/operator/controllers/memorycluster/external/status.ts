/** Reports the state of `spec.external`: the condition `ExternalReady` and the endpoints. Pure. */
import type { ExternalAddress } from '#protocol/admin/wire.ts';
import type { CLUSTER_CONDITIONS, ConditionIntent, ReasonOf } from '#api/conditions/conditions.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { externalServiceName } from '#api/names.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ExternalAccess } from './addresses.ts';
import { externalRefusal } from './services.ts';

type Problem = readonly [
  reason: ReasonOf<typeof CLUSTER_CONDITIONS, 'ExternalReady'>,
  message: string,
];

/** Returns the `externalEndpoint` field for `address`, or no field. */
export function externalEndpoint(
  address: ExternalAddress | undefined,
): Pick<MemoryClusterStatus, 'externalEndpoint'> {
  return address === undefined
    ? {}
    : { externalEndpoint: { address: address.host, port: address.port } };
}

/** Returns null if `spec.external` is not set. */
export function externalReady(
  view: ClusterView,
): ConditionIntent<typeof CLUSTER_CONDITIONS> | null {
  const { context, external } = view;
  if (context.spec.external === undefined) return null;
  const type = 'ExternalReady';
  const problem: Problem | null =
    external === null
      ? ['NotExposed', `nothing is exposed: ${externalRefusal(context)}`]
      : (serviceProblem(view, external) ?? memberProblem(view, external));
  if (problem !== null) return { type, status: 'False', reason: problem[0], message: problem[1] };
  const message = 'every data member has an address for clients outside Kubernetes';
  return { type, status: 'True', reason: 'Exposed', message };
}

function serviceProblem(
  { context, observed }: ClusterView,
  external: ExternalAccess,
): Problem | null {
  if (external.refusal !== '') {
    return ['NotExposed', `the previous Services and addresses are kept: ${external.refusal}`];
  }
  const routes = [[context.name, external.bootstrap] as const, ...external.members];
  const services = new Set(routes.map(([owner]) => `Service/${externalServiceName(owner)}`));
  const refused = observed.applyErrors.find(({ object }) => services.has(object));
  if (refused !== undefined) {
    return ['ServiceRefused', `${refused.object.replace('/', ' ')}: ${refused.message}`];
  }
  const pending = routes.flatMap(([owner, { port }]) =>
    port === 0 ? externalServiceName(owner) : [],
  );
  if (pending.length === 0) return null;
  return external.spec.type === 'LoadBalancer'
    ? ['LoadBalancerPending', `no load balancer address for Service ${truncatedList(pending)}`]
    : ['Exposing', `no node port for Service ${truncatedList(pending)} yet`];
}

function memberProblem(
  { context, observed }: ClusterView,
  external: ExternalAccess,
): Problem | null {
  if (context.spec.suspend) return ['Suspended', 'the cluster is suspended'];
  const members = [...external.members].map(([name, route]) => {
    const status = observed.members.get(name)?.status ?? null;
    return { name, ...route, reported: status?.external };
  });
  const failed = members.find(({ reported }) => (reported?.error ?? '') !== '');
  if (failed !== undefined) {
    return [
      'PortUnavailable',
      `${failed.name} cannot open its external port: ${failed.reported?.error}`,
    ];
  }
  // A member that has not received its hint yet has checked no names.
  const checked = members.filter(({ hint, reported }) => reported?.listenPort === hint.listenPort);
  const lacking = [...new Set(checked.flatMap(({ uncertified }) => uncertified))];
  if (lacking.length > 0) {
    const { secretName } = context.spec.tls;
    return secretName === ''
      ? ['Exposing', `waiting for the members to load a certificate for ${truncatedList(lacking)}`]
      : [
          'NamesMissing',
          `the certificate in Secret ${secretName} is not valid for ${truncatedList(lacking)}`,
        ];
  }
  const waiting = members.filter(
    ({ hint: { address }, reported }) =>
      address === undefined ||
      (reported !== undefined &&
        (reported.address?.host !== address.host || reported.address.port !== address.port)),
  );
  if (waiting.length > 0)
    return ['Exposing', `no address is advertised for ${namesOf(waiting)} yet`];
  return external.endpoint === undefined
    ? ['Exposing', 'no member serves the bootstrap address yet']
    : null;
}

function namesOf(members: readonly { readonly name: string }[]): string {
  return truncatedList(members.map(({ name }) => name));
}
