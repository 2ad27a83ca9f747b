/**
 * The system for comparison: three hosts, each with a Valkey server and a Sentinel. The servers sync every write, and a
 * primary refuses writes when it has no current replica. Clients follow Sentinel's client protocol, and send no WAIT.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Command, Connection, type Value } from '#clients/redis/connection.ts';
import { openSocket } from '#clients/redis/socket.ts';
import { inTime } from '../load/client.ts';
import { admit } from '../machine/firewall.ts';
import type { Timeline } from '../report/timeline.ts';
import {
  CONNECT_TIMEOUT_MS,
  eventually,
  FIRST_GID,
  type Host,
  type ProcessInfo,
  type Route,
  type System,
} from './system.ts';

const FROM_SETUP = join(
  import.meta.dirname,
  '../../../node_modules/.servers/valkey-9.1/bin/valkey-server',
);
const PROGRAM = existsSync(FROM_SETUP) ? FROM_SETUP : 'valkey-server';
const NUMBERS = [0, 1, 2];
const SERVER_PORT = 7000;
const SENTINEL_PORT = 8000;
const SERVER = [
  'appendonly yes',
  'appendfsync always',
  'min-replicas-to-write 1',
  'min-replicas-max-lag 1',
  'repl-diskless-sync-delay 0',
];
const SENTINEL = [
  `sentinel monitor main 127.0.0.1 ${SERVER_PORT} 2`,
  'sentinel down-after-milliseconds main 2000',
  'sentinel failover-timeout main 5000',
];

export class Sentinel implements System {
  readonly title: string;
  readonly administration = null;
  readonly route: Route;
  readonly #folder: string;
  readonly #timeline: Timeline;
  /** The server and the Sentinel of each host. */
  readonly #children: ChildProcess[][] = NUMBERS.map(() => []);
  #questions = 0;

  constructor(folder: string, timeline: Timeline) {
    this.#folder = folder;
    this.#timeline = timeline;
    const version = /v=(\S+)/.exec(execFileSync(PROGRAM, ['--version'], { encoding: 'utf8' }))?.[1];
    this.title = `Valkey ${version} with two replicas and three Sentinels (${SERVER.slice(1, 4).join(', ')})`;
    this.route = {
      guess: async () => `127.0.0.1:${await this.#primaryPort()}`,
      connect: connectToPrimary,
    };
    process.on('exit', () => {
      for (const child of this.#children.flat()) child.kill('SIGKILL');
    });
  }

  async start(): Promise<void> {
    for (const number of NUMBERS) {
      const folder = join(this.#folder, nameOf(number));
      mkdirSync(folder, { recursive: true });
      const replication = number === 0 ? [] : [`replicaof 127.0.0.1 ${SERVER_PORT}`];
      const write = (name: string, port: number, lines: readonly string[]): void => {
        const common = [`port ${port + number}`, 'bind 127.0.0.1', `logfile ${name}.log`];
        writeFileSync(join(folder, `${name}.conf`), `${[...common, ...lines].join('\n')}\n`);
      };
      write('server', SERVER_PORT, [...SERVER, ...replication]);
      write('sentinel', SENTINEL_PORT, SENTINEL);
      await admit(FIRST_GID + number);
      this.#spawn(number);
    }
    await this.recover();
  }

  hosts(): Host[] {
    return NUMBERS.map((number) => ({
      name: nameOf(number),
      shard: 'main',
      gid: FIRST_GID + number,
      ports: [SERVER_PORT + number, SENTINEL_PORT + number],
      isSurvivor: false,
      halt: () => this.#halt(number).then(() => () => this.#spawn(number)),
      signal: (signal) => {
        for (const child of this.#children[number]) child.kill(signal);
      },
      withDisk: () => Promise.resolve(),
    }));
  }

  processes(): ProcessInfo[] {
    return this.#children.flatMap(([server], number) =>
      server?.pid === undefined
        ? []
        : { name: nameOf(number), pid: server.pid, limitBytes: Infinity },
    );
  }

  primaryOf(): Promise<string | null> {
    return this.#primaryPort().then(
      (port) => nameOf(port - SERVER_PORT),
      () => null,
    );
  }

  recover(): Promise<void> {
    return eventually('one primary with two replicas, which every Sentinel knows', async () => {
      const views = await Promise.all(
        NUMBERS.map((at) => ask<string[]>(SENTINEL_PORT + at, ['SENTINEL', 'MASTER', 'main'])),
      );
      const fields = ['port', 'flags', 'num-slaves', 'num-other-sentinels'];
      const seen = new Set(
        views.map((view) => fields.map((name) => view[view.indexOf(name) + 1]).join(' ')),
      );
      const [port, ...state] = [...seen][0].split(' ');
      if (seen.size > 1 || state.join(' ') !== 'master 2 2') return [...seen].join('; ');
      const info = await ask<string>(Number(port), ['INFO', 'replication']);
      return info.match(/state=online/g)?.length === 2 ? '' : info;
    });
  }

  async compareCopies(): Promise<void> {
    const digestOf = async (port: number): Promise<string> => {
      const keys = (await ask<string[]>(port, ['KEYS', '*'])).toSorted();
      return JSON.stringify([keys, await ask<Value[]>(port, ['MGET', 'none', ...keys])]);
    };
    await eventually('the replicas to hold the same data', async () => {
      const digests = await Promise.all(NUMBERS.map((number) => digestOf(SERVER_PORT + number)));
      return new Set(digests).size === 1 ? '' : 'they differ';
    });
    this.#timeline.pass('The replicas hold the same data as the primary.');
  }

  async stop(keepsData: boolean): Promise<void> {
    await Promise.all(NUMBERS.map((number) => this.#halt(number)));
    if (!keepsData) rmSync(this.#folder, { recursive: true });
  }

  #spawn(number: number): void {
    const options = {
      cwd: join(this.#folder, nameOf(number)),
      gid: FIRST_GID + number,
      stdio: 'ignore',
    } as const;
    this.#children[number] = [['server.conf'], ['sentinel.conf', '--sentinel']].map((args) =>
      spawn(PROGRAM, args, options),
    );
  }

  async #halt(number: number): Promise<void> {
    const killed = this.#children[number].splice(0).filter((child) => child.kill('SIGKILL'));
    await Promise.all(killed.map((child) => once(child, 'exit')));
  }

  async #primaryPort(): Promise<number> {
    const port = SENTINEL_PORT + (this.#questions++ % NUMBERS.length);
    return Number((await ask<string[]>(port, ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'main']))[1]);
  }
}

function nameOf(number: number): string {
  return `valkey-${number + 1}`;
}

async function open(address: string): Promise<Connection> {
  return new Connection(await openSocket(address, null, CONNECT_TIMEOUT_MS), address);
}

async function ask<T extends Value>(port: number, command: Command): Promise<T> {
  const connection = await open(`127.0.0.1:${port}`);
  return await inTime(connection, connection.call<T>(command)).finally(() => connection.close());
}

/** A Sentinel client must check the role, because a Sentinel can be out of date. */
async function connectToPrimary(address: string): Promise<Connection> {
  const connection = await open(address);
  const [role] = await inTime(connection, connection.call<Value[]>(['ROLE'])).catch(() => []);
  if (role === 'master') return connection;
  connection.close();
  throw new Error(`${address} is not a primary`);
}
