/**
 * The Services of a cluster: for clients, for members, for the primary of a single shard, and one for each data member,
 * so that clients find it at the same address when its pod was made again.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { ClusterContext, Manifest } from './manifest.ts';
import type { Member } from '#operator/topology/members.ts';
import { clusterLabels, clusterSelector, memberLabels, ownedMetadata } from './manifest.ts';
import {
  ADMIN_PORT,
  clientServiceName,
  LABELS,
  memberServiceName,
  METRICS_PORT,
  nodesServiceName,
  PEER_PORT,
  PORT_NAMES,
  primaryServiceName,
  PULSE_PORT,
  SENTINEL_PORT,
  serviceHost,
} from '#api/names.ts';

/** The Services of the cluster as a whole. */
export function services(context: ClusterContext): readonly Manifest[] {
  const base = [clientService(context), nodesService(context)];
  return primaryHost(context) === undefined ? base : [...base, primaryService(context)];
}

/** Where programs connect that know no clusters; undefined with several shards: no one primary has all keys. */
export function primaryHost(context: ClusterContext): string | undefined {
  if (context.spec.numShards !== 1) return undefined;
  return serviceHost(primaryServiceName(context.name), context);
}

/** Do data members answer clients of Sentinel? Not with several primaries, nor on a port that is taken. */
export function hasSentinel({ numShards, port: clientPort }: MemoryClusterSpec): boolean {
  return numShards === 1 && clientPort !== SENTINEL_PORT;
}

/** Ready data members, for clients. */
function clientService(context: ClusterContext): Manifest {
  const selector = { ...clusterSelector(context.name), [LABELS.component]: 'data' };
  return clientFacing(context, clientServiceName(context.name), selector, clientPorts(context));
}

/** Of data members. Pods are not asked to name their Sentinel port: those that are there go on as they are. */
function clientPorts(context: ClusterContext): readonly object[] {
  const client = port(PORT_NAMES.client, context.spec.port);
  if (!hasSentinel(context.spec)) return [client];
  return [client, { ...port(PORT_NAMES.sentinel, SENTINEL_PORT), targetPort: SENTINEL_PORT }];
}

/** The primary, for clients that know nothing of clusters. */
function primaryService(context: ClusterContext): Manifest {
  const selector = {
    ...clusterSelector(context.name),
    [LABELS.component]: 'data',
    [LABELS.role]: 'primary',
  };
  const ports = [port(PORT_NAMES.client, context.spec.port)];
  return clientFacing(context, primaryServiceName(context.name), selector, ports);
}

function clientFacing(
  context: ClusterContext,
  name: string,
  selector: Readonly<Record<string, string>>,
  ports: readonly object[],
): Manifest {
  const { labels, annotations } = context.spec.service;
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: ownedMetadata(context, name, {
      labels: { ...labels, ...clusterLabels(context.name) },
      annotations,
    }),
    spec: {
      type: 'ClusterIP',
      ...ipFamilies(context),
      selector,
      ports,
    },
  };
}

/** Host names of all members, ready or not: they must find each other before anything is ready. */
function nodesService(context: ClusterContext): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: ownedMetadata(context, nodesServiceName(context.name)),
    spec: {
      type: 'ClusterIP',
      ...ipFamilies(context),
      clusterIP: 'None',
      publishNotReadyAddresses: true,
      selector: clusterSelector(context.name),
      ports: [
        port(PORT_NAMES.client, context.spec.port),
        port(PORT_NAMES.peer, PEER_PORT),
        port(PORT_NAMES.pulse, PULSE_PORT),
        port(PORT_NAMES.metrics, METRICS_PORT),
        port(PORT_NAMES.admin, ADMIN_PORT),
      ],
    },
  };
}

/**
 * One data member, ready or not: a primary may be unready and serve reads, and while there is no pod clients are
 * refused at once.
 */
export function memberService(context: ClusterContext, member: Member): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: ownedMetadata(context, memberServiceName(member.name), {
      labels: memberLabels(context.name, member),
    }),
    spec: {
      type: 'ClusterIP',
      ...ipFamilies(context),
      publishNotReadyAddresses: true,
      selector: { ...clusterSelector(context.name), [LABELS.member]: member.name },
      ports: clientPorts(context),
    },
  };
}

/** Of all Services alike: where clients find the cluster by IPv6, they are sent on to members by IPv6. */
function ipFamilies({ spec }: ClusterContext): object {
  const { ipFamilyPolicy } = spec.service;
  return ipFamilyPolicy === undefined ? {} : { ipFamilyPolicy };
}

/** The protocol is given because it is part of the key by which server-side apply merges ports. */
function port(name: string, number: number): object {
  return { name, port: number, protocol: 'TCP', targetPort: name };
}
