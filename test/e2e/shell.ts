/**
 * Helpers that run external programs and poll for conditions. Programs run without a shell, so arguments need no
 * quoting.
 */
import { execFile } from 'node:child_process';

export interface RunOptions {
  readonly input?: string;
  readonly timeoutMs?: number;
  readonly environment?: Readonly<Record<string, string>>;
}

/** Runs a program and returns its stdout. If it fails, rejects with all of its output. */
export function run(
  program: string,
  words: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(
      program,
      [...words],
      {
        maxBuffer: 256 << 20,
        timeout: options.timeoutMs ?? 300_000,
        env: { ...process.env, ...options.environment },
      },
      (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else
          reject(
            new Error(`${program} ${words.join(' ')}: ${error.message}\n${stdout}\n${stderr}`),
          );
      },
    );
    if (options.input !== undefined) child.stdin?.end(options.input);
  });
}

/** Runs kubectl against the cluster that KUBECONFIG names. */
export function kubectl(words: readonly string[], options: RunOptions = {}): Promise<string> {
  return run('kubectl', words, options);
}

/**
 * Resolves after `ms`. Use it only if elapsed time is part of the test; to wait for a state, use {@link eventually}.
 */
export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
}
