/**
 * Measures the CPU and memory use of idle servers: without clients, and with 10,000 silent, subscribed or blocked
 * clients.
 */
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { formatNumber, mebibytes, table } from '#bench/measure/markdown.ts';
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { ownBytes, residentBytes, settledResidentBytes } from '#bench/measure/process-memory.ts';
import { withBaseline } from '#bench/servers/baseline.ts';
import { dial } from '#bench/servers/dial.ts';
import { holdfast } from '#bench/servers/holdfast.ts';
import { inMemory } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import { type Server, startAll, stopAll } from '#bench/servers/server.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';
import { clusterTables, OPERATOR_POLL_MS } from './idle-cluster.ts';

/** The request that client `number` sends. Each request produces at least one reply. */
const CLIENT_KINDS: Readonly<Record<string, (number: number) => string>> = {
  silent: () => 'PING\r\n',
  subscribed: () => 'SUBSCRIBE news\r\n',
  blocked: (number) => `PING\r\nBLPOP list:${number} 0\r\n`,
};
const ALONE = 'alone';
const CLUSTER = 'cluster';
const NAMES = [ALONE, ...Object.keys(CLIENT_KINDS)];
const CLIENTS = 10_000;
const AT_A_TIME = 100;
/** The time in which a new process finishes JIT compilation and collects its startup garbage. */
const SETTLE_MS = 30_000;
/** In the order of a server's processes. */
const ROLES = ['primary', 'replica', 'log member'];

export const idle: Group = {
  name: 'idle',
  usual: NAMES,
  all: [...NAMES, CLUSTER],
  comparesBuilds: true,
  run,
};

async function run(context: GroupContext): Promise<string> {
  const tables = context.cases.includes(ALONE) ? [await aloneTable(context)] : [];
  if (context.cases.includes(CLUSTER)) tables.push(await clusterTables(context));
  const count = scaled(CLIENTS, context.settings);
  const rows: string[][] = [];
  for (const name of context.cases.filter((one) => one in CLIENT_KINDS)) {
    rows.push(...(await clientRows(context, name, count)));
  }
  const title = `${count.toLocaleString('en')} clients`;
  const head = [title, 'seconds to connect', 'resident bytes per client', 'CPU, ms/s'];
  if (rows.length > 0) tables.push(table(head, rows));
  return tables.join('\n\n');
}

async function aloneTable(context: GroupContext): Promise<string> {
  const rows = (await measureAlone(context))
    .flat()
    .map((one) => [
      one.title,
      formatNumber(one.cpuMsPerSecond),
      mebibytes(one.residentBytes),
      mebibytes(one.privateBytes),
    ]);
  return table(['no clients', 'CPU, ms/s', 'resident', 'private'], rows);
}

export interface IdleProcess {
  readonly title: string;
  readonly cpuMsPerSecond: number;
  readonly residentBytes: number;
  readonly privateBytes: number;
}

/** Returns the processes of each server, starting with Holdfast. */
export async function measureAlone({
  directory,
  peers,
  settings,
  baseline,
}: GroupContext): Promise<IdleProcess[][]> {
  const ours = withBaseline(
    [{ title: 'Holdfast', voters: 3, durability: 'sync', watchMs: OPERATOR_POLL_MS }],
    baseline,
  );
  const servers = await startAll<Server>(
    [...ours.map(holdfast), ...peers.map(inMemory)],
    `${directory}/${ALONE}`,
  );
  try {
    await delay(scaled(SETTLE_MS, settings));
    const processesOf = (server: Server): Promise<IdleProcess>[] =>
      server.pids().map(async (pid, at) => ({
        title: `${server.title}, ${ROLES[at]}`,
        cpuMsPerSecond: await cpuOver(pid, settings.seconds * settings.rounds),
        residentBytes: residentBytes(pid),
        privateBytes: ownBytes(pid),
      }));
    return await Promise.all(servers.map((server) => Promise.all(processesOf(server))));
  } finally {
    await stopAll(servers);
  }
}

/** Starts new servers for each case, because a process keeps the memory of earlier connections. */
async function clientRows(
  { directory, peers, settings }: GroupContext,
  name: string,
  count: number,
): Promise<string[][]> {
  const maxConnections = count + AT_A_TIME;
  const nodeOptions = { maxConnections };
  const ours = holdfast({ title: 'Holdfast', voters: 1, durability: 'sync', nodeOptions });
  const servers = await startAll<Server>([ours, ...peers.map(inMemory)], `${directory}/${name}`);
  const rows: string[][] = [];
  try {
    for (const peer of servers.slice(1)) {
      await request(peer, ['CONFIG', 'SET', 'maxclients', String(maxConnections)]);
    }
    for (const server of servers) {
      progress(`idle: ${name}, ${server.title}`);
      const [pid] = server.pids();
      const before = await settledResidentBytes(pid);
      const startMs = performance.now();
      const sockets = await connect(server, count, CLIENT_KINDS[name]);
      const seconds = (performance.now() - startMs) / 1000;
      const each = ((await settledResidentBytes(pid)) - before) / count;
      const cpu = await cpuOver(pid, settings.seconds);
      // A normal close would leave the port in TIME_WAIT for a minute.
      for (const socket of sockets) socket.resetAndDestroy();
      rows.push([`${name}, ${server.title}`, ...[seconds, each, cpu].map(formatNumber)]);
    }
  } finally {
    await stopAll(servers);
  }
  return rows;
}

/** Returns the CPU time of a process in milliseconds per second. */
async function cpuOver(pid: number, seconds: number): Promise<number> {
  const before = cpuNanoseconds(pid);
  await delay(seconds * 1000);
  return (cpuNanoseconds(pid) - before) / (seconds * 1e6);
}

async function connect(
  server: Server,
  count: number,
  greeting: (number: number) => string,
): Promise<Socket[]> {
  const sockets: Socket[] = [];
  const buffer = new Uint8Array(1024);
  while (sockets.length < count) {
    const some = Array.from({ length: Math.min(AT_A_TIME, count - sockets.length) }, () => {
      const answered = Promise.withResolvers<void>();
      const socket = dial(server, { buffer, received: () => answered.resolve() });
      socket.on('error', answered.reject);
      socket.write(greeting(sockets.length));
      sockets.push(socket);
      return answered.promise;
    });
    await Promise.all(some);
  }
  return sockets;
}
