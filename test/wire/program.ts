/** Runs an application as a child process of a test, collects its output lines, and kills it when the test ends. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { onTestFailed, onTestFinished } from 'vitest';

/** The result that an application prints as its last line, after its stdin has ended. */
export interface ProgramResult {
  readonly lost: readonly unknown[];
  readonly twice: readonly unknown[];
}

export class Program {
  /** The lines printed so far. */
  readonly lines: string[] = [];
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;

  /** @param environment variables to add to the test's own environment. */
  constructor(
    command: string,
    args: readonly string[],
    folder: string,
    environment: Readonly<Record<string, string>>,
  ) {
    const child = spawn(command, args, {
      cwd: folder,
      stdio: 'pipe',
      // Use a separate process group, so that the application's child processes are killed with it.
      detached: true,
      env: { ...process.env, ...environment },
    });
    this.#process = child;
    this.#ended = once(child, 'close');
    createInterface({ input: child.stdout }).on('line', (line) => this.lines.push(line));
    let stderr = '';
    child.stderr.on('data', (text) => (stderr += text));
    onTestFailed(() => console.log(`${args.join(' ')}:\n${stderr}`));
    onTestFinished(() => this.#kill());
  }

  /** Closes stdin and waits for the application to finish its work and exit. */
  async finish(): Promise<void> {
    this.#process.stdin?.end();
    await this.#ended;
  }

  /** Calls {@link finish} and parses the last output line. */
  async result(): Promise<ProgramResult> {
    await this.finish();
    return JSON.parse(this.lines.at(-1) ?? '') as ProgramResult;
  }

  /** Sends SIGTERM, as Kubernetes does to stop a pod, and waits for the exit. */
  async terminate(): Promise<void> {
    this.#process.kill('SIGTERM');
    await this.#ended;
  }

  #kill(): void {
    const { pid, exitCode, signalCode } = this.#process;
    if (pid !== undefined && exitCode === null && signalCode === null)
      process.kill(-pid, 'SIGKILL');
  }
}
