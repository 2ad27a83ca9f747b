/**
 * Runs the lifecycle of the operator process. Every replica runs the reflectors, so that a new leader has warm caches;
 * only the leader runs the work queues.
 *
 * The base class, from `@dot-i/k8s-operator`, loads the kubeconfig or the pod's credentials and provides `start` and
 * `stop`. Do not call its other methods. Its watch loop exits the process on a connection reset. Its status and
 * finalizer requests ignore failures, and build their URLs in a way that client-node 2 does not support.
 */
import skeleton from '@dot-i/k8s-operator';
import type { OperatorLogger } from '@dot-i/k8s-operator';
import { KubeClient } from '#kube/client.ts';
import type { RequestObserver } from '#kube/client.ts';
import type { Reflector } from '#kube/reflector.ts';
import { Election } from './election.ts';
import type { Scope } from './scope.ts';
import type { WorkQueue } from './workqueue.ts';

export interface OperatorLog {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

export interface ProcessOptions {
  readonly log: OperatorLog;
  /** Null disables the election, so this process always leads (a single replica, or tests). */
  readonly election: {
    readonly namespace: string;
    readonly name: string;
    readonly identity: string;
  } | null;
  readonly onLost: (reason: string) => void;
  readonly onLeading: (leading: boolean) => void;
  readonly onRequest?: RequestObserver;
}

/** The components that the process starts and stops. */
export interface Parts {
  readonly scopes: readonly Scope[];
  readonly queues: readonly WorkQueue[];
}

/** Starts the reflectors, waits for their scopes to load, runs the election and starts the queues. Stops in reverse. */
export abstract class OperatorProcess extends skeleton.default {
  readonly client: KubeClient;
  protected readonly log: OperatorLog;
  readonly #options: ProcessOptions;
  #parts: Parts = { scopes: [], queues: [] };
  #ready = false;
  #election: Election | null = null;
  #stopping = false;

  constructor(options: ProcessOptions) {
    super(adapted(options.log));
    this.#options = options;
    this.log = options.log;
    this.client = new KubeClient({
      config: this.kubeConfig,
      ...(options.onRequest === undefined ? {} : { onRequest: options.onRequest }),
    });
  }

  /** Builds reflectors and queues; called once, by start(). */
  protected abstract build(): Parts;

  protected override async init(): Promise<void> {
    this.#parts = this.build();
    for (const reflector of this.#reflectors) reflector.start();
    await Promise.all(this.#parts.scopes.map((scope) => scope.whenLoaded()));
    if (this.#stopping) return;
    this.#ready = true;
    this.log.info({ caches: this.#reflectors.length }, 'caches are filled');
    const { election } = this.#options;
    if (election === null) {
      this.#lead();
      return;
    }
    this.#election = new Election({
      client: this.client,
      ...election,
      onElected: () => this.#lead(),
      onLost: (reason) => {
        this.#options.onLeading(false);
        this.#options.onLost(reason);
      },
      log: this.log,
    });
    this.#election.start();
  }

  #lead(): void {
    this.#options.onLeading(true);
    for (const queue of this.#parts.queues) queue.start();
  }

  get #reflectors(): readonly Reflector[] {
    return this.#parts.scopes.flatMap(({ reflectors }) => reflectors);
  }

  /** True after every scope has loaded. */
  get ready(): boolean {
    return this.#ready;
  }

  /** Milliseconds since the API server last answered any watch or list. */
  get silentMs(): number {
    const last = Math.max(0, ...this.#reflectors.map((reflector) => reflector.lastContactMs));
    return performance.now() - last;
  }

  /** Stops the queues, waits up to `drainMs` for running reconciles, and releases the Lease. */
  async shutDown(drainMs = 20_000): Promise<void> {
    this.#stopping = true;
    const drained = Promise.all(this.#parts.queues.map((queue) => queue.stop()));
    let timer: ReturnType<typeof setTimeout> | undefined;
    const late = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, drainMs);
    });
    await Promise.race([drained, late]);
    clearTimeout(timer);
    await this.#election?.stop();
    await Promise.all(this.#reflectors.map((reflector) => reflector.stop()));
    this.stop();
    this.client.close();
  }
}

function adapted(log: OperatorLog): OperatorLogger {
  return {
    debug: (message) => log.debug({}, message),
    info: (message) => log.info({}, message),
    warn: (message) => log.warn({}, message),
    error: (message) => log.error({}, message),
  };
}
