/** Runs link jobs on threads. A thread starts only when a job finds no idle one, and may die at any time. */
import { collectGarbage } from '#service/gc/collect.ts';
import type { LinkJob, LinkThreads } from '#engine/vectors/platform.ts';
import { LinkThread } from './link-thread.ts';

/** The delay before released memories are collected, in which their searches and jobs end. */
const COLLECT_DELAY_MS = 1000;

export interface LinkPoolOptions {
  readonly maxThreads: number;
  /** No job starts for this long after a thread has failed. */
  readonly retryMs: number;
  /** Called when another job may be started. */
  wake(): void;
  onFailure(reason: string): void;
}

export class LinkPool implements LinkThreads {
  isFailing = false;
  readonly #options: LinkPoolOptions;
  #threads: readonly LinkThread[] = [];
  #retryTimer: NodeJS.Timeout | null = null;
  #collectTimer: NodeJS.Timeout | null = null;

  constructor(options: LinkPoolOptions) {
    this.#options = options;
  }

  get threadCount(): number {
    return this.#threads.length;
  }

  get hasCapacity(): boolean {
    if (this.#retryTimer !== null) return false;
    return (
      this.threadCount < this.#options.maxThreads || this.#threads.some(({ isIdle }) => isIdle)
    );
  }

  run(job: LinkJob, done: (isComplete: boolean) => void): void {
    const thread = this.#threads.find(({ isIdle }) => isIdle) ?? this.#start();
    if (thread === null) queueMicrotask(() => done(false));
    else thread.run(job, done);
  }

  /** V8 does not count shared memory when it schedules collections, so this method requests one. */
  release(memory: WebAssembly.Memory): void {
    for (const thread of this.#threads) thread.release(memory);
    if (this.#collectTimer !== null) return;
    this.#collectTimer = setTimeout(() => {
      this.#collectTimer = null;
      collectGarbage();
    }, COLLECT_DELAY_MS).unref();
  }

  #start(): LinkThread | null {
    try {
      const thread: LinkThread = new LinkThread({
        completed: () => {
          this.isFailing = false;
          this.#options.wake();
        },
        exited: (reason) => this.#exited(thread, reason),
      });
      this.#threads = [...this.#threads, thread];
      return thread;
    } catch (error) {
      this.#failed(String(error));
      return null;
    }
  }

  #exited(thread: LinkThread, reason: string | null): void {
    this.#threads = this.#threads.filter((other) => other !== thread);
    if (reason !== null) this.#failed(reason);
    this.#options.wake();
  }

  #failed(reason: string): void {
    this.isFailing = true;
    this.#options.onFailure(reason);
    this.#retryTimer ??= setTimeout(() => {
      this.#retryTimer = null;
      this.#options.wake();
    }, this.#options.retryMs).unref();
  }
}
