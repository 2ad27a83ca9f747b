/**
 * Implements the command thread's side of /livez, /readyz and /metrics. Another thread serves the HTTP port
 * (`probe-worker.ts`), so that liveness passes while the command thread is busy for seconds but fails if it hangs.
 *
 * This side increments a counter in shared memory and answers the worker's requests. The worker runs as a
 * {@link ProbeWorkerSpec} on an existing thread, because a dedicated thread would cost each member 10 MiB.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { InvariantError } from '#base/invariant.ts';

export interface ProbeOptions {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** /livez fails after the command thread has been unresponsive for this long. */
  readonly livenessSilenceMs: number;
  /** How long /readyz and /metrics wait for the command thread. Default 5000. */
  readonly answerTimeoutMs?: number;
  /**
   * How often the command thread increments the counter. Defaults to 1000, at most a quarter of `livenessSilenceMs`.
   */
  readonly beatMs?: number;
  /** Called on each increment with the delay of the timer. */
  readonly onBeat?: (lateMs: number) => void;
  /** Called if a restarted thread cannot listen. The process should exit soon, because it has no probes. */
  readonly onError: (error: Error) => void;
}

export interface ProbeSource {
  /** `reason` explains why the member is not ready. */
  ready(): { readonly ready: boolean; readonly reason: string };
  metrics(): Promise<string>;
  /** Returns the metric history as JSON, or null if the query string is invalid. */
  history(query: string): Promise<string | null>;
}

/** The startup data of the probe worker. */
export interface ProbeWorkerData {
  readonly host: string;
  readonly port: number;
  readonly livenessSilenceMs: number;
  readonly answerTimeoutMs: number;
  /** One Int32 that changes while the command thread runs. */
  readonly beat: SharedArrayBuffer;
}

/** The arguments with which a thread runs the probe worker: `(await import(program)).run(data, port)`. */
export interface ProbeWorkerSpec {
  readonly program: string;
  readonly data: ProbeWorkerData;
  readonly port: MessagePort;
}

/** An HTTP request that the command thread answers. */
export type ProbeRequest =
  { readonly ask: 'ready' | 'metrics' } | { readonly ask: 'history'; readonly query: string };

/** A message from the probe worker to the command thread. */
export type ProbeQuestion =
  | { readonly listening: number }
  | { readonly failed: string; readonly code: string }
  | ({ readonly id: number } & ProbeRequest);

/** A message from the command thread to the probe worker. */
export interface ProbeAnswer {
  readonly id: number;
  readonly status: number;
  readonly body: string;
}

export class ProbeServer {
  readonly #options: ProbeOptions;
  readonly #source: ProbeSource;
  readonly #beat = new Int32Array(new SharedArrayBuffer(4));
  readonly #listening = Promise.withResolvers<number>();
  #isListening = false;
  #port: MessagePort | null = null;
  #timer: NodeJS.Timeout | null = null;
  #expectedMs = 0;
  #lagMs = 0;

  constructor(options: ProbeOptions, source: ProbeSource) {
    this.#options = options;
    this.#source = source;
  }

  /** Returns the arguments for the next thread that serves the port, and disconnects the previous one. */
  workerSpec(): ProbeWorkerSpec {
    const { host, port, livenessSilenceMs, answerTimeoutMs = 5000 } = this.#options;
    const { port1, port2 } = new MessageChannel();
    port1.on('message', (question: ProbeQuestion) => this.#take(question));
    this.#port?.close();
    this.#port = port1;
    return {
      program: import.meta.resolve('#node/admin/probe-worker.ts'),
      data: { host, port, livenessSilenceMs, answerTimeoutMs, beat: this.#beat.buffer },
      port: port2,
    };
  }

  /** Starts the counter. Resolves with the port when a thread listens, or rejects with the error (`EADDRINUSE`…). */
  start(): Promise<number> {
    const { livenessSilenceMs, beatMs = Math.min(1000, livenessSilenceMs / 4) } = this.#options;
    this.#expectedMs = performance.now() + beatMs;
    this.#timer = setInterval(() => this.#beatOnce(beatMs), beatMs);
    return this.#listening.promise;
  }

  /** Keeps /livez passing. Work that blocks the command thread for long must call it whenever it makes progress. */
  beat(): void {
    Atomics.add(this.#beat, 0, 1);
  }

  /** Returns the longest timer delay on the command thread since the last call, in seconds. */
  takeLoopLagSeconds(): number {
    const lagSeconds = this.#lagMs / 1000;
    this.#lagMs = 0;
    return lagSeconds;
  }

  close(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    this.#port?.close();
    this.#port = null;
  }

  #take(question: ProbeQuestion): void {
    if ('ask' in question) {
      void this.#answer(question.id, question);
    } else if ('listening' in question) {
      this.#isListening = true;
      this.#listening.resolve(question.listening);
    } else {
      const error = Object.assign(new Error(question.failed), { code: question.code });
      this.close();
      if (this.#isListening) this.#options.onError(error);
      else this.#listening.reject(error);
    }
  }

  #beatOnce(beatMs: number): void {
    this.beat();
    const nowMs = performance.now();
    const lateMs = Math.max(0, nowMs - this.#expectedMs);
    this.#lagMs = Math.max(this.#lagMs, lateMs);
    this.#options.onBeat?.(lateMs);
    this.#expectedMs = nowMs + beatMs;
  }

  async #answer(id: number, request: ProbeRequest): Promise<void> {
    const answer = request.ask === 'ready' ? this.#ready() : await this.#metrics(request);
    this.#port?.postMessage({ id, ...answer } satisfies ProbeAnswer);
  }

  #ready(): { status: number; body: string } {
    const { ready, reason } = this.#source.ready();
    return ready ? { status: 200, body: 'ok\n' } : { status: 503, body: `${reason}\n` };
  }

  async #metrics(request: ProbeRequest): Promise<{ status: number; body: string }> {
    try {
      if (request.ask !== 'history') return { status: 200, body: await this.#source.metrics() };
      const body = await this.#source.history(request.query);
      if (body === null) return { status: 400, body: 'start and end must be Unix seconds\n' };
      return { status: 200, body };
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      return { status: 500, body: `${(error as Error).message}\n` };
    }
  }
}
