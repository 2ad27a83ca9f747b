/** Starts two Holdfast or Valkey shards and migrates slots between them. The source initially owns all slots. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { freePort } from '#base/testing/free-port.ts';
import { until } from '#base/testing/eventually.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { benchDefinition } from '#bench/servers/holdfast.ts';
import { request } from '#bench/servers/request.ts';
import { LocalCluster } from '#local/cluster.ts';

const POLL_MS = 100;
const TIMEOUT_MS = 600_000;

export interface Shard {
  /** The client port of the primary. */
  readonly port: number;
  /** Its processes, the primary first. */
  readonly pids: readonly number[];
}

export interface ShardPair {
  readonly title: string;
  readonly source: Shard;
  readonly target: Shard;
  /** Resolves once no snapshot is in progress. */
  untilNoSnapshot(): Promise<void>;
  /** Resolves once the source has migrated these slots. Rejects on the first failed attempt. */
  migrate(first: number, last: number): Promise<void>;
}

/** Starts the shards, and stops them when `use` is done. */
export type WithPair = <T>(directory: string, use: (pair: ShardPair) => Promise<T>) => Promise<T>;

export const withHoldfast: WithPair = async (directory, use) => {
  const title = 'Holdfast';
  const definition = benchDefinition({ title, voters: 3, durability: 'sync' });
  const pids = new Map<string, number>();
  const cluster = new LocalCluster({
    definition: { ...definition, spec: { ...definition.spec, numShards: 2 } },
    directory,
    basePort: 0,
    nodeOptions: { maxmemory: 0 },
    onEvent: (event) => {
      if (event.type === 'started') pids.set(event.name, event.pid);
    },
  });
  try {
    await cluster.start();
    const source = await steered(cluster, '0001', pids);
    const target = await steered(cluster, '0002', pids);
    await target.give('0001', 0, SLOT_COUNT - 1);
    const migrate = (first: number, last: number): Promise<void> =>
      source.give('0002', first, last);
    return await use({
      title,
      source,
      target,
      migrate,
      untilNoSnapshot: () => untilNoSnapshot(cluster.endpoints),
    });
  } finally {
    await cluster.stop();
  }
};

interface SteeredShard extends Shard {
  give(to: string, first: number, last: number): Promise<void>;
}

/** Takes control of the shard's migrations, so that only the benchmark starts them. */
async function steered(
  cluster: LocalCluster,
  shard: string,
  pids: ReadonlyMap<string, number>,
): Promise<SteeredShard> {
  const name = await cluster.primaryOf(shard);
  const members = cluster.members().filter((member) => member.shard === shard);
  const primary = members.find((member) => member.name === name);
  if (primary === undefined) throw new Error(`shard ${shard} has no primary`);
  const client = cluster.clientOf(primary.name);
  const putMigrations = client.putMigrations.bind(client);
  let goal: Parameters<typeof putMigrations>[0] = { to: [] };
  // Local mode uses the same client and would otherwise rebalance the slots.
  client.putMigrations = () => putMigrations(goal);
  const others = members.filter((member) => member !== primary);
  return {
    port: primary.ports.client,
    pids: [primary, ...others].map((member) => pids.get(member.name) ?? 0),
    give: async (to, first, last) => {
      goal = { to: [{ shard: to, slots: [[first, last]] }] };
      await putMigrations(goal);
      await until(
        async () => {
          const { moves } = await cluster.statusOf(primary.name);
          if (!moves) throw new Error(`${primary.name} is no longer the primary`);
          if (moves.lastFailure !== null) throw new Error(moves.lastFailure.reason);
          return moves.slotsToGo === 0;
        },
        'slots have moved',
        POLL_MS,
        TIMEOUT_MS,
      );
      goal = { to: [] };
    },
  };
}

/** Two primaries without replicas, each with a log that is synced before a reply. */
export const withValkey: WithPair = async (directory, use) => {
  const stops: (() => Promise<unknown>)[] = [];
  try {
    const source = await startValkey(`${directory}/source`, stops);
    const target = await startValkey(`${directory}/target`, stops);
    await request(source, ['CLUSTER', 'ADDSLOTSRANGE', '0', `${SLOT_COUNT - 1}`]);
    await request(source, ['CLUSTER', 'MEET', '127.0.0.1', `${target.port}`, `${target.busPort}`]);
    for (const shard of [source, target]) {
      await until(
        async () => (await request(shard, ['CLUSTER', 'INFO'])).includes('cluster_state:ok'),
        'the cluster is formed',
        POLL_MS,
        TIMEOUT_MS,
      );
    }
    const [, id] = (await request(target, ['CLUSTER', 'MYID'])).split('\r\n');
    const migrate = async (first: number, last: number): Promise<void> => {
      const range = ['SLOTSRANGE', `${first}`, `${last}`];
      await request(source, ['CLUSTER', 'MIGRATESLOTS', ...range, 'NODE', id]);
      await until(
        async () => {
          const words = (await request(source, ['CLUSTER', 'GETSLOTMIGRATIONS'])).split('\r\n');
          if (words.includes('failed')) throw new Error(words[words.indexOf('message') + 2]);
          return words.includes('success');
        },
        'slots have moved',
        POLL_MS,
        TIMEOUT_MS,
      );
    };
    return await use({
      title: 'Valkey',
      source,
      target,
      migrate,
      untilNoSnapshot: () => untilNoSnapshot([source]),
    });
  } finally {
    await Promise.all(stops.map((stop) => stop()));
  }
};

async function startValkey(
  directory: string,
  stops: (() => Promise<unknown>)[],
): Promise<Shard & { readonly busPort: number }> {
  mkdirSync(directory, { recursive: true });
  const [port, busPort] = await Promise.all([freePort(), freePort()]);
  const config = {
    port,
    bind: '127.0.0.1',
    dir: directory,
    save: '',
    appendonly: 'yes',
    appendfsync: 'always',
    'cluster-enabled': 'yes',
    'cluster-port': busPort,
  };
  const args = Object.entries(config).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const child = spawn('valkey-server', args, { stdio: 'ignore' });
  const ended = once(child, 'exit');
  // SIGTERM lets Valkey stop its forked children.
  const end = (): boolean => child.kill('SIGTERM');
  process.once('exit', end);
  stops.push(() => {
    process.off('exit', end);
    end();
    return ended;
  });
  await until(
    async () => {
      if (child.exitCode !== null) throw new Error(`valkey-server exited with ${child.exitCode}`);
      return (await request({ port }, ['PING']).catch(() => '')) !== '';
    },
    'valkey-server responds',
    POLL_MS,
    TIMEOUT_MS,
  );
  return { port, busPort, pids: [child.pid ?? 0] };
}

async function untilNoSnapshot(servers: readonly { readonly port: number }[]): Promise<void> {
  for (const server of servers) {
    await until(
      async () => {
        return !(await request(server, ['INFO', 'persistence'])).includes('_in_progress:1');
      },
      'no snapshot is in progress',
      POLL_MS,
      TIMEOUT_MS,
    );
  }
}
