/** Runs the simulator in its own process, because it replaces the clock and the network. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';

export function simulate(...options: (string | number)[]): Promise<string> {
  const words = [
    '--max-semi-space-size=64',
    join(import.meta.dirname, 'main.ts'),
    ...options.map(String),
  ];
  return new Promise((resolve) => {
    execFile(process.execPath, words, { timeout: 900_000 }, (_error, output, errors) =>
      resolve(output + errors),
    );
  });
}
