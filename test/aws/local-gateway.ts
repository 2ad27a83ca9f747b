/** Starts `holdfast local --aws`, and runs AWS tools in an environment that lets them contact only that gateway. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { MemoryDB } from '@aws-sdk/client-memorydb';
import { assert, vi } from 'vitest';

export const ROOT = join(import.meta.dirname, '../..');
/** Below the ephemeral range. Local mode skips the ports that are in use. */
const BASE_PORT = 21_000 + (process.pid % 10) * 500;

export class LocalGateway {
  readonly folder = mkdtempSync(join(tmpdir(), 'holdfast-aws-'));
  readonly data = join(this.folder, 'data');
  output = '';
  /** The variables from the printed `export` lines. */
  variables: Record<string, string> = {};
  #child: ChildProcess | null = null;

  async start(): Promise<void> {
    this.output = '';
    const flags = ['--aws', '--aws-port=0', `--base-port=${BASE_PORT}`, `--data=${this.data}`];
    const child = spawn(process.execPath, [join(ROOT, 'src/cli/main.ts'), 'local', ...flags]);
    this.#child = child;
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => (this.output += String(chunk)));
    }
    await vi.waitFor(() => assert.include(this.output, 'Running until'), 60_000);
    const lines = this.output.matchAll(/^export (\w+)='?(.*?)'?$/gm);
    this.variables = Object.fromEntries(lines.map(([, name, value]) => [name, value]));
    assert.match(this.variables['AWS_ENDPOINT_URL'], /^http:\/\/127\.0\.0\.1:\d+$/);
  }

  get memorydb(): MemoryDB {
    const { AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } =
      this.variables;
    const credentials = { accessKeyId: AWS_ACCESS_KEY_ID, secretAccessKey: AWS_SECRET_ACCESS_KEY };
    return new MemoryDB({
      endpoint: AWS_ENDPOINT_URL,
      region: AWS_REGION,
      credentials,
      defaultsMode: 'standard',
    });
  }

  /** Runs a program in the temporary folder and returns its output. `aws` and `python` are those of the tests. */
  async run(
    program: string,
    words: readonly string[],
    variables: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const env = {
      PATH: [join(ROOT, 'node_modules/.python/bin'), process.env['PATH']].join(delimiter),
      HOME: this.folder,
      AWS_CONFIG_FILE: devNull,
      AWS_SHARED_CREDENTIALS_FILE: devNull,
      AWS_EC2_METADATA_DISABLED: 'true',
      ...this.variables,
      ...variables,
    };
    return (await promisify(execFile)(program, words, { env, cwd: this.folder })).stdout;
  }

  async stop(): Promise<void> {
    const child = this.#child;
    if (child?.kill('SIGINT')) await once(child, 'exit');
    rmSync(this.folder, { recursive: true, force: true });
  }
}
