/** Runs a `holdfast` command that serves the console. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

export interface ConsoleProcess {
  readonly url: string;
  stop(): Promise<void>;
}

/** Resolves when the command has printed its URL. */
export async function serveConsole(...words: readonly string[]): Promise<ConsoleProcess> {
  const child = spawn(process.execPath, [join(import.meta.dirname, '../../cli/main.ts'), ...words]);
  const exited = once(child, 'exit');
  let output = '';
  const url = await new Promise<string>((resolve, reject) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        output += String(chunk);
        const found = /Console: (\S+)\s/.exec(output);
        if (found !== null) resolve(found[1]);
      });
    }
    child.on('close', () => reject(new Error(`the console did not start:\n${output}`)));
  });
  const stop = async (): Promise<void> => {
    child.kill('SIGINT');
    await exited;
  };
  return { url, stop };
}
