/**
 * Runs the lifecycle of the operator process. Every replica runs the reflectors, so that a new leader has warm caches;
 * only the leader runs the work queues.
 *
 * The base class is from `@dot-i/k8s-operator`. docs/internals/operator.md explains which of its methods are
 * overridden. Do not call its status methods, which ignore failures.
 */
import skeleton from '@dot-i/k8s-operator';
import type { OperatorLogger, ResourceEvent, ResourceMeta } from '@dot-i/k8s-operator';
import { invariant } from '#base/invariant.ts';
import { Applier } from '#kube/apply.ts';
import { KubeClient } from '#kube/client.ts';
import type { RequestObserver } from '#kube/client.ts';
import { KINDS, type KindName } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Reflector } from '#kube/reflector.ts';
import { Election } from './election.ts';
import type { Metrics } from './metrics.ts';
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
  readonly metrics: Metrics;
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

/** Writes `metadata.finalizers`. A write is rejected if the object has changed since it was read. */
export interface Finalizers {
  setFinalizers(kind: KindName, object: KubeObject, finalizers: readonly string[]): Promise<void>;
  /** Adds `finalizer` to a live object, or removes it from a deleted one whose cleanup is complete. */
  advanceFinalizer(kind: KindName, object: KubeObject, finalizer: string): Promise<void>;
}

/** The UID keeps a write from reaching a new object with the same name. */
interface ObjectReference extends ResourceMeta {
  readonly kind: KindName;
  readonly uid: string;
}

export interface ChangeEvent extends ResourceEvent {
  readonly cached: KubeObject;
  /** The previously cached version. */
  readonly before: KubeObject | undefined;
}

export const { ResourceEventType } = skeleton;

/** Starts the reflectors, waits for their scopes to load, runs the election and starts the queues. Stops in reverse. */
export abstract class OperatorProcess extends skeleton.default implements Finalizers {
  readonly client: KubeClient;
  protected readonly applier: Applier;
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
    this.applier = new Applier(this.client, options.metrics, this.log);
  }

  /** Builds reflectors and queues; called once, by start(). */
  protected abstract build(): Parts;

  /** Calls `watchResource` for each custom resource kind, before the reflectors start. */
  protected abstract register(): Promise<void>;

  /** Subscribes to the kind's reflector. The library's own watch exits the process when its connection is reset. */
  protected override watchResource(
    group: string,
    version: string,
    plural: string,
    onEvent: (event: ChangeEvent) => Promise<void>,
    namespace = '',
  ): Promise<void> {
    const reflector = this.#parts.scopes
      .find((scope) => scope.namespace === namespace)
      ?.reflectors.find(({ kind }) => {
        return KINDS[kind].apiVersion === `${group}/${version}` && KINDS[kind].plural === plural;
      });
    invariant(reflector !== undefined, 'a registered kind has a reflector in each scope');
    const { Added, Deleted, Modified } = ResourceEventType;
    reflector.onChange((change, cached, before) => {
      const type = change === 'removed' ? Deleted : before === undefined ? Added : Modified;
      void onEvent({ ...eventOf(reflector.kind, cached), type, cached, before });
    });
    return Promise.resolve();
  }

  /** The library's own request checks no resource version, and only logs a failure. */
  protected override async setResourceFinalizers(
    { kind, namespace = '', name, uid, resourceVersion }: ObjectReference,
    finalizers: readonly string[],
  ): Promise<void> {
    await this.applier.patchMetadata(kind, namespace, name, { uid, resourceVersion, finalizers });
  }

  setFinalizers(kind: KindName, object: KubeObject, finalizers: readonly string[]): Promise<void> {
    return this.setResourceFinalizers(referenceTo(kind, object), finalizers);
  }

  async advanceFinalizer(kind: KindName, object: KubeObject, finalizer: string): Promise<void> {
    // Cleanup takes several reconciles, so it has finished before this call.
    await this.handleResourceFinalizer(eventOf(kind, object), finalizer, () => Promise.resolve());
  }

  protected override async init(): Promise<void> {
    this.#parts = this.build();
    await this.register();
    if (this.#stopping) return;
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

function referenceTo(kind: KindName, { metadata }: KubeObject): ObjectReference {
  const { name, namespace = '', uid = '', resourceVersion = '' } = metadata;
  const { apiVersion, plural } = KINDS[kind];
  return { id: `${plural}.${apiVersion}`, apiVersion, kind, namespace, name, uid, resourceVersion };
}

/** The library changes the event's finalizers in place, so it gets a copy of the metadata that it reads. */
function eventOf(kind: KindName, object: KubeObject): ResourceEvent {
  const { deletionTimestamp, finalizers = [] } = object.metadata;
  const deleted =
    deletionTimestamp === undefined ? {} : { deletionTimestamp: new Date(deletionTimestamp) };
  return {
    type: ResourceEventType.Modified,
    meta: referenceTo(kind, object),
    object: { metadata: { ...deleted, finalizers: [...finalizers] } },
  };
}

function adapted(log: OperatorLog): OperatorLogger {
  return {
    debug: (message) => log.debug({}, message),
    info: (message) => log.info({}, message),
    warn: (message) => log.warn({}, message),
    error: (message) => log.error({}, message),
  };
}
