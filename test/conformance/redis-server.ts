/**
 * Starts real Redis and Valkey servers as references for the conformance tests, and provides a minimal client for them.
 * Each server uses a temporary directory and free loopback ports.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { once } from 'node:events';
import { freePort } from '#base/testing/free-port.ts';
import { oracleProgram, type ServerName } from './oracles.ts';
import { ReplyParser } from './reply-parser.ts';

export interface RedisServer {
  readonly port: number;
  stop(): Promise<void>;
}

type Options = Readonly<Record<string, string | number>>;

const START_ATTEMPTS = 5;
/** A server, or a Sentinel, logs this once it has bound all its ports. */
const LISTENING = /Ready to accept connections|Sentinel ID is/;

/** Starts a server in cluster mode and waits until it serves all slots. Throws if that takes more than 30 s. */
export async function startRedis(
  name: ServerName = 'redis-server',
  options: Options = {},
): Promise<RedisServer> {
  const cluster = (busPort: number): Options => ({
    'cluster-port': busPort,
    'cluster-enabled': 'yes',
    'enable-debug-command': 'yes',
    appendonly: 'no',
    ...options,
  });
  return await startServer(name, cluster, async (connection) => {
    await connection.call('CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    return async () => (await connection.call('CLUSTER', 'INFO')).includes('cluster_state:ok');
  });
}

/** Starts a non-cluster server with the extra `options`, and waits until it has loaded its data. */
export async function startStandalone(
  name: ServerName,
  options: Options = {},
): Promise<RedisServer> {
  return await startServer(
    name,
    () => options,
    async (connection) => async () => (await connection.call('PING')) === '+PONG\r\n',
  );
}

/** Starts a non-cluster server with an append-only file. It replicates `primary`, unless that is null. */
export async function startReplicated(
  name: ServerName,
  primary: RedisServer | null,
): Promise<RedisServer> {
  const replicaOf = primary === null ? {} : { replicaof: `127.0.0.1 ${primary.port}` };
  const options = (): Options => ({
    appendonly: 'yes',
    'repl-diskless-sync-delay': 0,
    ...replicaOf,
  });
  return await startServer(name, options, async (connection) => async () => {
    const role = await connection.call('ROLE');
    return primary === null ? role.includes('master') : role.includes('connected\r\n');
  });
}

/** Starts a server with TLS on `tlsPort`, using the certificates in `directory` and the extra `options`. */
export async function startWithTls(
  directory: string,
  options: Readonly<Record<string, string>>,
): Promise<RedisServer & { readonly tlsPort: number }> {
  const files = {
    'tls-cert-file': join(directory, 'tls.crt'),
    'tls-key-file': join(directory, 'tls.key'),
    'tls-ca-cert-file': join(directory, 'ca.crt'),
  };
  const all = (tlsPort: number): Options => ({ 'tls-port': tlsPort, ...files, ...options });
  const server = await startServer('redis-server', all, () =>
    Promise.resolve(() => Promise.resolve(true)),
  );
  return { ...server, tlsPort: server.secondPort };
}

/** Starts a Sentinel that monitors only `primary`, under the name `shop`. */
export async function startSentinel(name: ServerName, primary: RedisServer): Promise<RedisServer> {
  const directory = await mkdtemp(join(tmpdir(), 'holdfast-sentinel-'));
  const file = join(directory, 'sentinel.conf');
  await writeFile(file, `sentinel monitor shop 127.0.0.1 ${primary.port} 1\n`);
  const isReady = async (connection: RedisConnection): Promise<boolean> =>
    (await connection.call('SENTINEL', 'masters')).includes('\r\nmaster\r\n');
  const prepare = (connection: RedisConnection) => Promise.resolve(() => isReady(connection));
  const server = await startServer(name, () => ({}), prepare, [file, '--sentinel']);
  const stop = async (): Promise<void> => {
    await server.stop();
    await rm(directory, { recursive: true, force: true });
  };
  return { port: server.port, stop };
}

/** Resolves when the server listens. Rejects with the server's output if it exits first. */
function untilListening(child: ChildProcessWithoutNullStreams): Promise<void> {
  return new Promise((resolve, reject) => {
    let output = '';
    const collect = (chunk: Buffer): void => {
      if (LISTENING.test(output)) return;
      output += chunk.toString();
      if (LISTENING.test(output)) resolve();
    };
    child.stdout.on('data', collect);
    child.stderr.on('data', collect);
    child.once('close', () =>
      reject(new Error(`${child.spawnfile} exited at startup:\n${output}`)),
    );
  });
}

/** Starts the process. A free port can be taken before the server binds it, so this retries with other ports. */
export async function launch(
  name: ServerName,
  extra: (secondPort: number, thirdPort: number) => Options,
  first: readonly string[],
): Promise<RedisServer & { readonly secondPort: number; readonly thirdPort: number }> {
  const program = oracleProgram(name);
  for (let attempt = 1; ; attempt++) {
    const directory = await mkdtemp(join(tmpdir(), 'holdfast-redis-'));
    const [port, secondPort, thirdPort] = await Promise.all([freePort(), freePort(), freePort()]);
    const options = {
      port,
      bind: '127.0.0.1',
      dir: directory,
      save: '',
      'enable-debug-command': 'yes',
      ...extra(secondPort, thirdPort),
    };
    const list = Object.entries(options).flatMap(([key, value]) => [`--${key}`, String(value)]);
    // SORT ALPHA compares by the locale.
    const child = spawn(program, [...first, ...list], { env: { ...process.env, LC_ALL: 'C' } });
    const exited = once(child, 'exit');
    const stop = async (): Promise<void> => {
      child.kill('SIGKILL');
      await exited;
      await rm(directory, { recursive: true, force: true });
    };
    try {
      await untilListening(child);
      return { port: options.port, secondPort, thirdPort, stop };
    } catch (error) {
      await stop();
      const isPortTaken = String(error).includes('Address already in use');
      if (!isPortTaken || attempt === START_ATTEMPTS) throw error;
    }
  }
}

/**
 * @param extra returns further options, given a second free port
 * @param prepare configures the server and returns its readiness check
 * @param first arguments that precede all options
 */
async function startServer(
  name: ServerName,
  extra: (secondPort: number) => Options,
  prepare: (connection: RedisConnection) => Promise<() => Promise<boolean>>,
  first: readonly string[] = [],
): Promise<RedisServer & { readonly secondPort: number }> {
  const server = await launch(name, extra, first);
  try {
    const connection = await RedisConnection.open(server.port);
    const isReady = await prepare(connection);
    const deadline = performance.now() + 30_000;
    while (!(await isReady())) {
      if (performance.now() > deadline) throw new Error(`${name} is not ready`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    connection.close();
  } catch (error) {
    await server.stop();
    throw error;
  }
  return server;
}

/** A connection to a server. Replies are returned as raw Latin-1 strings, one character per byte. */
export class RedisConnection {
  readonly #socket: Socket;
  readonly #parser = new ReplyParser();
  /** Resolves when the connection is closed. */
  readonly ended: Promise<void>;
  /** Receives data that is not the reply to a request, such as Pub/Sub messages. */
  onPush: (reply: string) => void = () => {};
  #waiting: { resolve: (reply: string) => void; reject: (error: Error) => void }[] = [];

  private constructor(socket: Socket) {
    this.#socket = socket;
    this.ended = new Promise((resolve) => socket.once('close', () => resolve()));
    socket.setEncoding('latin1');
    socket.on('data', (text: unknown) => {
      this.#parser.feed(String(text));
      for (let reply = this.#parser.next(); reply !== null; reply = this.#parser.next()) {
        const asked = this.#waiting.shift();
        if (asked === undefined) this.onPush(reply);
        else asked.resolve(reply);
      }
    });
    socket.on('close', () => {
      for (const { reject } of this.#waiting) reject(new Error('connection closed'));
      this.#waiting = [];
    });
  }

  /** Connects, retrying for 30 s because the server may still be starting. */
  static async open(port: number): Promise<RedisConnection> {
    const deadline = performance.now() + 30_000;
    for (;;) {
      const socket = connect(port, '127.0.0.1');
      try {
        await once(socket, 'connect');
        socket.on('error', () => {});
        return new RedisConnection(socket);
      } catch (error) {
        if (performance.now() > deadline) throw error;
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  }

  /** Sends one command. Its arguments are Latin-1 strings, one character per byte. */
  call(...words: string[]): Promise<string> {
    return this.#send(request(words));
  }

  /** Sends all commands at once. */
  pipeline(commands: readonly (readonly string[])[]): Promise<string[]> {
    const replies = commands.map(
      () =>
        new Promise<string>((resolve, reject) => {
          this.#waiting.push({ resolve, reject });
        }),
    );
    this.#socket.write(commands.map(request).join(''), 'latin1');
    return Promise.all(replies);
  }

  /** Sends the Latin-1 string `bytes` unchanged and waits for one reply. */
  raw(bytes: string): Promise<string> {
    return this.#send(bytes);
  }

  close(): void {
    this.#socket.destroy();
  }

  #send(bytes: string): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.#socket.write(bytes, 'latin1');
    });
  }
}

/** Encodes `words` as a RESP request in a Latin-1 string. */
export function request(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}
