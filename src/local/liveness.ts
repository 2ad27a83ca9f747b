/**
 * The liveness probe of local mode. As the kubelet does for a pod, it polls a member's /livez and kills a process that
 * keeps failing, so that the supervisor restarts it.
 *
 * Failures are counted, not timed: after the machine wakes from sleep, one late answer must not end a member.
 */
import { LOOPBACK } from './ports.ts';
import type { SupervisedProcess } from './supervisor.ts';

/** Probes within `liveness-silence-ms`. This many in a row without an answer end the process. */
const PROBES_PER_SILENCE = 10;
/** /livez itself fails only after `liveness-silence-ms`, so fewer failures are enough. */
const MAX_REFUSALS = 3;
/** A process that has not answered yet gets this many times longer. */
const STARTUP_FACTOR = 20;

export interface LivenessOptions {
  readonly process: Pick<SupervisedProcess, 'pid' | 'kill'>;
  /** The member's metrics port. */
  readonly port: number;
  /** The member's `liveness-silence-ms`. */
  readonly silenceMs: number;
  readonly onKill: () => void;
}

export class LivenessProbe {
  readonly #options: LivenessOptions;
  #timer: NodeJS.Timeout | null = null;
  #stopped = false;
  /** The process that the following fields describe. */
  #pid: number | null = null;
  #hasAnswered = false;
  #failures = 0;

  constructor(options: LivenessOptions) {
    this.#options = options;
    this.#schedule(this.#periodMs);
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  get #periodMs(): number {
    return Math.ceil(this.#options.silenceMs / PROBES_PER_SILENCE);
  }

  #schedule(delayMs: number): void {
    this.#timer = setTimeout(() => void this.#probe(), Math.max(0, delayMs)).unref();
  }

  async #probe(): Promise<void> {
    const { process, onKill } = this.#options;
    const { pid } = process;
    const startMs = performance.now();
    const result = pid === null ? 'silent' : await this.#ask();
    if (this.#stopped) return;
    this.#schedule(startMs + this.#periodMs - performance.now());
    if (pid === null || pid !== process.pid) return;
    if (pid !== this.#pid) {
      this.#pid = pid;
      this.#hasAnswered = false;
      this.#failures = 0;
    }
    this.#hasAnswered ||= result === 'alive';
    this.#failures = result === 'alive' ? 0 : this.#failures + 1;
    const most = result === 'stuck' ? MAX_REFUSALS : PROBES_PER_SILENCE;
    if (this.#failures < most * (this.#hasAnswered ? 1 : STARTUP_FACTOR)) return;
    // A stuck process cannot handle SIGTERM.
    if (process.kill('SIGKILL')) onKill();
    this.#failures = 0;
  }

  async #ask(): Promise<'alive' | 'stuck' | 'silent'> {
    try {
      const signal = AbortSignal.timeout(this.#periodMs);
      const response = await fetch(`http://${LOOPBACK}:${this.#options.port}/livez`, { signal });
      await response.text();
      return response.ok ? 'alive' : 'stuck';
    } catch {
      return 'silent';
    }
  }
}
