/** Measures the longest stalls of the command thread, in the keyspace alone and in complete servers under churn. */
import { formatNumber, table } from '#bench/measure/markdown.ts';
import { holdfast } from '#bench/servers/holdfast.ts';
import { inMemory } from '#bench/servers/peers.ts';
import { keyspaceStalls } from '#bench/stalls/keyspace-stalls.ts';
import { churnWatched, churnWithFork, fillKeys } from '#bench/stalls/served.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

const KEYS = 5_000_000;
const SECONDS = 60;
const NAMES = ['keyspace', 'walk', 'churn'];

export const stalls: Group = { name: 'stalls', usual: NAMES, all: NAMES, run };

async function run(context: GroupContext): Promise<string> {
  const { settings, cases } = context;
  const keys = scaled(KEYS, settings);
  const seconds = Math.max(2, Math.min(SECONDS, Math.round(SECONDS * settings.scale)));
  const alone: string[][] = [];
  if (cases.includes('keyspace')) alone.push(await keyspaceRow(keys, seconds, false));
  if (cases.includes('walk')) alone.push(await keyspaceRow(keys, seconds, true));
  const parts = [
    `${keys.toLocaleString('en')} keys, ${seconds} s of overwrites with 64 to 200 bytes, some deletes and expiries. ` +
      'Times are in ms. CPU is the time of the thread itself, excluding other processes.',
  ];
  if (alone.length > 0) {
    const head = [
      '',
      'insert',
      'churn',
      'maintenance',
      'scan',
      'any, wall clock',
      'scans',
      'ops/s',
    ];
    parts.push('The keyspace alone, longest iteration in ms of CPU:', table(head, alone));
  }
  if (cases.includes('churn')) parts.push(await serverTable(context, keys, seconds));
  return parts.join('\n\n');
}

async function keyspaceRow(keys: number, seconds: number, withScan: boolean): Promise<string[]> {
  const title = withScan ? 'churn during point-in-time scans' : 'churn';
  progress(`stalls: keyspace alone, ${title}`);
  const result = await keyspaceStalls(keys, seconds, withScan);
  const { insert, churn, maintenance, scan } = result.longestCpuMs;
  return [
    title,
    formatNumber(insert),
    formatNumber(churn),
    formatNumber(maintenance),
    withScan ? formatNumber(scan) : '–',
    formatNumber(result.longestWallMs),
    withScan ? String(result.scans) : '–',
    formatNumber(result.opsPerSecond),
  ];
}

async function serverTable(
  { directory, peers }: GroupContext,
  keys: number,
  seconds: number,
): Promise<string> {
  const head = [
    '',
    'longest iteration, CPU',
    'wall clock',
    'iteration p99.9',
    'loop lag metric',
    'longest GC',
    'fork for BGSAVE',
    'PING 99.9 %',
    'PING longest',
    'ops/s',
  ];
  const rows: string[][] = [];
  for (const durability of ['async', 'sync'] as const) {
    const title = `Holdfast, ${durability}, 1 voter`;
    progress(`stalls: ${title}`);
    const server = await holdfast({ title, voters: 1, durability }).start(
      `${directory}/${durability}`,
    );
    try {
      await fillKeys(server, keys);
      const { stalls, probe, perSecond, loopLagMs } = await churnWatched(server, keys, seconds);
      const inside = [stalls.cpuMs, stalls.wallMs, stalls.p999Ms, loopLagMs, stalls.collectionMs];
      const outside = [probe.p999Ms, probe.longestMs, perSecond];
      rows.push([title, ...inside.map(formatNumber), '–', ...outside.map(formatNumber)]);
    } finally {
      await server.stop();
    }
  }
  for (const peer of peers) {
    const kind = inMemory(peer);
    progress(`stalls: ${kind.title}`);
    const server = await kind.start(`${directory}/${peer}`);
    try {
      await fillKeys(server, keys);
      const { forkMs, probe, perSecond } = await churnWithFork(server, keys, seconds);
      const unknown = ['–', '–', '–', '–', '–'];
      const values = [forkMs, probe.p999Ms, probe.longestMs, perSecond];
      rows.push([`${kind.title}, one BGSAVE`, ...unknown, ...values.map(formatNumber)]);
    } finally {
      await server.stop();
    }
  }
  return `Servers, in ms. A probe sends PING every ms while 20 connections run at P16:\n\n${table(head, rows)}`;
}
