/** Starts the comparison servers, redis-server and valkey-server, as installed on this machine. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { connect } from 'node:net';
import { freePort } from '#base/testing/free-port.ts';
import { request } from './request.ts';
import type { ReplicatedServer, Server, ServerKind } from './server.ts';

export type Program = 'redis-server' | 'valkey-server';

const NAMES: Readonly<Record<Program, string>> = {
  'redis-server': 'Redis',
  'valkey-server': 'Valkey',
};

const MEMORY_ONLY = ['--save', '', '--appendonly', 'no'];
/** The closest that a single server gets to Holdfast's durability: each write is on its disk before the reply. */
const DURABLE = ['--save', '', '--appendonly', 'yes', '--appendfsync', 'always'];

/** Without snapshots and log. */
export function inMemory(program: Program): ServerKind {
  const title = `${NAMES[program]}, no persistence`;
  return { title, start: (directory) => startPeer(program, title, directory, MEMORY_ONLY) };
}

export function appendAlways(program: Program): ServerKind {
  const title = `${NAMES[program]}, appendfsync always`;
  return { title, start: (directory) => startPeer(program, title, directory, DURABLE) };
}

export interface CertificateFiles {
  readonly key: string;
  readonly certificate: string;
  readonly ca: string;
}

/** Without persistence, and with TLS using the given certificate. */
export function withTls(program: Program, files: CertificateFiles): ServerKind {
  return secured(program, `${NAMES[program]}, TLS`, MEMORY_ONLY, files);
}

export function durableWithTls(program: Program, files: CertificateFiles): ServerKind {
  return secured(program, `${NAMES[program]}, TLS, appendfsync always`, DURABLE, files);
}

function secured(
  program: Program,
  title: string,
  persistence: readonly string[],
  files: CertificateFiles,
): ServerKind {
  const config = [...persistence, ...tlsConfig(files)];
  return {
    title,
    start: (directory) => startPeer(program, title, directory, config, files.ca),
  };
}

function tlsConfig(files: CertificateFiles): string[] {
  return [
    '--tls-cert-file',
    files.certificate,
    '--tls-key-file',
    files.key,
    '--tls-ca-cert-file',
    files.ca,
    '--tls-auth-clients',
    'no',
    '--tls-replication',
    'yes',
  ];
}

/**
 * Valkey's strongest durability: a primary and a replica that both sync their append-only file. A client that sends
 * `WAITAOF 1 1 0` waits for both. With a certificate, clients and replication use TLS.
 */
export function waitAof(files?: CertificateFiles): ServerKind {
  const title = 'Valkey, primary + replica, WAITAOF 1 1';
  const config = files === undefined ? DURABLE : [...DURABLE, ...tlsConfig(files)];
  return {
    title,
    start: async (directory) => ({
      ...(await startPair('valkey-server', title, directory, config, files?.ca)),
      trailer: 'WAITAOF 1 1 0',
    }),
  };
}

/** A primary and a replica, without snapshots and log. */
export function withReplica(program: Program): ServerKind<ReplicatedServer> {
  const title = `${NAMES[program]}, primary + replica`;
  return { title, start: (directory) => startPair(program, title, directory, MEMORY_ONLY) };
}

/** Returns a version such as `7.0.15`, or null if the program is not installed. */
export function versionOf(program: Program): string | null {
  try {
    const text = execFileSync(program, ['--version'], { encoding: 'utf8' });
    return /v=(\S+)/.exec(text)?.[1] ?? 'of unknown version';
  } catch {
    return null;
  }
}

/** Starts a server that takes the options of redis-server for its port, address and folder. */
export async function startPeer(
  program: string,
  title: string,
  directory: string,
  config: readonly string[],
  caFile: string | null = null,
): Promise<Server> {
  mkdirSync(directory, { recursive: true });
  const port = await freePort();
  const listen = caFile === null ? ['--port', `${port}`] : ['--port', '0', '--tls-port', `${port}`];
  const args = [...listen, '--bind', '127.0.0.1', '--dir', directory, ...config];
  const child = spawn(program, args, { stdio: 'ignore' });
  // Unlike Holdfast's members, these servers do not exit with their parent.
  const kill = (): boolean => child.kill('SIGKILL');
  process.once('exit', kill);
  child.once('exit', () => process.off('exit', kill));
  await untilListening(port, child, program);
  return {
    title,
    port,
    caFile,
    pids: () => [child.pid ?? 0],
    stop: () =>
      new Promise((resolve) => {
        if (child.exitCode !== null || child.signalCode !== null) resolve();
        child.once('exit', () => resolve());
        kill();
      }),
  };
}

async function startPair(
  program: Program,
  title: string,
  directory: string,
  config: readonly string[],
  caFile: string | null = null,
): Promise<ReplicatedServer> {
  const primary = await startPeer(program, title, `${directory}/primary`, config, caFile);
  const following = [...config, '--replicaof', `127.0.0.1 ${primary.port}`];
  const replica = await startPeer(program, title, `${directory}/replica`, following, caFile);
  const deadlineMs = performance.now() + 30_000;
  while (!(await request(replica, ['INFO', 'replication'])).includes('link_status:up')) {
    if (performance.now() > deadlineMs) throw new Error(`the replica of ${title} does not connect`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  return {
    ...primary,
    replicaPort: replica.port,
    pids: () => [...primary.pids(), ...replica.pids()],
    stop: async () => {
      await replica.stop();
      await primary.stop();
    },
  };
}

async function untilListening(port: number, child: ChildProcess, program: string): Promise<void> {
  for (;;) {
    if (child.exitCode !== null) throw new Error(`${program} exited with ${child.exitCode}`);
    const listening = await new Promise<boolean>((resolve) => {
      const socket = connect(port, '127.0.0.1');
      socket.once('connect', () => {
        socket.destroy();
        resolve(true);
      });
      socket.once('error', () => resolve(false));
    });
    if (listening) return;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
