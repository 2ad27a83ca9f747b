/**
 * Implements the work queue of keys to reconcile. A key is queued once, however often it is added. A key is never
 * processed concurrently; if it is added during processing, it is processed again afterwards. A failed key is retried
 * with exponential backoff. A successful handler can return a delay after which the key is requeued, unless it is added
 * earlier.
 */
import { Backoff } from '#service/retry/backoff.ts';
import type { Random } from '#service/retry/backoff.ts';

/**
 * Processes a key. Resolves to the requeue delay in milliseconds, or null to wait for the next change.
 *
 * @param release stops this call from counting toward the concurrency limit. Call it during a long wait.
 */
export type Handler = (key: string, release: () => void) => Promise<number | null>;

/** Receives the queue's metrics. */
export interface WorkQueueObserver {
  depth(name: string, depth: number): void;
  retried(name: string): void;
  done(name: string, seconds: number, result: 'success' | 'error'): void;
}

export interface WorkQueueOptions {
  readonly name: string;
  readonly handler: Handler;
  readonly concurrency: number;
  readonly observer: WorkQueueObserver;
  readonly onError: (key: string, error: unknown, retryMs: number) => void;
  readonly firstBackoffMs?: number;
  readonly maxBackoffMs?: number;
  readonly random?: Random;
}

interface Timer {
  readonly dueMs: number;
  readonly handle: ReturnType<typeof setTimeout>;
}

export class WorkQueue {
  readonly #options: WorkQueueOptions;
  readonly #waiting = new Set<string>();
  readonly #active = new Set<string>();
  /** The active keys that count toward the concurrency limit. */
  readonly #counted = new Set<string>();
  /** Keys that were added while they were being processed. */
  readonly #again = new Set<string>();
  readonly #timers = new Map<string, Timer>();
  readonly #backoffs = new Map<string, Backoff>();
  #running = false;
  #whenIdle: (() => void)[] = [];

  constructor(options: WorkQueueOptions) {
    this.#options = options;
  }

  /** The number of waiting keys, excluding delayed keys. */
  get depth(): number {
    return this.#waiting.size + this.#again.size;
  }

  /** Queues the key now, and cancels any delayed add. */
  add(key: string): void {
    this.#cancelTimer(key);
    if (this.#active.has(key)) this.#again.add(key);
    else this.#waiting.add(key);
    this.#report();
    this.#pump();
  }

  /** Queues the key after `delayMs`, unless it is already due earlier. */
  addAfter(key: string, delayMs: number): void {
    if (this.#waiting.has(key) || this.#again.has(key)) return;
    const dueMs = performance.now() + delayMs;
    const timer = this.#timers.get(key);
    if (timer !== undefined && timer.dueMs <= dueMs) return;
    this.#cancelTimer(key);
    const handle = setTimeout(() => {
      this.#timers.delete(key);
      this.add(key);
    }, delayMs);
    this.#timers.set(key, { dueMs, handle });
  }

  /** Starts processing. Until then, added keys only accumulate. */
  start(): void {
    this.#running = true;
    this.#pump();
  }

  /** Stops processing new keys, and resolves when the active keys are done. */
  async stop(): Promise<void> {
    this.#running = false;
    for (const key of this.#timers.keys()) this.#cancelTimer(key);
    if (this.#active.size > 0) await new Promise<void>((resolve) => this.#whenIdle.push(resolve));
  }

  #cancelTimer(key: string): void {
    const timer = this.#timers.get(key);
    if (timer === undefined) return;
    clearTimeout(timer.handle);
    this.#timers.delete(key);
  }

  #report(): void {
    this.#options.observer.depth(this.#options.name, this.depth);
  }

  #pump(): void {
    while (this.#running && this.#counted.size < this.#options.concurrency) {
      const next = this.#waiting.values().next();
      if (next.done === true) return;
      this.#waiting.delete(next.value);
      this.#active.add(next.value);
      this.#counted.add(next.value);
      void this.#work(next.value);
    }
  }

  async #work(key: string): Promise<void> {
    const { name, handler, observer, onError } = this.#options;
    const startedMs = performance.now();
    let laterMs: number | null = null;
    let result: 'success' | 'error' = 'success';
    try {
      laterMs = await handler(key, () => {
        if (this.#counted.delete(key)) this.#pump();
      });
      this.#backoffs.delete(key);
    } catch (error) {
      result = 'error';
      const backoff =
        this.#backoffs.get(key) ??
        new Backoff(
          this.#options.firstBackoffMs ?? 1000,
          this.#options.maxBackoffMs ?? 300_000,
          this.#options.random,
        );
      this.#backoffs.set(key, backoff);
      laterMs = backoff.nextMs();
      observer.retried(name);
      onError(key, error, laterMs);
    }
    observer.done(name, (performance.now() - startedMs) / 1000, result);
    this.#active.delete(key);
    this.#counted.delete(key);
    if (this.#again.delete(key)) this.#waiting.add(key);
    else if (laterMs !== null && this.#running) this.addAfter(key, laterMs);
    this.#report();
    if (this.#active.size === 0) {
      for (const resolve of this.#whenIdle) resolve();
      this.#whenIdle = [];
    }
    this.#pump();
  }
}
