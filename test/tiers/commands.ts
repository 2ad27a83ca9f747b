/** Runs the commands of the gate and the full run. Each gets a process group, which ends if the run is interrupted. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { ROOT } from './test-files.ts';

export type Environment = Readonly<Record<string, string>>;

const groups = new Set<number>();

process.on('exit', () => {
  for (const group of groups) process.kill(-group);
});

/**
 * Resolves to true if the command succeeds.
 * @param output a file descriptor for stdout and stderr
 */
export async function succeeds(
  [program, ...words]: readonly string[],
  environment: Environment,
  output: number | 'inherit' = 'inherit',
): Promise<boolean> {
  const child = spawn(program, words, {
    cwd: ROOT,
    env: { ...process.env, ...environment },
    stdio: ['ignore', output, output],
    detached: true,
  });
  const { pid } = child;
  if (pid !== undefined) groups.add(pid);
  try {
    const [status] = (await once(child, 'exit')) as [number | null];
    return status === 0;
  } finally {
    if (pid !== undefined) groups.delete(pid);
  }
}
