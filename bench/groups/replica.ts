/**
 * Measures replication lag: the time from a write's reply until a read on the replica returns the value. One sequential
 * client measures it, with and without a background write load.
 */
import type { Freshness } from '#bench/load/reader-process.ts';
import { runLoad, runReader } from '#bench/load/run.ts';
import { formatNumber, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { holdfastWithReplica } from '#bench/servers/holdfast.ts';
import { withReplica } from '#bench/servers/peers.ts';
import { type ReplicatedServer, startAll, stopAll } from '#bench/servers/server.ts';
import { type Group, type GroupContext, progress } from './group.ts';
import { COMMANDS, toSend } from './throughput-cases.ts';

/** The pipeline depth of the background load, or 0 for no load. */
const PIPELINES: Readonly<Record<string, number>> = { alone: 0, 'set-p1': 1, 'set-p16': 16 };
const NAMES = Object.keys(PIPELINES);
const CONNECTIONS = 50;
const VALUE_BYTES = 64;
/** A high bound, so that slow commits on a busy machine are measured instead of rejected. */
const LOSS_BOUND_MS = 10_000;

export const replica: Group = { name: 'replica', usual: NAMES, all: NAMES, run };

async function run({ settings, cases, directory, peers }: GroupContext): Promise<string> {
  const servers = await startAll<ReplicatedServer>(
    [
      holdfastWithReplica({ title: 'Holdfast, sync', durability: 'sync' }),
      holdfastWithReplica({
        title: 'Holdfast, async',
        durability: 'async',
        nodeOptions: { asyncLossBoundMs: LOSS_BOUND_MS },
      }),
      ...peers.map(withReplica),
    ],
    directory,
  );
  const rows: string[][] = [];
  try {
    for (const name of cases) {
      const measured = servers.map((): Freshness[] => []);
      for (let round = 1; round <= settings.rounds; round++) {
        for (const [at, server] of servers.entries()) {
          measured[at].push(await measure(server, PIPELINES[name], settings.seconds));
        }
        progress(`replica: ${name} ${round}/${settings.rounds}`);
      }
      for (const [at, { title }] of servers.entries()) rows.push(rowOf(name, title, measured[at]));
    }
  } finally {
    await stopAll(servers);
  }
  const head = ['replication lag, ms', 'median', 'p99', 'longest', 'stale first reads'];
  return (
    'One client writes to the primary and then reads from the replica until it sees the value, either alone or with ' +
    `${CONNECTIONS} connections sending SET.\n\n${table(head, rows)}`
  );
}

async function measure(
  server: ReplicatedServer,
  pipeline: number,
  seconds: number,
): Promise<Freshness> {
  if (pipeline === 0) return await runReader(server, seconds);
  const load = runLoad({
    port: server.port,
    commands: [await toSend(COMMANDS.set, server, VALUE_BYTES)],
    connections: CONNECTIONS,
    pipeline,
    keys: COMMANDS.set.keys,
    seconds: seconds + 1,
  });
  const [freshness] = await Promise.all([runReader(server, seconds), load]);
  return freshness;
}

function rowOf(name: string, title: string, rounds: readonly Freshness[]): string[] {
  const of = (pick: (freshness: Freshness) => number): number => median(rounds.map(pick));
  const missed = of(({ missed: count, writes }) => (100 * count) / writes);
  return [
    `${title}, ${name}`,
    formatNumber(of(({ p50Ms }) => p50Ms)),
    formatNumber(of(({ p99Ms }) => p99Ms)),
    formatNumber(of(({ longestMs }) => longestMs)),
    `${formatNumber(missed)} %`,
  ];
}
