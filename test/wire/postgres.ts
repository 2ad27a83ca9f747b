/** Installs PostgreSQL if it is missing, and runs a server for one test. The server listens only on a Unix socket. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFailed, onTestFinished, vi } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');
const INSTALLED = join(ROOT, 'node_modules/.servers/postgresql');
const NOBODY = 65_534;
/** PostgreSQL refuses to run as root. */
const IS_ROOT = process.getuid?.() === 0;

const run = promisify(execFile);

export class Postgres {
  readonly #folder = mkdtempSync(join(tmpdir(), 'holdfast-pg-'));
  readonly #programs = IS_ROOT ? join(this.#folder, 'programs') : INSTALLED;
  readonly #options = { cwd: this.#folder, ...(IS_ROOT && { uid: NOBODY, gid: NOBODY }) };
  readonly url = `postgresql://postgres@/postgres?host=${this.#folder}&port=5432`;
  #server: ChildProcess | null = null;
  #log = '';

  /** Returns a running server with an empty database. It is deleted when the test ends. */
  static async create(): Promise<Postgres> {
    await run('sh', [join(ROOT, 'bin/setup-tools'), '--postgres']);
    const postgres = new Postgres();
    onTestFailed(() => console.log(`postgres:\n${postgres.#log}`));
    onTestFinished(async () => {
      await postgres.crash();
      rmSync(postgres.#folder, { recursive: true });
    }, 60_000);
    await postgres.#initialize();
    await postgres.start();
    return postgres;
  }

  async start(): Promise<void> {
    const args = ['-D', 'data', '-k', this.#folder, '-p', '5432', '-c', 'listen_addresses='];
    this.#server = spawn(join(this.#programs, 'bin/postgres'), args, this.#options);
    this.#server.stderr?.on('data', (text) => (this.#log += text));
    await vi.waitFor(() => this.query('SELECT 1'), { timeout: 30_000 });
  }

  /** Stops the server without a checkpoint. */
  async crash(): Promise<void> {
    if (this.#server?.kill('SIGQUIT') === true) await once(this.#server, 'exit');
  }

  /** Returns the rows of the result, one on each line. */
  async query(sql: string): Promise<string> {
    const args = ['--no-psqlrc', '--no-align', '--tuples-only', '--command', sql, this.url];
    const { stdout } = await run(join(INSTALLED, 'bin/psql'), args, { maxBuffer: 2 ** 26 });
    return stdout.trim();
  }

  async #initialize(): Promise<void> {
    if (IS_ROOT) {
      // Another user may be unable to read root's checkout.
      await cp(INSTALLED, this.#programs, { recursive: true, verbatimSymlinks: true });
      chownSync(this.#folder, NOBODY, NOBODY);
    }
    const args = '-D data -U postgres -A trust -E UTF8 --no-locale --no-sync'.split(' ');
    await run(join(this.#programs, 'bin/initdb'), args, this.#options);
  }
}
