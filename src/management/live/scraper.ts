/**
 * Scrapes the members of one cluster in the background while a caller polls, and keeps the points of its charts.
 *
 * Invariants:
 * - Scrapes start at a fixed rate, and each member has at most one in flight. A hanging member delays no other.
 * - A scrape is discarded if the next one fails or is overdue.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberStatus } from '#api/memorycluster-status.ts';
import { errorMessage, isForbidden } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { describeKubeError } from '#management/kube.ts';
import type { ChartPoint } from '#management/model/chart-point.ts';
import { isSuspended, membersOf, shardsOf } from '#management/model/cluster.ts';
import { chartPoint, type Scrape, type Scrapes } from '#management/model/live/chart.ts';
import { parseMemberMetrics } from '#management/model/metrics.ts';
import type { Platform } from '#management/platform.ts';
import { within } from '#management/within.ts';

/** The time between the starts of two scrapes. */
const SPACING_MS = 20;
const SHORTEST_ROUND_MS = 2000;
const FIRST_ROUND_WAIT_MS = 300;
const REPLY_WAIT_MS = 1000;
const IDLE_AFTER_MS = 15_000;
const FORBIDDEN_RETRY_MS = 30_000;
const HISTORY_MS = 15 * 60_000;
const NO_SCRAPES: Scrapes = new Map();

/** Returns the time in which each member is scraped once. */
export function roundMs(cluster: KubeObject): number {
  return Math.max(SHORTEST_ROUND_MS, membersOf(cluster).length * SPACING_MS);
}

export class Scraper {
  readonly #platform: Pick<Platform, 'metrics'>;
  readonly #signal: AbortSignal;
  /** The last scrape of each member, or the reason why it failed. */
  readonly #results = new Map<string, Scrape | string>();
  readonly #inFlight = new Set<string>();
  #cluster: KubeObject;
  #points: readonly ChartPoint[] = [];
  #previous = NO_SCRAPES;
  #polledAtMs = Date.now();
  #forbiddenUntilMs = 0;
  /** Resolves shortly after the scraping starts. Null while idle. */
  #started: Promise<unknown> | null = null;

  constructor(platform: Pick<Platform, 'metrics'>, cluster: KubeObject, signal: AbortSignal) {
    this.#platform = platform;
    this.#cluster = cluster;
    this.#signal = signal;
  }

  /** Oldest first. A point without values marks a gap. */
  get points(): readonly ChartPoint[] {
    return this.#points;
  }

  /** True if no caller has polled for as long as points are kept. */
  get isAbandoned(): boolean {
    return Date.now() - this.#polledAtMs > HISTORY_MS;
  }

  get scrapes(): Scrapes {
    const oldestMs = Date.now() - 2 * roundMs(this.#cluster);
    return new Map(
      this.#targets().flatMap(({ name }) => {
        const result = this.#results.get(name);
        return typeof result === 'object' && result.timeMs > oldestMs ? [[name, result]] : [];
      }),
    );
  }

  /** The first failure of a member that should respond. */
  get hidden(): readonly string[] {
    return this.#targets()
      .filter(({ state }) => state === 'available')
      .map(({ name }) => this.#results.get(name))
      .filter((result) => typeof result === 'string')
      .slice(0, 1);
  }

  /** Starts or continues the scraping, for the latest version of the cluster. */
  async poll(cluster: KubeObject): Promise<void> {
    this.#cluster = cluster;
    this.#polledAtMs = Date.now();
    if (this.#started === null) {
      this.#addPoint(NO_SCRAPES);
      const first = this.#round();
      this.#started = within(FIRST_ROUND_WAIT_MS, first);
      void this.#repeat(first);
    }
    await this.#started;
  }

  get #isWanted(): boolean {
    return !this.#signal.aborted && Date.now() - this.#polledAtMs < IDLE_AFTER_MS;
  }

  #targets(): readonly MemberStatus[] {
    if (isSuspended(this.#cluster)) return [];
    return membersOf(this.#cluster).filter(({ state }) => state !== 'unreachable');
  }

  async #repeat(first: Promise<void>): Promise<void> {
    for (let round = first; ; round = this.#round()) {
      await Promise.all([round, sleep(SHORTEST_ROUND_MS, null, { ref: false })]);
      if (!this.#isWanted) break;
    }
    this.#started = null;
  }

  async #round(): Promise<void> {
    const started: Promise<void>[] = [];
    let dueMs = performance.now();
    for (const { name } of this.#targets()) {
      if (!this.#isWanted) return;
      if (Date.now() < this.#forbiddenUntilMs) break;
      if (!this.#inFlight.has(name)) started.push(this.#scrape(name));
      // Late timers must not add up, or the first scrapes would be overdue at the end of a long round.
      dueMs += SPACING_MS;
      await sleep(Math.max(0, dueMs - performance.now()));
    }
    await within(REPLY_WAIT_MS, Promise.all(started));
    this.#addPoint(this.scrapes);
  }

  async #scrape(member: string): Promise<void> {
    this.#inFlight.add(member);
    try {
      const text = await this.#platform.metrics(this.#cluster, member);
      this.#results.set(member, { ...parseMemberMetrics(text), timeMs: Date.now() });
    } catch (error) {
      if (isForbidden(error)) this.#forbiddenUntilMs = Date.now() + FORBIDDEN_RETRY_MS;
      const what = isForbidden(error) ? 'metrics' : `metrics of ${member}`;
      this.#results.set(
        member,
        `${what}: ${describeKubeError(error, member) ?? errorMessage(error)}`,
      );
    } finally {
      this.#inFlight.delete(member);
    }
  }

  #addPoint(scrapes: Scrapes): void {
    if (scrapes.size === 0 && this.#points.length === 0) return;
    const nowMs = Date.now();
    this.#points = [
      ...this.#points.filter(({ timeMs }) => timeMs > nowMs - HISTORY_MS && timeMs < nowMs),
      chartPoint(nowMs, shardsOf(this.#cluster), this.#previous, scrapes),
    ];
    this.#previous = scrapes;
  }
}
