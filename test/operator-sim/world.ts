/** Connects the real operator to the models of Kubernetes and of the members, and advances all of them in ticks. */
import { setImmediate as drain } from 'node:timers/promises';
import type { RequestInput, StreamInput } from '#kube/client.ts';
import { DeadlineError } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { HoldfastOperator } from '#operator/controllers/holdfast-operator.ts';
import { Metrics } from '#operator/runtime/metrics.ts';
import { WorkQueue } from '#operator/runtime/workqueue.ts';
import { Kubelet } from './database/kubelet.ts';
import { ApiServer } from './kubernetes/api-server.ts';
import { runControllers } from './kubernetes/controllers.ts';
import { addNodes } from './kubernetes/pods.ts';
import { Store } from './kubernetes/store.ts';
import { chance, platform, runTimers } from './platform/platform.ts';

export const CLUSTER = 'shop';
export const IMAGE = 'holdfast:1';
/** More requests than this without any delay are an endless loop. */
const MAX_REQUESTS_PER_TICK = 5000;

/** Queues each key once after all events have arrived, as if the workers were busy. This halves the reconciles. */
function asOneBatch(run: () => void): void {
  const batch = new Map<WorkQueue, Set<string>>();
  held = batch;
  run();
  held = null;
  for (const [queue, keys] of batch) for (const key of keys) queue.add(key);
}

let held: Map<WorkQueue, Set<string>> | null = null;
const add = Reflect.get(WorkQueue.prototype, 'add');
WorkQueue.prototype.add = function (this: WorkQueue, key) {
  if (held === null) add.call(this, key);
  else held.set(this, (held.get(this) ?? new Set<string>()).add(key));
};

export class World {
  readonly store = new Store();
  readonly api = new ApiServer(this.store);
  readonly kubelet = new Kubelet(this.store);
  readonly trace: string[] = [];
  /** The first violation of each rule. */
  readonly violations = new Map<string, string>();
  /** The last value of each of the operator's gauges. */
  readonly gauges = new Map<string, number>();
  /** The operator's writes, including those that failed or changed nothing. */
  readonly writes: string[] = [];
  /** True while the store handles a request of the operator. */
  isOperatorWriting = false;
  /** Runs after the given number of further writes, in the middle of a reconcile. */
  ambush: { writes: number; readonly run: () => void } | null = null;
  /** The numbers of ticks for which the operator is down, cannot reach pods, or loses some replies. */
  readonly outages = { down: 0, cutOff: 0, lossy: 0 };
  afterTick = (): void => {};
  ticks = 0;
  /** Events are written once, so a crash, a lost reply or admission can drop one. */
  mayLoseEvents = false;
  #operator: HoldfastOperator | null = null;
  #requests = 0;
  #controlledVersion = 0;
  /** If false, the operator's caches show its writes only in the next tick. */
  readonly #hasFastWatches = chance(0.2);

  constructor() {
    addNodes(this.store);
    platform.serve = (request) => {
      if (this.#operator === null || this.outages.cutOff > 0) return null;
      const reply = this.kubelet.serve(request);
      if (request.body !== undefined && reply !== null) {
        if (typeof reply !== 'string' && request.path !== '/v1/moves') this.kubelet.isBusy = true;
        this.#wrote(
          `${request.path} ${this.kubelet.containers.get(request.host)?.pod.metadata.name}`,
        );
      }
      return this.#isLost() ? null : reply;
    };
  }

  get cluster(): KubeObject | undefined {
    return this.store.get('MemoryCluster', CLUSTER);
  }

  log(text: string): void {
    this.trace.push(`${String(platform.elapsedMs / 1000).padStart(6)} ${text}`);
  }

  violate(rule: string, message: string): void {
    if (this.violations.has(rule)) return;
    this.violations.set(rule, message);
    this.log(`VIOLATION ${rule}: ${message}`);
  }

  crash(ticks: number): void {
    this.#operator = null;
    this.api.watches = [];
    this.outages.down = ticks;
  }

  /** Returns true if anything has changed, or a temporary fault is in effect. */
  async tick(durationMs = 1000): Promise<boolean> {
    const { store, kubelet, api, outages } = this;
    const before = store.version;
    platform.elapsedMs += durationMs;
    this.ticks++;
    this.#requests = 0;
    kubelet.isBusy = false;
    kubelet.stopPods();
    if (store.version !== this.#controlledVersion || durationMs > 1000) {
      this.#controlledVersion = store.version;
      runControllers(store, api.refusals.has('Pod'));
    }
    kubelet.runPods();
    this.afterTick();
    if (this.#operator === null) {
      platform.timers.clear();
      if (outages.down === 0) await this.#startOperator();
    }
    asOneBatch(() => {
      api.deliver();
      runTimers();
    });
    await drain();
    this.mayLoseEvents ||= outages.down + outages.lossy + api.refusals.size > 0;
    const isFaulty = api.lags.size > 0 || Object.values(outages).some((ticks) => ticks > 0);
    for (const name of ['down', 'cutOff', 'lossy'] as const)
      outages[name] = Math.max(0, outages[name] - 1);
    for (const [kind, ticks] of api.lags) {
      if (ticks > 1) api.lags.set(kind, ticks - 1);
      else api.lags.delete(kind);
    }
    // The status of an archived cluster has figures that change with the time.
    const statusWrites =
      durationMs > 1000 && this.cluster?.metadata.resourceVersion === String(store.version) ? 1 : 0;
    return isFaulty || kubelet.isBusy || store.version > before + statusWrites;
  }

  /** Runs until `isDone`, or until nothing has changed for `quietMs`. Returns false if the changes do not end. */
  async settle(quietMs: number, isDone = () => false): Promise<boolean> {
    for (let ticks = 0, sinceMs = 0; ticks < 600; ticks++) {
      const durationMs = Math.min(1000 + 3 * sinceMs, 120_000);
      sinceMs = (await this.tick(durationMs)) ? 0 : sinceMs + durationMs;
      if (sinceMs >= quietMs || this.violations.size > 0 || isDone()) return true;
    }
    return false;
  }

  #isLost(): boolean {
    return this.outages.lossy > 0 && chance(0.15);
  }

  #wrote(text: string): void {
    this.log(`  operator: ${text}`);
    const { ambush } = this;
    if (ambush === null || --ambush.writes > 0) return;
    this.ambush = null;
    ambush.run();
  }

  #handle(input: RequestInput): unknown {
    if (++this.#requests > MAX_REQUESTS_PER_TICK) {
      this.violate('O7', `the operator repeats ${input.method} ${input.path} without a delay`);
      this.crash(1);
    }
    if (input.method === 'GET') return this.api.handle(input);
    let text = `${input.method} ${input.path.split('/app/')[1]}`;
    this.isOperatorWriting = true;
    try {
      return this.api.handle(input);
    } catch (error) {
      text += ` (${(error as Error).message})`;
      throw error;
    } finally {
      this.isOperatorWriting = false;
      this.writes.push(text);
      this.#wrote(text);
      if (this.#hasFastWatches) this.api.deliver();
    }
  }

  async #startOperator(): Promise<void> {
    const ignore = (): void => {};
    const warn = (fields: { code?: string; error?: string }, message: string): void => {
      if (/(Type|Range|Syntax|Reference)Error|invariant/i.test(fields.code ?? ''))
        this.violate('O6', `${message}: ${fields.error}`);
    };
    const metrics = new Metrics({ processMetrics: false });
    metrics.set = (name, _labels, value) => void this.gauges.set(name, value);
    metrics.count = ignore;
    const operator = new HoldfastOperator({
      log: { debug: ignore, info: ignore, warn, error: warn },
      metrics,
      instance: 'operator',
      namespaces: [],
      election: null,
      onLost: ignore,
      onLeading: ignore,
      operator: {
        image: IMAGE,
        version: '1.0.0',
        clusterDomain: 'cluster.local',
        namespace: 'system',
        nodeTypes: {},
        subnets: {},
        securityGroups: {},
        userId: 1000,
        goneNodeMs: 1_800_000,
        backups: null,
        hasAdmissionPolicy: true,
      },
    });
    let isStarted = false;
    // The requests of a crashed operator never complete.
    const never = () => new Promise<never>(ignore);
    Object.assign(operator.client, {
      log: () => Promise.resolve(''),
      stream: (input: StreamInput) => {
        this.api.watch(input);
        return never();
      },
      request: async (input: RequestInput) => {
        if (this.#operator !== operator) return await never();
        const reply = this.#handle(input);
        if (isStarted && this.#isLost())
          throw new DeadlineError('DeadlineExceeded', 'the reply was lost');
        return reply;
      },
    });
    this.#operator = operator;
    await operator.start();
    isStarted = true;
  }
}
