/**
 * Measures live migration: the initial copy, the replicator's rate and its memory. The method is described in
 * docs/internals/performance-method.md.
 */
import { join } from 'node:path';
import { until } from '#base/testing/eventually.ts';
import type { Load } from '#bench/load/generator.ts';
import { runLoad } from '#bench/load/run.ts';
import { formatNumber, mebibytes, ratio, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { residentBytes } from '#bench/measure/process-memory.ts';
import { holdfast, type HoldfastServer } from '#bench/servers/holdfast.ts';
import { incompressible } from '#bench/servers/incompressible.ts';
import { inMemory } from '#bench/servers/peers.ts';
import { integer, request } from '#bench/servers/request.ts';
import { type Server, type ServerKind, stopAll } from '#bench/servers/server.ts';
import { type Group, type GroupContext, progress, scaled, type Settings } from './group.ts';

const KEYS = 500_000;
const VALUE = incompressible(100);
const ROUND_SECONDS = 3;
const SAMPLE_MS = 50;
const SHARD = { title: 'Holdfast', voters: 3, durability: 'sync', isStandalone: true } as const;
const FILL =
  "for i = 0, ARGV[1] - 1 do redis.call('SET', string.format('key:%012d', i), ARGV[2]) end return 0";

export const follow: Group = { name: 'follow', usual: [], all: ['set'], run };

interface Round {
  readonly perSecond: number;
  readonly peakBytes: number;
}

async function run({ settings, directory, peers }: GroupContext): Promise<string> {
  if (!peers.includes('valkey-server')) throw new Error('the follow group needs valkey-server');
  const servers: Server[] = [];
  const start = async <S extends Server>(kind: ServerKind<S>): Promise<S> => {
    const server = await kind.start(join(directory, String(servers.length)));
    servers.push(server);
    return server;
  };
  const keys = scaled(KEYS, settings);
  try {
    const source = await start(inMemory('valkey-server'));
    await request(source, ['CONFIG', 'SET', 'repl-diskless-sync-delay', '0']);
    await integer(source, ['EVAL', FILL, '0', String(keys), VALUE]);
    const syncMs = await fullSyncMs(source, await start(inMemory('valkey-server')));
    const [direct, emptyMs] = await timed(() => start(holdfast(SHARD)));
    const [target, copyMs] = await timed(() =>
      start(holdfast({ ...SHARD, followedPort: source.port })),
    );
    if ((await integer(target, ['DBSIZE'])) !== keys) throw new Error('the copy is incomplete');
    const rows = [
      ["Valkey replica's full sync, s", formatNumber(syncMs / 1000)],
      ['Start of an empty cluster, s', formatNumber(emptyMs / 1000)],
      ['Start with the initial copy, s', formatNumber(copyMs / 1000)],
      ['Added time ÷ full sync', ratio(copyMs - emptyMs, syncMs)],
      ...(await compareRates(source, target, direct, settings)),
    ];
    return `Three voters follow Valkey with ${keys} keys of ${VALUE.length} bytes. The load is SET from 50 connections, P16.\n\n${table(['', 'Result'], rows)}`;
  } finally {
    await stopAll(servers);
  }
}

/** Returns the result and the duration in milliseconds. */
async function timed<T>(action: () => Promise<T>): Promise<[T, number]> {
  const startMs = performance.now();
  return [await action(), performance.now() - startMs];
}

async function fullSyncMs(source: Server, replica: Server): Promise<number> {
  await request(replica, ['REPLICAOF', '127.0.0.1', String(source.port)]);
  const durationMs = await until(
    async () => (await request(replica, ['INFO', 'replication'])).includes('master_link_status:up'),
    'the full sync',
  );
  await request(replica, ['REPLICAOF', 'NO', 'ONE']);
  return durationMs;
}

async function compareRates(
  source: Server,
  target: HoldfastServer,
  direct: Server,
  settings: Settings,
): Promise<string[][]> {
  const writes = {
    commands: [`SET key:__rand_int__ ${VALUE}`],
    connections: 50,
    pipeline: 16,
    keys: scaled(KEYS, settings),
    seconds: ROUND_SECONDS * settings.scale,
  };
  await runLoad({ ...writes, port: direct.port });
  const own: number[] = [];
  const followed: Round[] = [];
  while (own.length < settings.rounds) {
    progress(`follow: round ${own.length + 1}`);
    const { perSecond } = await runLoad({ ...writes, port: direct.port });
    own.push(perSecond);
    followed.push(
      await followedRound(source, target, {
        ...writes,
        port: source.port,
        maxPerSecond: 2 * perSecond,
      }),
    );
  }
  const rates = followed.map(({ perSecond }) => perSecond);
  return [
    ['Direct writes/s', formatNumber(median(own))],
    ['Replicated writes/s', formatNumber(median(rates))],
    ['Replicated ÷ direct', ratio(median(rates.map((rate, at) => rate / own[at])), 1)],
    [
      "Replicator's peak memory in each round",
      followed.map(({ peakBytes }) => mebibytes(peakBytes)).join(', '),
    ],
  ];
}

async function followedRound(source: Server, target: HoldfastServer, load: Load): Promise<Round> {
  const { pid } = target.cluster.following;
  if (pid === null) throw new Error('the replicator is not running');
  let peakBytes = 0;
  const sampler = setInterval(() => {
    peakBytes = Math.max(peakBytes, residentBytes(pid));
  }, SAMPLE_MS);
  try {
    const { commands, perSecond } = await runLoad(load);
    const marker = await integer(source, ['APPEND', 'marker', 'x']);
    const catchUpMs = await until(
      async () => (await integer(target, ['STRLEN', 'marker'])) === marker,
      'the last write',
      SAMPLE_MS,
    );
    return { perSecond: commands / (commands / perSecond + catchUpMs / 1000), peakBytes };
  } finally {
    clearInterval(sampler);
  }
}
