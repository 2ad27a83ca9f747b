/** Starts the load generator and the other benchmark clients as processes on the client CPU. */
import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { clientPrefix } from '#bench/measure/cpus.ts';
import type { Endpoint } from '#bench/servers/dial.ts';
import type { ReplicatedServer } from '#bench/servers/server.ts';
import type { Load, LoadResult } from './generator.ts';
import type { Observed } from './measurement.ts';
import type { Freshness } from './reader-process.ts';
import type { Command } from './template.ts';

const GENERATOR = join(import.meta.dirname, 'generator-process.ts');
const PROBE = join(import.meta.dirname, 'probe-process.ts');
const SUBSCRIBERS = join(import.meta.dirname, 'subscribers-process.ts');
const WAITERS = join(import.meta.dirname, 'waiters-process.ts');
const STORM = join(import.meta.dirname, 'connection-storm-process.ts');
const LOGIN_STORM = join(import.meta.dirname, 'login-storm-process.ts');
const READER = join(import.meta.dirname, 'reader-process.ts');
/** The timeout for long client processes, such as a large fill or a soak. */
const LONGEST_MS = 24 * 3_600_000;

/** Rejects with the server's message if it returns an error. */
export async function runLoad(load: Load): Promise<LoadResult> {
  return (await clientProcess(GENERATOR, JSON.stringify(load))) as LoadResult;
}

/** Starts a load that has no gaps and no result. Returns a function that ends it. */
export function startLoad(load: Omit<Load, 'count' | 'seconds'>): () => void {
  const json = JSON.stringify({ ...load, seconds: LONGEST_MS / 1000 });
  const [program, ...args] = [...clientPrefix(), process.execPath, GENERATOR, json];
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'] });
  return () => void child.kill();
}

export interface Probe {
  readonly longestMs: number;
  readonly p999Ms: number;
}

/** Sends PING every millisecond and returns the latencies. */
export async function runProbe(port: number, seconds: number): Promise<Probe> {
  return (await clientProcess(PROBE, String(port), String(seconds))) as Probe;
}

/** Measures the replication lag between a primary and its replica. */
export async function runReader(
  { port, replicaPort }: ReplicatedServer,
  seconds: number,
): Promise<Freshness> {
  return (await clientProcess(READER, `${port}`, `${replicaPort}`, `${seconds}`)) as Freshness;
}

/** Connects a publisher and its subscribers. Resolves with a function that starts the load. */
export function connectSubscribers(
  port: number,
  seconds: number,
  subscribers: number,
): Promise<() => Promise<Observed>> {
  return connectedProcess(SUBSCRIBERS, port, seconds, subscribers);
}

export interface Waiting {
  readonly waiters: number;
  /** The number of lists, assigned to the waiters in round-robin order. */
  readonly lists: number;
  /** The number of pushes in flight. */
  readonly pushes: number;
}

/** Connects clients that block on lists, and one that pushes. Resolves with a function that starts the load. */
export function connectWaiters(
  { port, caFile }: Endpoint,
  seconds: number,
  { waiters, lists, pushes }: Waiting,
): Promise<() => Promise<Observed>> {
  const tls = typeof caFile === 'string' ? [caFile] : [];
  return connectedProcess(WAITERS, port, seconds, waiters, lists, pushes, ...tls);
}

/**
 * Connects many clients at once, which then keep sending commands. Resolves with a function that starts the
 * measurement.
 */
export function connectStorm(
  port: number,
  seconds: number,
  clients: number,
): Promise<() => Promise<Observed>> {
  return connectedProcess(STORM, port, seconds, clients);
}

/** Loads the `LoginStorm` in `file`. Resolves with a function that starts it. */
export function prepareLoginStorm(
  port: number,
  seconds: number,
  file: string,
): Promise<() => Promise<Observed>> {
  return connectedProcess(LOGIN_STORM, port, seconds, file);
}

/** Starts a process that follows client-process.ts, so that connecting is not measured. */
async function connectedProcess(
  script: string,
  ...words: readonly (number | string)[]
): Promise<() => Promise<Observed>> {
  const [program, ...args] = [...clientPrefix(), process.execPath, script, ...words.map(String)];
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const next = async (): Promise<string> => {
    const { value, done } = await lines.next();
    if (done === true) throw new Error('the client process exited');
    return value;
  };
  await next();
  return async () => {
    child.stdin.end('go');
    return JSON.parse(await next()) as Observed;
  };
}

async function clientProcess(...words: string[]): Promise<unknown> {
  const [program, ...args] = [...clientPrefix(), process.execPath, ...words];
  try {
    const { stdout } = await promisify(execFile)(program, args, { timeout: LONGEST_MS });
    return JSON.parse(stdout);
  } catch (error) {
    const stderr = (error as { stderr?: string }).stderr?.trim();
    throw new Error(stderr || String(error), { cause: error });
  }
}

/** Sends `count` commands as fast as the server accepts them. */
export async function fill(
  { port, caFile }: Endpoint,
  commands: readonly Command[],
  count: number,
  keys = 1,
): Promise<LoadResult> {
  return await runLoad({ port, caFile, commands, count, keys, connections: 20, pipeline: 64 });
}
