/**
 * Runs the same scenario on a real Holdfast member and on a real server, both in standalone mode, and compares what it
 * observed. Unlike side-by-side.ts, this includes the member's clocks and its handling of CLIENT PAUSE.
 */
import { afterAll, beforeAll, expect } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import { clusterForTests } from '../wire/cluster.ts';
import { hasServer, type ServerName } from './oracles.ts';
import { RedisConnection, type RedisServer, startStandalone } from './redis-server.ts';

const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: compared}
spec: {numReplicasPerShard: 0, aclName: open-access, tlsEnabled: false, clusterMode: false}
`;

/** One of the two servers, as a scenario sees it. */
export class Side {
  readonly admin: RedisConnection;
  readonly #port: number;
  readonly #opened: RedisConnection[] = [];

  constructor(port: number, admin: RedisConnection) {
    this.#port = port;
    this.admin = admin;
  }

  async connect(): Promise<RedisConnection> {
    const connection = await RedisConnection.open(this.#port);
    this.#opened.push(connection);
    return connection;
  }

  /** Returns a numeric field of INFO. */
  async info(field: string): Promise<number> {
    return Number(new RegExp(`\n${field}:(\\d+)`).exec(await this.admin.call('INFO'))?.[1]);
  }

  async untilBlocked(count: number): Promise<void> {
    const deadline = AbortSignal.timeout(10_000);
    while ((await this.info('blocked_clients')) !== count) {
      if (deadline.aborted) throw new Error(`blocked_clients did not reach ${count}`);
    }
  }

  /** Closes the connections of {@link connect}. */
  hangUp(): void {
    for (const connection of this.#opened.splice(0)) connection.close();
  }
}

export type Scenario<T> = (side: Side) => Promise<T>;

/** Starts both servers for the tests of one file. The result runs a scenario on both and returns the common result. */
export function livePair(name: ServerName): <T>(scenario: Scenario<T>) => Promise<T> {
  const cluster = clusterForTests(MANIFEST, { enableTestCommands: 'yes' });
  let server: RedisServer | undefined;
  beforeAll(async () => {
    if (hasServer(name)) server = await startStandalone(name, { 'enable-debug-command': 'yes' });
  });
  afterAll(() => server?.stop());
  return async (scenario) => {
    const ours = await observe(cluster.endpoints[0].port, scenario);
    if (server !== undefined) expect(ours).toEqual(await observe(server.port, scenario));
    return ours;
  };
}

async function observe<T>(port: number, scenario: Scenario<T>): Promise<T> {
  const admin = await RedisConnection.open(port);
  const side = new Side(port, admin);
  try {
    await admin.pipeline([['FLUSHALL'], ['FUNCTION', 'FLUSH'], ['CONFIG', 'RESETSTAT']]);
    return await scenario(side);
  } finally {
    side.hangUp();
    await admin.pipeline([
      ['CLIENT', 'UNPAUSE'],
      ['CONFIG', 'SET', 'maxmemory', '0'],
      ['DEBUG', 'SET-ACTIVE-EXPIRE', '1'],
    ]);
    await side.untilBlocked(0);
    admin.close();
  }
}

/** Every command and subcommand except CAPTURE, module commands and the slow PFSELFTEST, with placeholder arguments. */
export const EVERY_COMMAND: readonly string[][] = new CommandIndex(COMMANDS).commands
  .filter(({ name }) => name !== 'capture')
  .flatMap((entry) => [entry, ...entry.subcommands])
  .filter(({ run, name }) => run !== undefined && name !== 'pfselftest')
  .filter(({ spec }) => !['json', 'search', 'bloom'].includes(spec.group))
  .map(({ fullName, spec }) => {
    const name = fullName.split('|');
    const missing = Math.max(0, Math.abs(spec.arity) - name.length);
    return [...name, ...Array<string>(missing).fill('1')];
  });

/** Returns a library that has the function `name` with these flags and this body. */
export function libraryOf(name: string, flags: string, body: string): string {
  const list = flags === '' ? '' : `'${flags.replaceAll(',', "','")}'`;
  const fields = `function_name='${name}', flags={${list}}, callback=function(KEYS, ARGV) ${body} end`;
  return `#!lua name=${name}\nredis.register_function{${fields}}`;
}
