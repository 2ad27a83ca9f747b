/** Runs system tools. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Resolves with the standard output. The error of a failed program includes its standard error. */
export async function run(program: string, ...args: string[]): Promise<string> {
  const options = { env: { ...process.env, LC_ALL: 'C' }, maxBuffer: 1 << 28 };
  return (await promisify(execFile)(program, args, options)).stdout;
}
