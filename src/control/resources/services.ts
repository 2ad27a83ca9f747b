/**
 * Builds a cluster's Services: one for clients, a headless one for the DNS names of all members, and one that selects
 * the primary if the cluster has a single shard. Each data member also gets its own Service, which keeps its address
 * stable when its pod is recreated.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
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
  HEARTBEAT_PORT,
  SENTINEL_PORT,
  serviceHost,
} from '#api/names.ts';
import type { Member } from '#control/topology/members.ts';
import type { ClusterContext, Manifest } from './manifest.ts';
import { clusterLabels, clusterSelector, memberLabels, ownedMetadata } from './manifest.ts';

/** The Services of the cluster as a whole. */
export function services(context: ClusterContext): readonly Manifest[] {
  const base = [clientService(context), nodesService(context)];
  return primaryHost(context) === undefined ? base : [...base, primaryService(context)];
}

/**
 * Returns the host for clients without cluster support. Undefined with several shards, because no primary has all keys.
 */
export function primaryHost(context: ClusterContext): string | undefined {
  if (context.spec.numShards !== 1) return undefined;
  return serviceHost(primaryServiceName(context.name), context);
}

/**
 * True if data members serve Sentinel clients. This requires a single shard and a client port other than the Sentinel
 * port.
 */
export function hasSentinel({ numShards, port: clientPort }: MemoryClusterSpec): boolean {
  return numShards === 1 && clientPort !== SENTINEL_PORT;
}

/** Ready data members, for clients. */
function clientService(context: ClusterContext): Manifest {
  const selector = { ...clusterSelector(context.name), [LABELS.component]: 'data' };
  return clientFacing(context, clientServiceName(context.name), selector, clientPorts(context));
}

/**
 * Returns the client ports of data members. The Sentinel target is a number, so existing pods need no new named port.
 */
function clientPorts(context: ClusterContext): readonly object[] {
  const client = port(PORT_NAMES.client, context.spec.port);
  if (!hasSentinel(context.spec)) return [client];
  return [client, { ...port(PORT_NAMES.sentinel, SENTINEL_PORT), targetPort: SENTINEL_PORT }];
}

/** The primary, for clients without cluster support. */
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

/**
 * The headless Service for the host names of all members, including unready ones: members must find each other to
 * become ready.
 */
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
        port(PORT_NAMES.heartbeat, HEARTBEAT_PORT),
        port(PORT_NAMES.metrics, METRICS_PORT),
        port(PORT_NAMES.admin, ADMIN_PORT),
      ],
    },
  };
}

/**
 * Builds the Service of one data member, ready or not, because an unready primary may still serve reads. While there is
 * no pod, connections are refused immediately.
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

/** All Services use the same IP families, so that a client that connects over IPv6 is redirected over IPv6. */
export function ipFamilies({ spec }: ClusterContext): object {
  const { ipFamilyPolicy } = spec.service;
  return ipFamilyPolicy === undefined ? {} : { ipFamilyPolicy };
}

/** The protocol is given because it is part of the key by which server-side apply merges ports. */
function port(name: string, number: number): object {
  return { name, port: number, protocol: 'TCP', targetPort: name };
}
