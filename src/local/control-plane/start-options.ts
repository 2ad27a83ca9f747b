/** Decides when a cluster may start, and on which ports. */
import type { LocalClusterOptions, LocalMember } from '#local/cluster.ts';
import { portsOf } from '#local/ports.ts';

export type StartOptions = Omit<LocalClusterOptions, 'definition' | 'directory' | 'onEvent'>;

export interface StartedCluster {
  /** True if the cluster has been ready at least once in this process. */
  readonly hasStarted: boolean;
  readonly members: readonly LocalMember[];
}

/** Long enough for several clusters that start at the same time on a small machine. */
const READY_WITHIN_MS = 300_000;

/** Clusters that front ends create start at any time, so each takes the next free ports. */
export function startOnFreePorts(freePortsFrom: number): StartOptions {
  return { freePortsFrom, readyWithinMs: READY_WITHIN_MS };
}

/**
 * Clusters of manifests start one after another, on consecutive ranges of ports. A port that is in use is an error,
 * because clients expect the cluster there. Returns null while an earlier cluster is starting.
 * @param order the names of all clusters, as in the manifests.
 */
export function startInOrder(
  name: string,
  order: readonly string[],
  clusters: ReadonlyMap<string, StartedCluster>,
  basePort: number | undefined,
): StartOptions | null {
  const hasStarted = (one: string): boolean => clusters.get(one)?.hasStarted === true;
  if (!order.slice(0, order.indexOf(name)).every(hasStarted)) return null;
  const beside = [...clusters.values()].flatMap(({ members }) => members.map(({ ports }) => ports));
  if (basePort === undefined) return { beside };
  const last = portsOf(beside).at(-1);
  return { beside, basePort: last === undefined ? basePort : last + 1 };
}
