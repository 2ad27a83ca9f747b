/**
 * Decides which Kubernetes nodes can run members, as the scheduler would: by node selector, taints and cordons. The
 * functions are pure.
 */

export interface Taint {
  readonly key: string;
  readonly value: string;
  readonly effect: string;
}

/** The properties of a node that affect scheduling. */
export interface ObservedNode {
  /** '' if the node has no zone. */
  readonly zone: string;
  /** The external IP address or, if the node has none, the internal one. */
  readonly address?: string;
  /** The CPU and memory for all pods together, as quantities. */
  readonly allocatable?: { readonly cpu: string; readonly memory: string };
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  /** Cordoned. */
  readonly unschedulable: boolean;
}

export interface Scheduling {
  readonly nodeSelector: Readonly<Record<string, string>>;
  readonly tolerations: readonly {
    readonly key?: string;
    readonly operator?: string;
    readonly value?: string;
    readonly effect?: string;
  }[];
}

/**
 * Taints for temporary node problems. They are ignored, because the zone choice is permanent and such a node recovers.
 */
const TEMPORARY_TAINTS: ReadonlySet<string> = new Set([
  'node.kubernetes.io/not-ready',
  'node.kubernetes.io/unreachable',
  'node.kubernetes.io/memory-pressure',
  'node.kubernetes.io/disk-pressure',
  'node.kubernetes.io/pid-pressure',
  'node.kubernetes.io/network-unavailable',
  'node.cloudprovider.kubernetes.io/uninitialized',
]);
const CORDON: Taint = { key: 'node.kubernetes.io/unschedulable', value: '', effect: 'NoSchedule' };

export function isEligible(node: ObservedNode, { nodeSelector, tolerations }: Scheduling): boolean {
  const selected = Object.entries(nodeSelector).every(
    ([label, value]) => node.labels[label] === value,
  );
  const taints = node.unschedulable ? [...node.taints, CORDON] : node.taints;
  return (
    selected &&
    taints.every(
      (taint) =>
        taint.effect === 'PreferNoSchedule' ||
        TEMPORARY_TAINTS.has(taint.key) ||
        tolerations.some((toleration) => tolerates(toleration, taint)),
    )
  );
}

/** A toleration without a key matches every key, and one without an effect matches every effect. */
function tolerates(toleration: Scheduling['tolerations'][number], taint: Taint): boolean {
  const { key = '', operator = 'Equal', value = '', effect = '' } = toleration;
  if (effect !== '' && effect !== taint.effect) return false;
  if (key !== '' && key !== taint.key) return false;
  return operator === 'Exists' || (key !== '' && value === taint.value);
}
