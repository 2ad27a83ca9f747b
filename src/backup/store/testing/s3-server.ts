/** Runs a real S3 server for tests: versitygw on a free loopback port, storing its objects in a folder. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { connect } from 'node:net';
import { delimiter, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort } from '#base/testing/free-port.ts';

const TOOLS = join(import.meta.dirname, '../../../../node_modules/.bin');

/**
 * Path of the program; undefined if it is not installed. `sh bin/setup --test` unpacks the copy that comes with the
 * lab.
 */
export const VERSITY = [...(process.env['PATH'] ?? '').split(delimiter), TOOLS]
  .map((folder) => join(folder, 'versitygw'))
  .find((program) => spawnSync(program, ['--version']).status === 0);

/** The only credentials that the server accepts. */
export const KEYS = { id: 'tester', secret: 'of-the-tester' };

export interface S3Options {
  /** Each folder in it is a bucket. */
  readonly folder: string;
  readonly buckets: readonly string[];
  /** A folder with `tls.crt` and `tls.key`; none for HTTP. */
  readonly tlsFolder?: string;
  readonly port?: number;
}

export class S3Server {
  readonly port: number;
  readonly endpoint: string;
  readonly #process: ChildProcess;

  private constructor(port: number, endpoint: string, started: ChildProcess) {
    this.port = port;
    this.endpoint = endpoint;
    this.#process = started;
  }

  static async start({ folder, buckets, tlsFolder, port }: S3Options): Promise<S3Server> {
    if (VERSITY === undefined) throw new Error('there is no versitygw on PATH');
    mkdirSync(folder, { recursive: true });
    for (const bucket of buckets) mkdirSync(join(folder, bucket), { recursive: true });
    const chosen = port ?? (await freePort());
    const tls =
      tlsFolder === undefined
        ? []
        : ['--cert', join(tlsFolder, 'tls.crt'), '--key', join(tlsFolder, 'tls.key')];
    const keys = ['--access', KEYS.id, '--secret', KEYS.secret];
    const listen = ['--port', `127.0.0.1:${chosen}`, '--quiet'];
    const started = spawn(VERSITY, [...keys, ...listen, ...tls, 'posix', folder], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    await untilListening(chosen, started);
    const scheme = tlsFolder === undefined ? 'http' : 'https';
    return new S3Server(chosen, `${scheme}://127.0.0.1:${chosen}`, started);
  }

  /** Kills the server with SIGKILL, as if its machine had failed. */
  async kill(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    this.#process.kill('SIGKILL');
    await once(this.#process, 'exit');
  }
}

export async function untilListening(port: number, started: ChildProcess): Promise<void> {
  for (let tries = 0; tries < 2400; tries += 1) {
    if (started.exitCode !== null)
      throw new Error(`${started.spawnfile} ended with ${started.exitCode}`);
    const socket = connect(port, '127.0.0.1');
    const answered = await new Promise<boolean>((resolve) => {
      socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
    });
    socket.destroy();
    if (answered) return;
    await delay(50);
  }
  started.kill('SIGKILL');
  throw new Error(`${started.spawnfile} does not listen`);
}
