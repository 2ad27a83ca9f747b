/**
 * Observes clusters for a front end that polls. A MemoryCluster is read for every call, so that a lost connection is an
 * error. The more expensive reads are shared between calls.
 */
import { DeadlineError, errorMessage, isForbidden } from '#kube/errors.ts';
import { keyOf, type KubeObject } from '#kube/object.ts';
import { ManagementError } from '#management/errors.ts';
import { findCluster, listClusters } from '#management/kube.ts';
import { linesIn } from '#management/logs.ts';
import type { ChartPoint } from '#management/model/chart-point.ts';
import {
  type EventView,
  membersOf,
  type ObservedCluster,
  shardsOf,
} from '#management/model/cluster.ts';
import { clusterEvents } from '#management/model/events.ts';
import { type LiveView, liveView, localView } from '#management/model/live/view.ts';
import { type LogLine, merged } from '#management/model/log.ts';
import type { Redactor } from '#management/model/redact.ts';
import { type Infrastructure, objectsIn, type Platform } from '#management/platform.ts';
import { redactorFor } from '#management/report.ts';
import { roundMs, Scraper } from './scraper.ts';
import { SharedReads } from './shared-reads.ts';
import { within } from '#management/within.ts';

const READ_TIMEOUT_MS = 5000;
const PODS_WAIT_MS = 1000;
const EVENTS_INTERVAL_MS = 2000;
const SECRETS_INTERVAL_MS = 30_000;
/** A longer list of clusters is based on their status alone. */
const MAX_INSPECTED_CLUSTERS = 20;
/** Each cluster of a list adds this much to the interval of the pod lists, which keeps the request rate constant. */
const LISTED_CLUSTER_MS = 500;
/** A list with more members omits the findings that need metrics. */
const MAX_SCRAPED_MEMBERS = 50;
const MAX_EVENTS = 500;
const LOG_LINES = 200;
const WARN_LEVEL = 40;
const NOT_INSPECTED: Infrastructure = { pods: null, operator: null, hidden: [] };

export class Observer {
  readonly #platform: Platform;
  readonly #signal: AbortSignal;
  readonly #scrapers = new Map<string, Scraper>();
  readonly #infrastructure = new SharedReads<Infrastructure>();
  readonly #events = new SharedReads<readonly KubeObject[]>();
  readonly #redactors = new SharedReads<Redactor>();

  /** @param signal ends the background work. */
  constructor(platform: Platform, signal: AbortSignal) {
    this.#platform = platform;
    this.#signal = signal;
  }

  find({ namespace, name }: { namespace: string; name: string }): Promise<KubeObject> {
    return promptly(findCluster(objectsIn(this.#platform, namespace), name));
  }

  /** Returns unhealthy clusters first. */
  async list(namespace: string): Promise<readonly LiveView[]> {
    const objects = await promptly(listClusters(objectsIn(this.#platform, namespace), namespace));
    const usesMetrics = objects.flatMap(membersOf).length <= MAX_SCRAPED_MEMBERS;
    const views = await Promise.all(
      objects.map(async (object) => {
        const infrastructure =
          objects.length > MAX_INSPECTED_CLUSTERS
            ? NOT_INSPECTED
            : await this.#inspect(object, objects.length * LISTED_CLUSTER_MS);
        const metrics = usesMetrics ? (await this.#scraper(object)).scrapes : new Map();
        return this.#viewOf({ ...infrastructure, object, metrics });
      }),
    );
    const rank = ({ healthy, suspended }: LiveView): number => Number(healthy || suspended);
    return views.toSorted((one, other) => rank(one) - rank(other));
  }

  async view(object: KubeObject): Promise<LiveView> {
    const [found, scraper] = await Promise.all([this.#inspect(object), this.#scraper(object)]);
    const hidden = [...found.hidden, ...scraper.hidden];
    return this.#viewOf({ ...found, object, metrics: scraper.scrapes, hidden });
  }

  async charts(
    cluster: KubeObject,
  ): Promise<{ points: readonly ChartPoint[]; hidden: readonly string[] }> {
    const { points, hidden } = await this.#scraper(cluster);
    return { points, hidden };
  }

  /** Returns redacted events, newest first. */
  async events(cluster: KubeObject): Promise<readonly EventView[]> {
    const { name, namespace = '' } = cluster.metadata;
    const [events, redactor] = await Promise.all([
      this.#events.get(namespace, EVENTS_INTERVAL_MS, () => this.#platform.events(namespace)),
      this.#redactor(cluster),
    ]);
    return clusterEvents(events, name)
      .slice(0, MAX_EVENTS)
      .map((event) => ({ ...event, message: redactor.text(event.message) }));
  }

  /** Returns the redacted last lines of a shard or member. If only some logs are unreadable, a line reports each. */
  async logs(cluster: KubeObject, source: string): Promise<readonly LogLine[]> {
    const members = shardsOf(cluster).flatMap((shard) =>
      shard.members.map(({ name }) => name).filter((name) => [name, shard.name].includes(source)),
    );
    if (members.length === 0) {
      throw new ManagementError(
        'not-found',
        `${cluster.metadata.name} has no shard or member ${source}`,
      );
    }
    const redactor = await this.#redactor(cluster);
    const results = await Promise.allSettled(
      members.map((member) => this.#platform.log(cluster, member, LOG_LINES)),
    );
    if (results.every((result) => result.status === 'rejected')) throw results[0].reason;
    return merged(
      results.map((result, at) => linesIn(redactor.text(logText(result)), members[at])),
    );
  }

  #viewOf(observed: Omit<ObservedCluster, 'events'>): LiveView {
    return this.#platform.kind === 'local' ? localView(observed) : liveView(observed);
  }

  async #inspect(cluster: KubeObject, leastIntervalMs = 0): Promise<Infrastructure> {
    const read = (): Promise<Infrastructure> => this.#platform.infrastructure(cluster);
    // Local mode needs no request.
    if (this.#platform.kind === 'local') return await read();
    const intervalMs = Math.max(leastIntervalMs, roundMs(cluster));
    const shared = this.#infrastructure.get(identityOf(cluster), intervalMs, read);
    const hidden = ['pods: waiting for the API server'];
    return (await within(PODS_WAIT_MS, shared)) ?? { ...NOT_INSPECTED, hidden };
  }

  async #scraper(cluster: KubeObject): Promise<Scraper> {
    for (const [key, { isAbandoned }] of this.#scrapers)
      if (isAbandoned) this.#scrapers.delete(key);
    const key = identityOf(cluster);
    const scraper = this.#scrapers.get(key) ?? new Scraper(this.#platform, cluster, this.#signal);
    this.#scrapers.set(key, scraper);
    await scraper.poll(cluster);
    return scraper;
  }

  /** For a caller that may not list Secrets, the redactor uses only patterns. */
  #redactor(cluster: KubeObject): Promise<Redactor> {
    const { name, namespace = '' } = cluster.metadata;
    return this.#redactors.get(keyOf(cluster), SECRETS_INTERVAL_MS, async () => {
      try {
        return redactorFor((await this.#platform.store.list('Secret', namespace)).items, name);
      } catch (error) {
        if (isForbidden(error)) return redactorFor([], name);
        throw error;
      }
    });
  }
}

/** Distinguishes a cluster from a deleted one with the same name. */
function identityOf(cluster: KubeObject): string {
  return `${keyOf(cluster)}/${cluster.metadata.uid ?? ''}`;
}

async function promptly<T>(read: Promise<T>): Promise<T> {
  const result = await within(READ_TIMEOUT_MS, read);
  if (result !== null) return result;
  throw new DeadlineError('DeadlineExceeded', `the request timed out after ${READ_TIMEOUT_MS} ms`);
}

function logText(result: PromiseSettledResult<string>): string {
  if (result.status === 'fulfilled') return result.value;
  const msg = `the log cannot be read: ${errorMessage(result.reason)}`;
  return JSON.stringify({ time: new Date().toISOString(), level: WARN_LEVEL, msg });
}
