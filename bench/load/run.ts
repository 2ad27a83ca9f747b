/** Runs our load generator and our probe as processes on the clients' processor. */
import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { clientPrefix } from '#bench/measure/processors.ts';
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
const CROWD = join(import.meta.dirname, 'connection-storm-process.ts');
const READER = join(import.meta.dirname, 'reader-process.ts');
/** Of what is not bounded in time by itself: a fill of many keys, a soak. */
const LONGEST_MS = 24 * 3_600_000;

/** Rejects with the server's own words when it answers an error. */
export async function runLoad(load: Load): Promise<LoadResult> {
  return (await clientProcess(GENERATOR, JSON.stringify(load))) as LoadResult;
}

export interface Probe {
  readonly longestMs: number;
  readonly p999Ms: number;
}

/** PING every millisecond, beside whatever else goes on. */
export async function runProbe(port: number, seconds: number): Promise<Probe> {
  return (await clientProcess(PROBE, String(port), String(seconds))) as Probe;
}

/** Writes at a primary, and looks for it at its replica. */
export async function runReader(
  { port, replicaPort }: ReplicatedServer,
  seconds: number,
): Promise<Freshness> {
  return (await clientProcess(READER, `${port}`, `${replicaPort}`, `${seconds}`)) as Freshness;
}

/** Connects a publisher, and subscribers of its channel. What this resolves with begins the load. */
export function connectSubscribers(
  port: number,
  seconds: number,
  subscribers: number,
): Promise<() => Promise<Observed>> {
  return connectedProcess(SUBSCRIBERS, port, seconds, subscribers);
}

export interface Waiting {
  readonly waiters: number;
  /** They are dealt out to the waiters in turn. */
  readonly lists: number;
  /** That are under way at a time. */
  readonly pushes: number;
}

/** Connects clients that wait at lists, and one that pushes. What this resolves with begins the load. */
export function connectWaiters(
  port: number,
  seconds: number,
  { waiters, lists, pushes }: Waiting,
): Promise<() => Promise<Observed>> {
  return connectedProcess(WAITERS, port, seconds, waiters, lists, pushes);
}

/** Has clients come at once, who work from then on. What this resolves with begins to measure. */
export function connectCrowd(
  port: number,
  seconds: number,
  clients: number,
): Promise<() => Promise<Observed>> {
  return connectedProcess(CROWD, port, seconds, clients);
}

/** Starts a process as in client-process.ts: connecting is no part of the load. */
async function connectedProcess(
  script: string,
  ...numbers: readonly number[]
): Promise<() => Promise<Observed>> {
  const [program, ...args] = [
    ...clientPrefix(),
    process.execPath,
    script,
    ...numbers.map((number) => `${number}`),
  ];
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const next = async (): Promise<string> => {
    const { value, done } = await lines.next();
    if (done === true) throw new Error('the clients ended');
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
    const said = (error as { stderr?: string }).stderr?.trim();
    throw new Error(said || String(error), { cause: error });
  }
}

/** `count` commands as fast as the server takes them. */
export async function fill(
  { port, caFile }: Endpoint,
  commands: readonly Command[],
  count: number,
  keys = 1,
): Promise<LoadResult> {
  return await runLoad({ port, caFile, commands, count, keys, connections: 20, pipeline: 64 });
}
