/**
 * Takes a cluster of `MANY_SHARDS` shards (5 by default) through failovers, a frozen shard and resharding in both
 * directions, while clients write. In a second, small cluster, every third member runs the previous release.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type Cluster, Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { buildBaseline, commitOf } from '#bench/servers/baseline.ts';
import { benchDefinition } from '#bench/servers/holdfast.ts';
import { shardNames } from '#control/topology/members.ts';
import { LocalCluster, type LocalMember } from '#local/cluster.ts';
import type { ClusterDefinition } from '#local/definition.ts';
import { NODE_MAIN } from '#local/programs.ts';
import { Ledger } from './ledger.ts';
import { clusterClient, revive } from './load.ts';
import { failOver, portsOutside, replyOf } from './redirects.ts';
import { PREVIOUS_RELEASE } from '../released/previous.ts';

const SHARDS = Number(process.env['MANY_SHARDS'] ?? 5);
const KEYS = 2000;
const WRITERS = 4;
/** The writers leave the CPUs to the members, which all run on this machine. */
const WRITE_PAUSE_MS = 20;
const TEST_MS = 1_500_000;
const EVENTUALLY = { timeout: 240_000, interval: 1000 };
const FEW_SHARDS = 10;
/** The members of more shards wait too long for this machine's CPUs to hold an election with the default timeouts. */
const CROWDED = {
  electionTimeoutMs: 2000,
  heartbeatMs: 250,
  maxStallMs: 20_000,
  replicaMaxStalenessMs: 20_000,
  peerSilenceMs: 45_000,
};

function definitionOf(shards: number): ClusterDefinition {
  return benchDefinition({
    title: '',
    voters: 3,
    shards,
    durability: 'sync',
    hasDefaultSize: true,
  });
}

function temporaryFolder(): string {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-shards-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

async function start(shards: number, memberProgram?: string): Promise<LocalCluster> {
  const cluster = new LocalCluster({
    definition: definitionOf(shards),
    directory: temporaryFolder(),
    basePort: 0,
    readyWithinMs: TEST_MS / 2,
    watchMs: 5000,
    nodeOptions: shards > FEW_SHARDS ? CROWDED : {},
    memberProgram,
  });
  onTestFinished(() => cluster.stop(), TEST_MS);
  await cluster.start();
  const linkStates = () => Promise.all(cluster.members().map(linkStatesOf));
  await expect
    .poll(async () => new Set((await linkStates()).flat()), EVENTUALLY)
    .toEqual(new Set(['1']));
  return cluster;
}

async function linkStatesOf({ ports }: LocalMember): Promise<string[]> {
  const response = await fetch(`http://127.0.0.1:${ports.metrics}/metrics`);
  const lines = (await response.text()).match(/^holdfast_peer_link_up\{.*/gm) ?? [];
  return lines.map((line) => line.slice(-1));
}

/** Increments counters in all shards while `body` runs, and checks that no acknowledged increment is lost. */
async function underWrites(cluster: LocalCluster, body: () => Promise<void>): Promise<void> {
  const client: Cluster = clusterClient({ endpoints: cluster.endpoints, ca: null });
  const revival = setInterval(() => revive(client), 1000);
  const ledger = new Ledger();
  const increment = async (number: number): Promise<void> => {
    const key = `count:${number % KEYS}`;
    const floor = ledger.floor(key);
    // An increment that fails proves nothing.
    const value = await client.incr(key).catch(() => null);
    if (value !== null) ledger.incremented(key, floor, value);
  };
  const end = new AbortController();
  try {
    await Promise.all(Array.from({ length: KEYS }, (_, number) => increment(number)));
    const before = ledger.acknowledgedWrites;
    let next = 0;
    const writers = Array.from({ length: WRITERS }, async () => {
      while (!end.signal.aborted) await increment(next++).then(() => delay(WRITE_PAUSE_MS));
    });
    await body();
    end.abort();
    await Promise.all(writers);
    for (const [key, floor] of ledger.counters) {
      await expect.poll(() => client.getex(key), EVENTUALLY).not.toBeNull();
      ledger.read(key, floor, Number(await client.getex(key)));
    }
    console.log(`${ledger.acknowledgedWrites} acknowledged writes to ${ledger.counters.size} keys`);
    expect(ledger.violations).toEqual([]);
    expect(ledger.acknowledgedWrites).toBeGreaterThan(before);
    expect(ledger.counters.size).toBeGreaterThan(KEYS / 2);
  } finally {
    end.abort();
    clearInterval(revival);
    client.disconnect();
  }
}

async function failOverEach(cluster: LocalCluster, shards: readonly string[]): Promise<void> {
  for (const shard of shards) {
    const ports = portsOutside(cluster, shard);
    const tookMs = await failOver(cluster, shard, ports);
    console.log(`${shard}: ${ports.length} members redirected after ${Math.round(tookMs)} ms`);
    await cluster.ready();
  }
}

/** Freezes all members of a shard, so that none can report the failure, and then lets them continue. */
async function freezeShard(cluster: LocalCluster, shard: string): Promise<void> {
  const frozen = cluster.members().filter((member) => member.shard === shard);
  const failedPerMember = async (): Promise<Set<number>> => {
    const ports = portsOutside(cluster, shard);
    const replies = await Promise.all(ports.map((port) => replyOf(port, 'CLUSTER', 'NODES')));
    const isFailed = (line: string): boolean =>
      line.includes(',fail') && frozen.some(({ ports: own }) => line.includes(`:${own.client}@`));
    return new Set(replies.map((reply) => reply.split('\n').filter(isFailed).length));
  };
  const startMs = performance.now();
  for (const { name } of frozen) cluster.kill(name, 'SIGSTOP');
  try {
    await expect.poll(failedPerMember, EVENTUALLY).toEqual(new Set([2]));
    console.log(`${shard}: reported as failed after ${Math.round(performance.now() - startMs)} ms`);
  } finally {
    for (const { name } of frozen) cluster.kill(name, 'SIGCONT');
  }
  await expect.poll(failedPerMember, EVENTUALLY).toEqual(new Set([0]));
  await cluster.ready();
}

async function reshard(cluster: LocalCluster, shards: number): Promise<void> {
  const startMs = performance.now();
  await cluster.follow(definitionOf(shards));
  await cluster.settled();
  console.log(`${shards} shards after ${Math.round(performance.now() - startMs)} ms`);
  const counts = async (): Promise<Set<string | undefined>> => {
    const replies = await Promise.all(
      cluster.endpoints.map(({ port }) => replyOf(port, 'CLUSTER', 'INFO')),
    );
    return new Set(replies.map((reply) => /cluster_size:(\d+)/.exec(reply)?.[1]));
  };
  await expect.poll(counts, EVENTUALLY).toEqual(new Set([String(shards)]));
}

async function expectMessageOnAllMembers(cluster: LocalCluster): Promise<void> {
  const subscribers = cluster.endpoints.map((endpoint) => new Redis(endpoint));
  const reached = new Set<Redis>();
  try {
    for (const one of subscribers) one.on('message', () => reached.add(one));
    await Promise.all(subscribers.map((one) => one.subscribe('news')));
    const publish = async (): Promise<number> => {
      await replyOf(cluster.endpoints[0].port, 'PUBLISH', 'news', 'hello');
      return reached.size;
    };
    await expect.poll(publish, EVENTUALLY).toBe(subscribers.length);
  } finally {
    for (const one of subscribers) one.disconnect();
  }
}

async function exercise(cluster: LocalCluster, shards: number): Promise<void> {
  const names = shardNames(shards);
  // With the longer timeouts, local mode restarts the frozen members before all others have reported them.
  if (shards <= FEW_SHARDS) await freezeShard(cluster, names[1]);
  await underWrites(cluster, async () => {
    await failOverEach(cluster, [names[0], names[shards >> 1], names[shards - 1]]);
    await reshard(cluster, shards + 1);
    await failOverEach(cluster, shardNames(shards + 1).slice(-1));
    await reshard(cluster, shards);
  });
  await expectMessageOnAllMembers(cluster);
}

test(
  `${SHARDS} shards lose no write through failovers and resharding`,
  async () => {
    const cluster = await start(SHARDS);
    for (const member of cluster.members().slice(0, 3)) {
      const count = member.kind === 'log' ? 2 + Math.min(3, SHARDS - 1) : 2 * SHARDS;
      expect(await linkStatesOf(member)).toHaveLength(count);
    }
    await exercise(cluster, SHARDS);
  },
  TEST_MS,
);

// A clone without history lacks the release.
test.runIf(commitOf(PREVIOUS_RELEASE) !== null)(
  `shards that include members of ${PREVIOUS_RELEASE} do so too`,
  async () => {
    const directory = temporaryFolder();
    const released = buildBaseline(PREVIOUS_RELEASE, join(directory, PREVIOUS_RELEASE), {
      runsScripts: false,
    }).memberProgram;
    const dispatcher = join(directory, 'member.mjs');
    writeFileSync(
      dispatcher,
      `const [, shard, member] = process.argv[process.argv.indexOf('--member') + 1].split('-');
      const isOld = (Number(shard) + Number(member.slice(-1))) % 3 === 0;
      await import(isOld ? ${JSON.stringify(released)} : ${JSON.stringify(NODE_MAIN)});`,
    );
    await exercise(await start(3, dispatcher), 3);
  },
  TEST_MS,
);
