/**
 * Selects the cases, sizes and rounds of the performance page. The groups do the measuring. All sections together must
 * take at most 17 minutes on two CPUs.
 */
import { DATA_SETS, measureBackup } from '#bench/groups/backups.ts';
import { blpopCase } from '#bench/groups/blocking.ts';
import {
  atFullLoad,
  atHalfLoad,
  createKeys,
  DEFAULT_SHARD,
  SHARD_CASES,
} from '#bench/groups/default-shard.ts';
import { measureOutages, type Outages } from '#bench/groups/failover.ts';
import type { GroupContext, Settings } from '#bench/groups/group.ts';
import { measureAlone } from '#bench/groups/idle.ts';
import { type Growth, measureGrowth, ONE_VOTER, STRUCTURES } from '#bench/groups/memory.ts';
import { measureMigration } from '#bench/groups/migration.ts';
import { throughputCase } from '#bench/groups/throughput.ts';
import { ALL, type ThroughputCase } from '#bench/groups/throughput-cases.ts';
import { compare, type ComparedCase, type Rounds } from '#bench/load/comparison.ts';
import { isFailure } from '#bench/load/measurement.ts';
import { pinServers } from '#bench/measure/cpus.ts';
import { withHoldfast, withValkey } from '#bench/migration/shard-pair.ts';
import { holdfast } from '#bench/servers/holdfast.ts';
import { durableWithTls, inMemory, waitAof, withTls } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import { type Server, type ServerKind, startWithPeers, stopAll } from '#bench/servers/server.ts';
import type { Figures, LoadResults, SectionName } from './results.ts';

export interface SectionContext {
  /** An empty folder for the servers' files. */
  readonly directory: string;
  /** Runs every step, but with little data and short rounds. */
  readonly isTrial: boolean;
}

const VALKEY = 'valkey-server';
const HOLDFAST = holdfast({ ...DEFAULT_SHARD, title: 'Holdfast' });

/** Shorter rounds would give too much weight to the TLS handshakes, which redis-benchmark includes. */
const SHARD_ROUNDS: Rounds = { rounds: 5, seconds: 1.2, warmUpSeconds: 3 };
/** The first load also compiles the code that runs once for each commit. */
const FIRST_WARM_UP_SECONDS = 8;
const OTHER_ROUNDS: Rounds = { rounds: 5, seconds: 1, warmUpSeconds: 2 };
const TRIAL_ROUNDS: Rounds = { rounds: 2, seconds: 0.2, warmUpSeconds: 0.2 };
const TRIAL_SCALE = 0.02;
const TRIAL_WRITES = 2000;

const COMMANDS = ['hset', 'hgetall', 'zadd', 'zrange', 'xadd', 'evalsha-limit', 'bullmq-add'];
const ASYNC_CASES = ['set-p1', 'set-p16', 'set-1k'];
const ITEMS = ['strings', 'hashes', 'set', 'zset'];
const FAILOVERS = 11;

export const SECTIONS: {
  readonly [Name in SectionName]: (context: SectionContext) => Promise<Figures[Name]>;
} = { shard, commands, async: asyncWrites, memory, idle, failover, backups, migration };

async function shard(context: SectionContext): Promise<Figures['shard']> {
  pinServers();
  const servers = await startWithPeers(
    [HOLDFAST, holdfast({ ...DEFAULT_SHARD, title: 'control' })],
    ({ certificate }) => [durableWithTls(VALKEY, certificate), waitAof(certificate)],
    context.directory,
  );
  try {
    const [ours, control, valkey, replicated] = servers;
    const unreplicated = { holdfast: ours, control, valkey };
    const writers = { ...unreplicated, replicated };
    await createKeys(servers, context.isTrial ? TRIAL_WRITES : undefined);
    const loads: LoadResults[] = [];
    for (const one of SHARD_CASES) {
      const rounds = {
        ...SHARD_ROUNDS,
        ...(loads.length === 0 && { warmUpSeconds: FIRST_WARM_UP_SECONDS }),
      };
      // A single client's WAITAOF waits for the replica's periodic acknowledgement, which takes a second.
      const compared = one.valueBytes === null || one.connections === 1 ? unreplicated : writers;
      const full = await measure(context, compared, one.name, atFullLoad(one), rounds);
      loads.push(full);
      if (one.name !== 'set-p1') continue;
      const outcomes = [full.holdfast, full.valkey, full.replicated ?? []];
      const half = atHalfLoad(one, { title: one.title, outcomes });
      loads.push(
        await measure(context, writers, 'set-half', half, { ...OTHER_ROUNDS, warmUpSeconds: 0.5 }),
      );
    }
    const [, ioPath = ''] = /^holdfast_io_path:(\w+)/m.exec(await request(ours, ['INFO'])) ?? [];
    return { ioPath, loads };
  } finally {
    await stopAll(servers);
  }
}

async function commands(context: SectionContext): Promise<Figures['commands']> {
  pinServers();
  const servers = await startWithPeers(
    [HOLDFAST],
    ({ certificate }) => [durableWithTls(VALKEY, certificate)],
    context.directory,
  );
  const cases = ALL.filter(({ name }) => COMMANDS.some((command) => name === `${command}-p16`));
  const loads = cases.map(
    (one) => [one.name, throughputCase(context.isTrial ? shrunk(one) : one)] as const,
  );
  return await measureAll(context, servers, [...loads, ['blpop', blpopCase('own-16')]]);
}

function shrunk(one: ThroughputCase): ThroughputCase {
  const { before } = one.load;
  if (before === undefined) return one;
  const count = Math.min(before.count, TRIAL_WRITES);
  return { ...one, load: { ...one.load, before: { ...before, count } } };
}

async function asyncWrites(context: SectionContext): Promise<Figures['async']> {
  pinServers();
  const servers = await startWithPeers(
    [holdfast({ ...DEFAULT_SHARD, title: 'Holdfast, async', durability: 'async' })],
    ({ certificate }) => [withTls(VALKEY, certificate)],
    context.directory,
  );
  const cases = SHARD_CASES.filter(({ name }) => ASYNC_CASES.includes(name));
  return await measureAll(
    context,
    servers,
    cases.map((one) => [one.name, atFullLoad(one)]),
  );
}

/** Runs each load on Holdfast and Valkey, and then stops them. */
async function measureAll(
  context: SectionContext,
  servers: readonly Server[],
  loads: readonly (readonly [name: string, load: ComparedCase])[],
): Promise<LoadResults[]> {
  const compared = { holdfast: servers[0], valkey: servers[1] };
  const results: LoadResults[] = [];
  try {
    // This load also warms up the code that runs once for each commit.
    await createKeys(servers, context.isTrial ? TRIAL_WRITES : undefined);
    for (const [name, load] of loads) {
      results.push(await measure(context, compared, name, load, OTHER_ROUNDS));
    }
    return results;
  } finally {
    await stopAll(servers);
  }
}

/** Rejects if any round fails, because the page has no place for a failure. */
async function measure(
  { isTrial }: SectionContext,
  servers: Readonly<Record<'holdfast' | 'valkey', Server>>,
  name: string,
  load: ComparedCase,
  rounds: Rounds,
): Promise<LoadResults> {
  const settings = isTrial ? TRIAL_ROUNDS : rounds;
  const { outcomes } = await compare(Object.values(servers), load, settings);
  const failure = outcomes.flat().find(isFailure);
  if (failure !== undefined) throw new Error(`${load.title}: ${failure.failed}`);
  const byServer = Object.keys(servers).map((server, at) => [server, outcomes[at]]);
  return { name, settings, ...Object.fromEntries(byServer) } as LoadResults;
}

/** Returns the context for one measurement by a group, at `scale` times its usual size. */
function once({ directory, isTrial }: SectionContext, scale: number, seconds = 0): GroupContext {
  const settings: Settings = {
    rounds: 1,
    seconds: isTrial ? TRIAL_ROUNDS.seconds : seconds,
    warmUpSeconds: 0,
    minutes: 0,
    scale: scale * (isTrial ? TRIAL_SCALE : 1),
  };
  return { settings, cases: [], directory, peers: [VALKEY], baseline: null };
}

async function memory(context: SectionContext): Promise<Figures['memory']> {
  const { settings, directory } = once(context, 1);
  const results: Figures['memory'][number][] = [];
  for (const structure of STRUCTURES.filter(({ name }) => ITEMS.includes(name))) {
    const growthOf = async (kind: ServerKind, folder: string): Promise<Growth> => {
      const growth = await measureGrowth(
        kind,
        `${directory}/${structure.name}-${folder}`,
        structure,
        settings,
      );
      if (typeof growth === 'string')
        throw new Error(`${kind.title}, ${structure.title}: ${growth}`);
      return growth;
    };
    results.push({
      name: structure.name,
      title: structure.title,
      holdfast: await growthOf(ONE_VOTER, 'ours'),
      valkey: await growthOf(inMemory(VALKEY), 'peer'),
    });
  }
  return results;
}

async function idle(context: SectionContext): Promise<Figures['idle']> {
  const [ours, valkey] = await measureAlone(once(context, 1, 5));
  return { holdfast: ours, valkey };
}

async function failover({ directory, isTrial }: SectionContext): Promise<Figures['failover']> {
  const kind = holdfast({ title: 'Holdfast', voters: 3, durability: 'sync' });
  const outagesOf = async (name: string): Promise<Outages> => {
    const server = await kind.start(`${directory}/${name}`);
    try {
      return await measureOutages(server, name, isTrial ? 2 : FAILOVERS);
    } finally {
      await server.stop();
    }
  };
  return { kill: await outagesOf('kill'), switchover: await outagesOf('switchover') };
}

async function backups(context: SectionContext): Promise<Figures['backups']> {
  const timesOf = (name: string, scale: number): Promise<Figures['backups']['strings']> =>
    measureBackup(
      once({ ...context, directory: `${context.directory}/${name}` }, scale),
      DATA_SETS[name],
    );
  return {
    strings: await timesOf('strings', 0.3),
    collections: await timesOf('collections', 0.25),
  };
}

async function migration(context: SectionContext): Promise<Figures['migration']> {
  const { settings, directory } = once(context, 0.25, 2);
  return {
    holdfast: await withHoldfast(`${directory}/ours`, (pair) =>
      measureMigration(pair, 'keys', settings),
    ),
    valkey: await withValkey(`${directory}/peer`, (pair) =>
      measureMigration(pair, 'keys', settings),
    ),
  };
}
