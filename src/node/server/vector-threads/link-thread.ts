/** Controls one link thread from the command thread. */
import { Worker } from 'node:worker_threads';
import type { LinkJob } from '#engine/vectors/platform.ts';
import type { JobMessage } from './link-worker.ts';

export interface LinkThreadEvents {
  completed(): void;
  /** `reason` is null if the thread was stopped on purpose. */
  exited(reason: string | null): void;
}

export class LinkThread {
  readonly #worker: Worker;
  readonly #memories: WebAssembly.Memory[] = [];
  #done: ((isComplete: boolean) => void) | null = null;
  #isStopping = false;

  /** Throws if the system cannot start a thread. */
  constructor(events: LinkThreadEvents) {
    const url = new URL(import.meta.resolve('#node/server/vector-threads/link-worker.ts'));
    let reason = 'the link thread exited';
    this.#worker = new Worker(url, {
      execArgv: [],
      resourceLimits: { maxYoungGenerationSizeMb: 1 },
    });
    this.#worker.on('message', () => {
      this.#finish(true);
      events.completed();
    });
    this.#worker.on('error', (error) => {
      reason = String(error);
    });
    this.#worker.on('exit', () => {
      this.#memories.length = 0;
      this.#finish(false);
      events.exited(this.#isStopping ? null : reason);
    });
    this.#worker.unref();
  }

  get isIdle(): boolean {
    return this.#done === null && !this.#isStopping;
  }

  run({ program, memory, workspace, count }: LinkJob, done: (isComplete: boolean) => void): void {
    const added = this.#memories.includes(memory) ? null : { program, memory };
    if (added !== null) this.#memories.push(memory);
    const message: JobMessage = {
      position: this.#memories.indexOf(memory),
      added,
      workspace,
      count,
    };
    this.#done = done;
    this.#worker.postMessage(message);
  }

  /** Stops the thread if it has received this memory. It allocates too little to ever collect the memory itself. */
  release(memory: WebAssembly.Memory): void {
    if (!this.#memories.includes(memory)) return;
    this.#isStopping = true;
    void this.#worker.terminate();
  }

  #finish(isComplete: boolean): void {
    const done = this.#done;
    this.#done = null;
    done?.(isComplete);
  }
}
