/**
 * Measures slot migration between two shards: speed, CPU cost and client latency. It compares them with the atomic slot
 * migration of Valkey 9.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { utf8 } from '#base/bytes.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { fill } from '#bench/load/run.ts';
import { clientPrefix } from '#bench/measure/cpus.ts';
import { cell, formatNumber, ratio, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import {
  type Shard,
  type ShardPair,
  withHoldfast,
  withValkey,
} from '#bench/migration/shard-pair.ts';
import type { WriteLatencies, Writing } from '#bench/migration/writers-process.ts';
import { versionOf } from '#bench/servers/peers.ts';
import { integer, request } from '#bench/servers/request.ts';
import { type Group, type GroupContext, progress, scaled, type Settings } from './group.ts';

const WRITERS_PROCESS = join(import.meta.dirname, '../migration/writers-process.ts');
const WRITERS = 8;
const REST_MS = 10;
const WARM_UP_MS = 1000;
/** One in this many slots is written to until it has migrated. */
const CHASED_EVERY = 128;
const LARGE = 'large';
const LARGE_SLOT = slotOf(LARGE);

interface Case {
  readonly title: string;
  readonly items: number;
  readonly itemBytes: number;
  readonly slots: readonly [number, number];
  /** See {@link Writing.chased}. */
  chased(): string[];
  fill(shard: Shard, items: number, value: string): Promise<unknown>;
  /** Returns the number of items, including those that the writers added. */
  count(shard: Shard): Promise<number>;
}

const HASH: Case = {
  title: 'one hash, fields of 300 B',
  items: 1_000_000,
  itemBytes: 300,
  slots: [LARGE_SLOT, LARGE_SLOT],
  chased: () => [`INCR {${LARGE}}beside`],
  fill: (shard, items, value) => fill(shard, [`HSET ${LARGE} __next_int__ ${value}`], items, items),
  count: (shard) => integer(shard, ['HLEN', LARGE]),
};

const CASES: Readonly<Record<string, Case>> = {
  keys: {
    title: 'keys of 1,000 B',
    items: 1_000_000,
    itemBytes: 1000,
    slots: [0, SLOT_COUNT - 1],
    chased: writesAlongSlots,
    fill: (shard, items, value) => fill(shard, [`SET key:__next_int__ ${value}`], items, items),
    count: (shard) => integer(shard, ['DBSIZE']),
  },
  string: {
    ...HASH,
    title: 'one string',
    items: 300,
    itemBytes: 1e6,
    fill: async (shard, items, value) => {
      for (let at = items - 1; at >= 0; at--) {
        await request(shard, ['SETRANGE', LARGE, `${at * value.length}`, value]);
      }
    },
    count: async (shard) => (await integer(shard, ['STRLEN', LARGE])) / 1e6,
  },
  hash: HASH,
  'written-hash': {
    ...HASH,
    title: 'one hash under writes',
    chased: () => [`HINCRBY ${LARGE} count 1`],
  },
};

const HEAD = [
  '',
  'seconds',
  'MB/s',
  'source CPU, s',
  'target CPU, s',
  'cut-over, median ms',
  'longest',
  'write p99 before, ms',
  'during',
  'ratio',
  'longest write before, ms',
  'during',
];

export const migration: Group = { name: 'moves', usual: [], all: Object.keys(CASES), run };

async function run({ settings, cases, directory }: GroupContext): Promise<string> {
  const version = versionOf('valkey-server');
  const hasPeer = Number.parseInt(version ?? '0', 10) >= 9;
  const rows: string[][] = [];
  for (const name of cases) {
    for (const withPair of hasPeer ? [withHoldfast, withValkey] : [withHoldfast]) {
      const cells = await withPair(directory, (pair) => row(pair, name, settings));
      progress(`migration, ${cells.join(' | ')}`);
      rows.push(cells);
      rmSync(directory, { recursive: true, force: true });
    }
  }
  const peer = hasPeer
    ? 'a Valkey shard is one primary with appendfsync always'
    : `valkey-server ${version ?? '9'} is skipped: CLUSTER MIGRATESLOTS needs version 9 on the PATH`;
  return (
    `One migration each. A Holdfast shard has three members; ${peer}. ${WRITERS} writers pause for ${REST_MS} ms after each ` +
    'reply. Cut-over is the latency of a write to a slot while its owner changes. CPU is that of the primary ' +
    `(all members in parentheses), including forks and the writers' commands.\n\n${table(HEAD, rows)}`
  );
}

async function row(pair: ShardPair, name: string, settings: Settings): Promise<string[]> {
  const title = `${pair.title}: ${CASES[name].title}`;
  try {
    const { megabytes, seconds, cpuSeconds, before, during } = await measureMigration(
      pair,
      name,
      settings,
    );
    const { p99Ms, longestMs, cutOversMs } = during;
    return [
      `${title}, ${formatNumber(megabytes)} MB`,
      ...[seconds, megabytes / seconds].map(formatNumber),
      ...cpuSeconds.map(describeCpu),
      ...[median(cutOversMs), Math.max(...cutOversMs), before.p99Ms, p99Ms].map(formatNumber),
      ratio(p99Ms, before.p99Ms),
      ...[before.longestMs, longestMs].map(formatNumber),
    ];
  } catch (error) {
    process.exitCode = 1;
    return [title, cell(`failed: ${(error as Error).message}`)];
  }
}

function describeCpu(used: readonly number[]): string {
  const all = formatNumber(used.reduce((sum, seconds) => sum + seconds));
  return used.length === 1 ? all : `${formatNumber(used[0])} (${all})`;
}

export interface Migration {
  readonly megabytes: number;
  readonly seconds: number;
  /** For the source and the target: the CPU time of each process, starting with the primary. */
  readonly cpuSeconds: readonly (readonly number[])[];
  readonly before: WriteLatencies;
  readonly during: WriteLatencies;
}

/** Fills the source with the data of a case and migrates it. Rejects if the target is missing items. */
export async function measureMigration(
  pair: ShardPair,
  name: string,
  settings: Settings,
): Promise<Migration> {
  const one = CASES[name];
  const items = scaled(one.items, settings);
  progress(`migration, ${pair.title}, ${one.title}: filling`);
  await one.fill(pair.source, items, randomBytes(one.itemBytes / 2).toString('hex'));
  await pair.untilNoSnapshot();
  const measured = await migrateUnderLoad(pair, one, settings);
  if ((await one.count(pair.target)) < items) throw new Error('the target is missing items');
  return { megabytes: (items * one.itemBytes) / 1e6, ...measured };
}

async function migrateUnderLoad(
  pair: ShardPair,
  one: Case,
  settings: Settings,
): Promise<Omit<Migration, 'megabytes'>> {
  const { source, target } = pair;
  const ports = [source.port, target.port] as const;
  const writing: Writing = { ports, writers: WRITERS, restMs: REST_MS, chased: one.chased() };
  const [program, ...args] = [...clientPrefix(), process.execPath, WRITERS_PROCESS];
  const child = spawn(program, [...args, JSON.stringify(writing)], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const latenciesUntil = async (moment: string): Promise<WriteLatencies> => {
    child.stdin.write(`${moment}\n`);
    const { value, done } = await lines.next();
    if (done === true) throw new Error('the writer process exited');
    return JSON.parse(value) as WriteLatencies;
  };
  try {
    await latenciesUntil('started');
    await sleep(WARM_UP_MS);
    await latenciesUntil('warm');
    await sleep(settings.seconds * 1000);
    const before = await latenciesUntil('moving');
    const meters = [source, target].map(cpuMeter);
    const startedMs = performance.now();
    await pair.migrate(...one.slots);
    const seconds = (performance.now() - startedMs) / 1000;
    const cpuSeconds = meters.map((read) => read());
    return { seconds, cpuSeconds, before, during: await latenciesUntil('moved') };
  } finally {
    child.kill();
  }
}

/** Returns a function that returns the CPU time that each process of the shard has used since this call. */
function cpuMeter({ pids }: Shard): () => number[] {
  const before = pids.map(cpuSecondsOf);
  return () => pids.map((pid, at) => cpuSecondsOf(pid) - before[at]);
}

/** Returns the CPU time of a process and its exited children, because Valkey sends slots from a fork. */
function cpuSecondsOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

function writesAlongSlots(): string[] {
  const writes = new Map<number, string>();
  for (let i = 0; writes.size < SLOT_COUNT / CHASED_EVERY; i++) {
    const slot = slotOf(`chased:${i}`);
    if (slot % CHASED_EVERY === 0) writes.set(slot, `INCR chased:${i}`);
  }
  return [...writes].sort(([one], [other]) => one - other).map(([, write]) => write);
}

function slotOf(key: string): number {
  return slotOfKey(utf8(key), 0, key.length);
}
