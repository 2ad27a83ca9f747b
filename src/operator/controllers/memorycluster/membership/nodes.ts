/**
 * Reads the properties of Kubernetes nodes that affect member placement. Nodes are polled and not watched, because
 * their heartbeats would be most of the watch traffic. If the operator may not read nodes, zones are unknown.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { KubeClient } from '#kube/client.ts';
import { ApiError } from '#kube/errors.ts';
import { fieldAt, listAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { isEligible, type ObservedNode } from '#control/topology/eligible-nodes.ts';

const ZONE = 'topology.kubernetes.io/zone';
const FRESH_MS = 60_000;
/** Maximum age of the list when zones are assigned, which is permanent. Callers within this time share one request. */
const JUST_NOW_MS = 1000;
/** Page size. A Node object has about 10 KB, mostly its image list, so this limits memory use. */
const PAGE = 100;

export class NodeReader {
  readonly #client: Pick<KubeClient, 'pages'>;
  #nodes: ReadonlyMap<string, ObservedNode> = new Map();
  #readAtMs = Number.NEGATIVE_INFINITY;
  #reading: Promise<ReadonlyMap<string, ObservedNode>> | null = null;

  constructor(client: Pick<KubeClient, 'pages'>) {
    this.#client = client;
  }

  /**
   * Returns the nodes by name, at most a minute old. With `fresh`, the list is at most a second old, so that it
   * includes new nodes and nodes that have just gone down.
   */
  async read(fresh = false): Promise<ReadonlyMap<string, ObservedNode>> {
    const ageMs = performance.now() - this.#readAtMs;
    if (ageMs < (fresh ? JUST_NOW_MS : FRESH_MS)) return this.#nodes;
    this.#reading ??= this.#list().finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  async #list(): Promise<ReadonlyMap<string, ObservedNode>> {
    const nodes = new Map<string, ObservedNode>();
    try {
      for await (const { items } of this.#client.pages('Node', '', { limit: PAGE })) {
        for (const node of items) nodes.set(node.metadata.name, observeNode(node));
      }
      this.#nodes = nodes;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 403) throw error;
    }
    this.#readAtMs = performance.now();
    return this.#nodes;
  }
}

interface Summary {
  readonly all: readonly ObservedNode[];
  readonly zoneByName: ReadonlyMap<string, string>;
  /** By the JSON of `spec.scheduling`. */
  readonly eligibleZones: Map<string, readonly string[]>;
}

const summaries = new WeakMap<ReadonlyMap<string, ObservedNode>, Summary>();

/** Computed once for each list, so that the cost of a reconcile does not depend on the number of nodes. */
export function summaryOf(nodes: ReadonlyMap<string, ObservedNode>): Summary {
  const summary = summaries.get(nodes) ?? {
    all: [...nodes.values()],
    zoneByName: new Map([...nodes].map(([name, { zone }]) => [name, zone])),
    eligibleZones: new Map(),
  };
  summaries.set(nodes, summary);
  return summary;
}

/** Returns the zones of the nodes on which members may run, sorted. */
export function eligibleZones(
  nodes: ReadonlyMap<string, ObservedNode>,
  scheduling: MemoryClusterSpec['scheduling'],
): readonly string[] {
  const summary = summaryOf(nodes);
  const key = JSON.stringify(scheduling);
  const known = summary.eligibleZones.get(key);
  if (known !== undefined) return known;
  const eligible = summary.all.filter((node) => node.zone !== '' && isEligible(node, scheduling));
  const zones = [...new Set(eligible.map(({ zone }) => zone))].toSorted();
  summary.eligibleZones.set(key, zones);
  return zones;
}

/**
 * Returns the address of the node that runs `pod`, or '' if it is unknown. If the operator may not read nodes, it is
 * the internal address that the pod reports.
 */
export function nodeAddressOf(
  pod: KubeObject | undefined,
  nodes: ReadonlyMap<string, ObservedNode>,
): string {
  if (nodes.size === 0) return stringAt(pod, 'status', 'hostIP');
  return nodes.get(stringAt(pod, 'spec', 'nodeName'))?.address ?? '';
}

function observeNode(node: KubeObject): ObservedNode {
  const addresses = listAt(node, 'status', 'addresses');
  const addressOf = (type: string): string =>
    stringAt(
      addresses.find((one) => stringAt(one, 'type') === type),
      'address',
    );
  const { labels = {} } = node.metadata;
  return {
    zone: labels[ZONE] ?? '',
    address: addressOf('ExternalIP') || addressOf('InternalIP'),
    allocatable: {
      cpu: stringAt(node, 'status', 'allocatable', 'cpu'),
      memory: stringAt(node, 'status', 'allocatable', 'memory'),
    },
    labels,
    taints: listAt(node, 'spec', 'taints').map((taint) => ({
      key: stringAt(taint, 'key'),
      value: stringAt(taint, 'value'),
      effect: stringAt(taint, 'effect'),
    })),
    unschedulable: fieldAt(node, 'spec', 'unschedulable') === true,
  };
}
