/**
 * Keeps one member's process running, as the kubelet keeps a container running. However the process exits, it is
 * restarted with exponential backoff until it is stopped here. Its output is appended to a file. At most one process of
 * a member runs at any time.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { dirname } from 'node:path';

export interface ProcessOptions {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  /** Added to this process's environment. */
  readonly env?: Readonly<Record<string, string>>;
  readonly logFile: string;
  readonly onEvent?: (event: ProcessEvent) => void;
  /** Delay before the first restart, doubled each time; default 100. */
  readonly firstRestartMs?: number;
  /** The maximum delay; default 10000. */
  readonly longestRestartMs?: number;
  /** A process that ran this long counts as healthy, which resets the delay; default 5000. */
  readonly healthyAfterMs?: number;
}

export type ProcessEvent =
  | { readonly type: 'started'; readonly name: string; readonly pid: number }
  /** The process failed its liveness probe and was killed. */
  | { readonly type: 'stuck'; readonly name: string }
  | {
      readonly type: 'exited';
      readonly name: string;
      readonly code: number | null;
      readonly signal: NodeJS.Signals | null;
      readonly logFile: string;
      /** Null if the process is not restarted. */
      readonly restartInMs: number | null;
    };

/** The time between SIGTERM and SIGKILL, like a pod's grace period. */
export const STOP_GRACE_MS = 30_000;

/** Killed when this process exits without stopping them. A stuck child would never notice that its stdin closed. */
const children = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL');
});

export class SupervisedProcess {
  readonly name: string;
  readonly #options: ProcessOptions;
  #child: ChildProcess | null = null;
  #startedAtMs = 0;
  #restartMs: number;
  #timer: NodeJS.Timeout | null = null;
  #wanted = false;
  #restarts = 0;

  constructor(options: ProcessOptions) {
    this.name = options.name;
    this.#options = options;
    this.#restartMs = options.firstRestartMs ?? 100;
  }

  /** Null while the process is not running. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  get restarts(): number {
    return this.#restarts;
  }

  start(): void {
    if (this.#wanted) return;
    this.#wanted = true;
    this.#spawn();
  }

  /** Sends a signal to the process, which is restarted if it exits. Returns false if it is not running. */
  kill(signal: NodeJS.Signals): boolean {
    return this.#child?.kill(signal) ?? false;
  }

  /** Sends SIGTERM, and SIGKILL after `graceMs`. Resolves when the process has exited. It is not restarted. */
  async stop(graceMs = STOP_GRACE_MS): Promise<void> {
    this.#wanted = false;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    const child = this.#child;
    if (child === null) return;
    const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    child.kill('SIGTERM');
    const killer = setTimeout(() => child.kill('SIGKILL'), graceMs);
    await gone;
    clearTimeout(killer);
  }

  #spawn(): void {
    const { name, command, args, logFile, env = {} } = this.#options;
    mkdirSync(dirname(logFile), { recursive: true });
    const log = openSync(logFile, 'a');
    // The child gets its own process group, so that only the supervisor receives Ctrl-C from the terminal.
    const child = spawn(command, args, {
      stdio: ['pipe', log, log],
      detached: true,
      env: { ...process.env, ...env },
    });
    closeSync(log);
    this.#child = child;
    children.add(child);
    child.on('close', () => children.delete(child));
    this.#startedAtMs = performance.now();
    // 'error' without a PID means that the process never started. 'exit' covers all other cases.
    child.on('error', () => {
      if (child.pid === undefined) this.#ended(null, null);
    });
    child.on('exit', (code, signal) => this.#ended(code, signal));
    // Nothing is written to the pipe, but it breaks when the child exits.
    child.stdin?.on('error', () => {});
    if (child.pid !== undefined) this.#options.onEvent?.({ type: 'started', name, pid: child.pid });
  }

  #ended(code: number | null, signal: NodeJS.Signals | null): void {
    const { name, logFile, firstRestartMs = 100, longestRestartMs = 10_000 } = this.#options;
    this.#child = null;
    if (performance.now() - this.#startedAtMs >= (this.#options.healthyAfterMs ?? 5_000)) {
      this.#restartMs = firstRestartMs;
    }
    const restartInMs = this.#wanted ? this.#restartMs : null;
    this.#restartMs = Math.min(this.#restartMs * 2, longestRestartMs);
    if (restartInMs !== null) {
      this.#timer = setTimeout(() => {
        this.#timer = null;
        this.#restarts++;
        this.#spawn();
      }, restartInMs);
    }
    this.#options.onEvent?.({ type: 'exited', name, code, signal, logFile, restartInMs });
  }
}
