/**
 * Builds the Services of `spec.external`, and reads the addresses that Kubernetes has given them. The bootstrap Service
 * selects all ready data members. Each data member has its own Service, because a redirect must reach one member. Pure.
 */
import { type ExternalSpec, externalRules, withPlaceholders } from '#api/external.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { externalPort, externalServiceName, LABELS, PORT_NAMES } from '#api/names.ts';
import { type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';
import { splitNames } from '#control/resources/certificate-names.ts';
import type { ClusterContext, Manifest } from '#control/resources/manifest.ts';
import {
  clusterLabels,
  clusterSelector,
  memberLabels,
  ownedMetadata,
  withoutEmpty,
} from '#control/resources/manifest.ts';
import { ipFamilies } from '#control/resources/services.ts';
import { type Member, shardName } from '#control/topology/members.ts';

export type Scope = Pick<ClusterContext, 'name' | 'namespace' | 'spec'>;

/** Returns why `spec.external` is refused; '' if it is valid or not set. */
export function externalRefusal(scope: Scope): string {
  const { spec } = scope;
  const broken = externalRules.find((rule) => !rule.check(spec));
  if (broken !== undefined) return broken.message;
  if (spec.external === undefined) return '';
  // The names of all data members have the same length.
  const host = templateHost(scope, spec.external, `${scope.name}-${shardName(1)}-001`);
  const isTooLong = host.length > 253 || host.split('.').some((label) => label.length > 63);
  return isTooLong || (host !== '' && splitNames([host]).broken.length > 0)
    ? `external.hostTemplate yields ${host}, which is not a valid host name or IP address`
    : '';
}

/**
 * Returns the host name from `hostTemplate`, or '' if there is no template.
 *
 * @param owner the name of a member, or of the cluster for the bootstrap Service
 */
export function templateHost(scope: Scope, { hostTemplate }: ExternalSpec, owner: string): string {
  return withPlaceholders(hostTemplate, placeholders(scope, owner));
}

function placeholders({ name, namespace }: Scope, owner: string): Map<string, string> {
  return new Map(Object.entries({ member: owner, cluster: name, namespace }));
}

/** Builds the external Service of `member`, or the bootstrap Service if `member` is null. */
export function externalService(
  context: ClusterContext,
  external: ExternalSpec,
  member: Member | null,
): Manifest {
  const { name, spec } = context;
  const owner = member?.name ?? name;
  const values = placeholders(context, owner).set('host', templateHost(context, external, owner));
  const annotations = Object.entries(external.annotations).map(([key, value]) => [
    key,
    withPlaceholders(value, values),
  ]);
  const labels = {
    ...external.labels,
    ...(member === null ? clusterLabels(name) : memberLabels(name, member)),
    [LABELS.external]: 'true',
  };
  const { type, loadBalancerClass, loadBalancerSourceRanges, externalTrafficPolicy } = external;
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: ownedMetadata(context, externalServiceName(owner), {
      labels,
      annotations: Object.fromEntries(annotations),
    }),
    spec: {
      type,
      ...ipFamilies(context),
      ...withoutEmpty({ loadBalancerClass, loadBalancerSourceRanges, externalTrafficPolicy }),
      // An unready primary may still serve reads.
      ...(member === null ? {} : { publishNotReadyAddresses: true }),
      selector: {
        ...clusterSelector(name),
        ...(member === null ? { [LABELS.component]: 'data' } : { [LABELS.member]: member.name }),
      },
      // The target is a number, so that existing pods need no new named port.
      ports: [
        {
          name: PORT_NAMES.client,
          port: spec.port,
          protocol: 'TCP',
          targetPort: externalPort(spec.port),
        },
      ],
    },
  };
}

/** The addresses that Kubernetes has given a Service. */
export interface Allocation {
  /** 0 until the Service exists with the desired type and, if it is a load balancer, has an address. */
  readonly port: number;
  /** The IP addresses and host names of its load balancer. */
  readonly ingress: readonly string[];
  /** The node port, which a Service keeps when it becomes a load balancer; 0 for none. */
  readonly nodePort: number;
}

export function allocationOf(
  service: KubeObject | undefined,
  { port, external }: MemoryClusterSpec,
): Allocation {
  const isGone = service === undefined || service.metadata.deletionTimestamp !== undefined;
  const nodePort = isGone ? 0 : numberAt(listAt(service, 'spec', 'ports')[0], 'nodePort');
  if (isGone || stringAt(service, 'spec', 'type') !== external?.type) {
    return { port: 0, ingress: [], nodePort };
  }
  if (external.type === 'NodePort') return { port: nodePort, ingress: [], nodePort };
  const ingress = listAt(service, 'status', 'loadBalancer', 'ingress')
    .flatMap((one) => [stringAt(one, 'ip'), stringAt(one, 'hostname')])
    .filter((name) => name !== '');
  return { port: ingress.length === 0 ? 0 : port, ingress, nodePort };
}
