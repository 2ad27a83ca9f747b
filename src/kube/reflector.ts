/**
 * Keeps a Cache in sync with the API server by listing objects and then watching from that version. Invariants:
 * - Listeners only signal that an object needs another reconcile. Nothing that they do can stop the loop.
 * - Whatever ends a watch (410, 429, a reset, an idle timeout), another watch or list follows.
 * - Events from a stopped loop are ignored.
 * - A deletion that no watch reported is found and reported by the next list.
 * - A list that is forbidden leaves the cache unchanged. `denial` then shows that the cache is out of date.
 *
 * The informer of client-node 2.0 fails six of the ten tests of this file. It stays stopped after a connection reset, a
 * 429 or a 503 unless the caller restarts it. It skips a malformed event without a relist, requests no bookmarks, opens
 * a watch after a stop during the list, and caches whole objects.
 */
import { Backoff, jittered } from '#service/retry/backoff.ts';
import type { Random } from '#service/retry/backoff.ts';
import { pause } from '#service/retry/wait.ts';
import { Cache, trimmed } from './cache.ts';
import type { Indexer } from './cache.ts';
import type { KubeClient } from './client.ts';
import { errorCode, errorMessage } from './errors.ts';
import { pathOf } from './kinds.ts';
import type { KindName } from './kinds.ts';
import { keyOf } from './object.ts';
import type { KubeObject } from './object.ts';
import { backoffFor, isDenied, isExpired } from './reflector-errors.ts';

/** Objects in one page of a list. A pod has about 10 KB, and all kinds are listed at once. */
const PAGE = 100;

/** Called when `object` is added, changed or removed. `before` is the previously cached version. */
export type ChangeListener = (
  change: 'set' | 'removed',
  object: KubeObject,
  before: KubeObject | undefined,
) => void;

export interface ReflectorLog {
  debug(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

/** Receives events for the metrics. */
export interface ReflectorObserver {
  watchRestarted(kind: string, code: string): void;
  relisted(kind: string): void;
  cacheMissed(kind: string, count: number): void;
}

export interface ReflectorOptions {
  readonly client: KubeClient;
  readonly kind: KindName;
  /** '' watches every namespace. */
  readonly namespace: string;
  readonly labelSelector?: string;
  /** A cache shared by several reflectors of one kind, each for a different namespace. */
  readonly cache?: Cache;
  readonly indexers?: Readonly<Record<string, Indexer>>;
  /** Reduces an object to the fields that the cache must keep. */
  readonly reduce?: (object: KubeObject) => KubeObject;
  /** Called when `synced` or `denial` changes. */
  readonly onState?: () => void;
  readonly log: ReflectorLog;
  readonly observer: ReflectorObserver;
  /** The requested duration of one watch, before jitter. */
  readonly watchSeconds?: number;
  /** The interval of full relists, which recover from lost events. */
  readonly relistMs?: number;
  readonly firstBackoffMs?: number;
  readonly maxBackoffMs?: number;
  readonly random?: Random;
}

/** List-watch of one kind in one namespace or in all. */
export class Reflector {
  readonly kind: KindName;
  readonly cache: Cache;
  readonly #options: ReflectorOptions;
  readonly #listeners: ChangeListener[] = [];
  readonly #random: Random;
  #loop: Promise<void> | null = null;
  #abort: AbortController | null = null;
  #synced = false;
  #denial = '';
  #lastContactMs = 0;
  #resolveSynced: () => void = () => undefined;
  readonly #whenSynced: Promise<void>;

  constructor(options: ReflectorOptions) {
    this.#options = options;
    this.kind = options.kind;
    this.cache = options.cache ?? new Cache(options.indexers);
    this.#random = options.random ?? Math.random;
    this.#whenSynced = new Promise((resolve) => {
      this.#resolveSynced = resolve;
    });
  }

  /** True once a list has filled the cache. */
  get synced(): boolean {
    return this.#synced;
  }

  /** The API server's message if it has forbidden a list and allowed none since; otherwise ''. */
  get denial(): string {
    return this.#denial;
  }

  /** The performance.now() of the last response from the API server; 0 before the first. */
  get lastContactMs(): number {
    return this.#lastContactMs;
  }

  onChange(listener: ChangeListener): void {
    this.#listeners.push(listener);
  }

  /** Resolves when the first list is in the cache. */
  whenSynced(): Promise<void> {
    return this.#whenSynced;
  }

  start(): void {
    if (this.#abort !== null) return;
    const abort = new AbortController();
    this.#abort = abort;
    this.#loop = this.#run(abort.signal);
  }

  /** Ends the watch; resolves when the loop has ended. */
  async stop(): Promise<void> {
    this.#abort?.abort();
    this.#abort = null;
    await this.#loop;
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { log, observer, namespace } = this.#options;
    const backoff = new Backoff(
      this.#options.firstBackoffMs ?? 800,
      this.#options.maxBackoffMs ?? 30_000,
      this.#random,
    );
    let resourceVersion = '';
    let relistAtMs = 0;
    let wasDenied = false;
    while (!signal.aborted) {
      try {
        if (resourceVersion === '' || performance.now() >= relistAtMs) {
          resourceVersion = await this.#list(signal);
          // A watch would not notice an abort that came before it.
          if (signal.aborted) return;
          relistAtMs =
            performance.now() + jittered(this.#options.relistMs ?? 600_000, 0.2, this.#random);
          // If only the watch is forbidden, the lists must not repeat at the shortest delay.
          if (!wasDenied) backoff.reset();
        }
        const startedMs = performance.now();
        resourceVersion = await this.#watch(resourceVersion, signal);
        // Avoid a tight loop if the server ends every watch immediately.
        if (performance.now() - startedMs < 1000) await pause(backoff.nextMs(), signal);
        else backoff.reset();
      } catch (error) {
        if (signal.aborted) return;
        const code = errorCode(error);
        observer.watchRestarted(this.kind, code);
        const fields = { kind: this.kind, namespace, code, error: errorMessage(error) };
        log.debug(fields, 'watch ended');
        wasDenied = isDenied(error);
        if (wasDenied && !(error instanceof WatchInterrupted)) this.#deny(fields.error);
        if (wasDenied || isExpired(error)) resourceVersion = '';
        else if (error instanceof WatchInterrupted) resourceVersion = error.resourceVersion;
        if (backoff.failures === 5) log.warn(fields, 'cannot watch; retrying');
        await pause(backoffFor(error, backoff), signal);
      }
    }
  }

  #deny(message: string): void {
    this.#lastContactMs = performance.now();
    if (this.#denial === message) return;
    this.#denial = message;
    this.#options.onState?.();
  }

  async #list(signal: AbortSignal): Promise<string> {
    const { client, kind, namespace, labelSelector, observer } = this.#options;
    const scope = namespace === '' ? '' : `${namespace}/`;
    const gone = new Set(this.cache.keys().filter((key) => key.startsWith(scope)));
    // Only changed objects are kept until the last page, so a relist does not hold a second copy of the cache.
    const changed: KubeObject[] = [];
    let resourceVersion = '';
    const selection = labelSelector === undefined ? {} : { labelSelector };
    for await (const page of client.pages(kind, namespace, { ...selection, limit: PAGE })) {
      if (signal.aborted) return '';
      ({ resourceVersion } = page);
      for (const item of page.items) {
        const key = keyOf(item);
        gone.delete(key);
        const version = this.cache.get(key)?.metadata.resourceVersion;
        if (version !== item.metadata.resourceVersion) changed.push(this.#reduce(item));
      }
    }
    this.#lastContactMs = performance.now();
    observer.relisted(kind);
    for (const object of changed) this.#put(object);
    for (const key of gone) this.#remove(key);
    const missed = changed.length + gone.size;
    if (this.#synced && missed > 0) observer.cacheMissed(kind, missed);
    const isChange = !this.#synced || this.#denial !== '';
    this.#synced = true;
    this.#denial = '';
    this.#resolveSynced();
    if (isChange) this.#options.onState?.();
    return resourceVersion;
  }

  /** Watches until the server ends the watch. Returns the resourceVersion to resume from. */
  async #watch(from: string, signal: AbortSignal): Promise<string> {
    const { client, kind, namespace, labelSelector } = this.#options;
    const seconds = Math.round(jittered(this.#options.watchSeconds ?? 360, 1 / 3, this.#random));
    let resourceVersion = from;
    let failure: Error | null = null;
    const stop = new AbortController();
    const onAbort = (): void => stop.abort();
    signal.addEventListener('abort', onAbort, { once: true });
    try {
      await client.stream({
        path: pathOf(kind, namespace),
        query: {
          watch: 'true',
          allowWatchBookmarks: 'true',
          resourceVersion,
          timeoutSeconds: String(seconds),
          ...(labelSelector === undefined ? {} : { labelSelector }),
        },
        silenceMs: seconds * 1000 + 30_000,
        signal: stop.signal,
        onLine: (line) => {
          if (signal.aborted || failure !== null) return;
          this.#lastContactMs = performance.now();
          const outcome = this.#handleEvent(line);
          if (typeof outcome === 'string') {
            if (outcome !== '') resourceVersion = outcome;
          } else {
            failure = outcome;
            stop.abort();
          }
        },
      });
    } catch (error) {
      if (failure === null) throw new WatchInterrupted(error, resourceVersion);
    } finally {
      signal.removeEventListener('abort', onAbort);
    }
    if (failure !== null) throw failure as Error;
    return resourceVersion;
  }

  /** Handles one watch event. Returns its resourceVersion, or the error that ends this watch. */
  #handleEvent(line: string): string | Error {
    let event: { type?: string; object?: KubeObject & { code?: number; message?: string } };
    try {
      event = JSON.parse(line) as typeof event;
    } catch (error) {
      return new ExpiredError(`malformed watch event: ${errorMessage(error)}`);
    }
    const { type, object } = event;
    const resourceVersion = object?.metadata?.resourceVersion ?? '';
    switch (type) {
      case 'ADDED':
      case 'MODIFIED':
        if (object !== undefined) this.#put(this.#reduce(object));
        return resourceVersion;
      case 'DELETED':
        if (object !== undefined) this.#remove(keyOf(object));
        return resourceVersion;
      case 'BOOKMARK':
        return resourceVersion;
      default:
        // For ERROR or an unknown event type, start again from a list, which is always correct.
        return new ExpiredError(object?.message ?? `watch event ${String(type)}`);
    }
  }

  #reduce(received: KubeObject): KubeObject {
    return (this.#options.reduce ?? trimmed)(received);
  }

  #put(object: KubeObject): void {
    const before = this.cache.set(object);
    this.#notify('set', object, before);
  }

  #remove(key: string): void {
    const before = this.cache.remove(key);
    if (before !== undefined) this.#notify('removed', before, before);
  }

  #notify(change: 'set' | 'removed', object: KubeObject, before: KubeObject | undefined): void {
    for (const listener of this.#listeners) {
      try {
        listener(change, object, before);
      } catch (error) {
        this.#options.log.warn(
          { kind: this.kind, key: keyOf(object), error: errorMessage(error) },
          'change listener failed',
        );
      }
    }
  }
}

/** The watch's resourceVersion is too old or its events are malformed, so a relist is needed. */
class ExpiredError extends Error {
  readonly code = 'Expired';
}

/** A watch was interrupted and can resume from `resourceVersion`. */
class WatchInterrupted extends Error {
  readonly code: string;
  override readonly cause: unknown;
  readonly resourceVersion: string;

  constructor(cause: unknown, resourceVersion: string) {
    super(errorMessage(cause));
    this.code = errorCode(cause);
    this.cause = cause;
    this.resourceVersion = resourceVersion;
  }
}
