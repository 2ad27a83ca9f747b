/**
 * Reads metrics from the history that each data member keeps. The members come from the MemoryCluster, which is read as
 * the caller, so a caller gets the metrics of only the clusters that RBAC shows to it.
 */
import { get, type IncomingMessage } from 'node:http';
import type { Metric } from '@aws-sdk/client-cloudwatch';
import type { MemoryCluster } from '#api/kinds.ts';
import { METRIC_HISTORY_PATH, type MetricPoint } from '#protocol/admin/metric-history.ts';
import type { Address } from '#gateway/backend.ts';
import { nodesOf } from '#gateway/memorydb/cluster-view.ts';
import { find } from '#gateway/memorydb/objects.ts';
import { unavailable } from '#gateway/protocol/fault.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { listAt } from '#kube/object.ts';
import { CLOUDWATCH_UNITS } from '#monitoring/metrics/cloudwatch.ts';
import { forEachLimited } from '#service/concurrency/concurrency.ts';
import { addPoints, type Periods, type Summary } from './statistics.ts';

export const NAMESPACE = 'AWS/MemoryDB';

const MEMBER_TIMEOUT_MS = 5000;
const PARALLEL_MEMBERS = 16;
/** A day of points takes about 50 KiB. */
const MAX_REPLY_LENGTH = 256 * 1024;

export interface Series {
  /** The start of each period that has a point, with its statistics, oldest first. */
  readonly periods: readonly (readonly [seconds: number, summary: Summary])[];
  /** The members that did not respond. */
  readonly missing: readonly string[];
}

/** Serves one call. It reads each cluster once, and does not wait twice for a member that failed. */
export class MetricReader {
  /** The number of requests to members and to the object store so far. */
  requests = 0;
  readonly #call: Call;
  readonly #clusters = new Map<string, MemoryCluster | null>();
  readonly #failed = new Set<string>();

  constructor(call: Call) {
    this.#call = call;
  }

  /** As in CloudWatch, an unknown metric, dimension or unit gives no points. */
  async read(metric: Checked<Metric>, unit: string | undefined, periods: Periods): Promise<Series> {
    const { Namespace, MetricName = '', Dimensions = [] } = metric;
    const dimensions: Partial<Record<string, string>> = Object.fromEntries(
      Dimensions.map(({ Name, Value }) => [Name, Value]),
    );
    const { ClusterName = '', NodeId, NodeName = NodeId, ...others } = dimensions;
    const ownUnit = CLOUDWATCH_UNITS.get(MetricName);
    const isKnown =
      Namespace === NAMESPACE && ownUnit !== undefined && (unit ?? ownUnit) === ownUnit;
    const cluster =
      isKnown && Object.keys(others).length === 0 ? await this.#cluster(ClusterName) : null;
    if (cluster?.status === undefined) return { periods: [], missing: [] };
    const nodes = cluster.status.shards
      .flatMap(nodesOf)
      .filter(({ name }) => (NodeName ?? name) === name && /^[-a-z0-9]+$/.test(name));
    const summaries = new Map<number, Summary>();
    await forEachLimited(nodes, PARALLEL_MEMBERS, async ({ name }) => {
      addPoints(summaries, periods, await this.#points(cluster, name, MetricName, periods));
    });
    const missing = nodes.map(({ name }) => name).filter((name) => this.#failed.has(name));
    if (missing.length === nodes.length && nodes.some(({ state }) => state === 'available')) {
      throw unavailable(`the gateway cannot reach the metrics port of ${missing[0]}`);
    }
    return { periods: [...summaries].toSorted(([one], [other]) => one - other), missing };
  }

  async #cluster(name: string): Promise<MemoryCluster | null> {
    if (!this.#clusters.has(name)) {
      this.requests++;
      this.#clusters.set(name, await find(this.#call, 'MemoryCluster', name));
    }
    return this.#clusters.get(name) ?? null;
  }

  async #points(
    cluster: MemoryCluster,
    member: string,
    metric: string,
    periods: Periods,
  ): Promise<MetricPoint[]> {
    const { backend, namespace } = this.#call;
    const address = backend.metricsAddress(namespace, cluster.metadata.name, member);
    if (address === null || this.#failed.has(member)) return [];
    this.requests++;
    try {
      return await fetchPoints(address, metric, periods);
    } catch {
      this.#failed.add(member);
      return [];
    }
  }
}

async function fetchPoints(
  address: Address,
  metric: string,
  { start, end }: Periods,
): Promise<MetricPoint[]> {
  const path = `${METRIC_HISTORY_PATH}?names=${metric}&start=${start}&end=${end}`;
  const signal = AbortSignal.timeout(MEMBER_TIMEOUT_MS);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ ...address, path, signal, agent: false }, resolve).on('error', reject);
  });
  let text = '';
  for await (const chunk of response) {
    text += String(chunk);
    if (text.length > MAX_REPLY_LENGTH) throw new Error('the reply is too long');
  }
  if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
  return listAt(JSON.parse(text), metric).filter(
    (point): point is MetricPoint =>
      Array.isArray(point) && point.length === 2 && point.every(Number.isFinite),
  );
}
