/**
 * Measures point-in-time recovery with the default interval: the cost of archiving, the lag of the archive, the speed
 * of a replay and the archiver's memory. The method is described in docs/internals/performance-method.md.
 */
import { join } from 'node:path';
import { until } from '#base/testing/eventually.ts';
import type { Access } from '#protocol/backup/task.ts';
import type { Load, LoadResult } from '#bench/load/generator.ts';
import { runLoad } from '#bench/load/run.ts';
import { formatNumber, mebibytes, ratio, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { residentBytes } from '#bench/measure/process-memory.ts';
import { runBackupJob } from '#bench/servers/backup-job.ts';
import { holdfast, type HoldfastServer } from '#bench/servers/holdfast.ts';
import { incompressible } from '#bench/servers/incompressible.ts';
import { startAll, stopAll } from '#bench/servers/server.ts';
import { type Group, type GroupContext, progress, type Settings } from './group.ts';

const KEYS = 100_000;
const CONNECTIONS = 50;
const VALUE = incompressible(100);
/** Two intervals of the archiver. */
const ROUND_SECONDS = 10;
const SAMPLE_MS = 100;
const PIPELINES: Readonly<Record<string, number>> = { set: 1, pipelined: 16 };

export const archive: Group = { name: 'archive', usual: [], all: Object.keys(PIPELINES), run };

type Writes = Omit<Load, 'port'>;
/** Formatted values by their description. */
type Figures = Readonly<Record<string, string>>;

interface ArchivedRound extends LoadResult {
  /** The archiver's fraction of the CPU time of all processes of the cluster. */
  readonly cpuShare: number;
  readonly longestLagMs: number;
  readonly peakBytes: number;
}

async function run({ settings, cases, directory }: GroupContext): Promise<string> {
  const shard = { voters: 3, durability: 'sync' } as const;
  const kinds = [
    holdfast({ ...shard, title: 'Holdfast with archiving', isArchived: true }),
    holdfast({ ...shard, title: 'Holdfast' }),
  ];
  const columns: Figures[] = [];
  for (const name of cases) {
    const servers = await startAll(kinds, join(directory, name));
    try {
      columns.push(await measure(servers, PIPELINES[name], settings, join(directory, name, '0')));
    } finally {
      await stopAll(servers);
    }
  }
  const head = ['', ...cases.map((name) => `P${PIPELINES[name]}`)];
  const rows = Object.keys(columns[0]).map((what) => [
    what,
    ...columns.map((column) => column[what]),
  ]);
  return (
    `SET of ${VALUE.length} bytes from ${CONNECTIONS} connections to three voters, archived to a folder, in rounds of ` +
    `${ROUND_SECONDS * settings.scale} s.\n\n${table(head, rows)}`
  );
}

/** @param directory the data folder of the archived cluster. */
async function measure(
  [archived, plain]: readonly HoldfastServer[],
  pipeline: number,
  { rounds, scale, warmUpSeconds }: Settings,
  directory: string,
): Promise<Figures> {
  const commands = [`SET key:__rand_int__ ${VALUE}`];
  const writes = {
    commands,
    connections: CONNECTIONS,
    pipeline,
    keys: KEYS,
    seconds: ROUND_SECONDS * scale,
  };
  await until(() => restorableUntilMs(archived) > 0, 'the base backup');
  const warmUp = ({ port }: HoldfastServer): Promise<LoadResult> =>
    runLoad({ ...writes, port, seconds: warmUpSeconds });
  const plainRound = async (): Promise<number> =>
    (await runLoad({ ...writes, port: plain.port })).perSecond;
  await warmUp(plain);
  const without = [await plainRound()];
  // The light load runs before the full load, because a process seldom returns memory.
  const light = await archivedRound(archived, { ...writes, maxPerSecond: without[0] / 10 });
  const warm = await warmUp(archived);
  const full = [await archivedRound(archived, writes)];
  while (full.length < rounds) {
    progress(`archive, P${pipeline}: round ${full.length + 1}`);
    without.push(await plainRound());
    full.push(await archivedRound(archived, writes));
  }
  await Promise.all([archived.stop(), plain.stop()]);
  const written = [light, warm, ...full].reduce((sum, round) => sum + round.commands, 0);
  const replayed = written / (await replaySeconds(directory));
  const all = (figure: keyof ArchivedRound): number[] => full.map((round) => round[figure]);
  const perSecond = median(all('perSecond'));
  return {
    'Writes/s without archiving': formatNumber(median(without)),
    'Writes/s with archiving': formatNumber(perSecond),
    'With ÷ without': ratio(median(all('perSecond').map((rate, at) => rate / without[at])), 1),
    "Archiver's share of CPU time, %": formatNumber(100 * median(all('cpuShare'))),
    'Longest lag, s': formatNumber(Math.max(...all('longestLagMs')) / 1000),
    'Replayed writes/s': formatNumber(replayed),
    'Replay ÷ original writes': ratio(replayed, perSecond),
    'Full load ÷ light load': ratio(perSecond, light.perSecond),
    "Archiver's memory, light load": mebibytes(light.peakBytes),
    "Archiver's memory, full load": mebibytes(Math.max(...all('peakBytes'))),
  };
}

async function archivedRound(server: HoldfastServer, writes: Writes): Promise<ArchivedRound> {
  const { pid } = server.cluster.archiving;
  if (pid === null) throw new Error('the archiver is not running');
  const totalNs = (): number => server.pids().reduce((sum, one) => sum + cpuNanoseconds(one), 0);
  const [ownBeforeNs, totalBeforeNs] = [cpuNanoseconds(pid), totalNs()];
  let [longestLagMs, peakBytes, archivedMs] = [0, 0, restorableUntilMs(server)];
  const sampler = setInterval(() => {
    archivedMs = Math.max(archivedMs, restorableUntilMs(server));
    longestLagMs = Math.max(longestLagMs, Date.now() - archivedMs);
    peakBytes = Math.max(peakBytes, residentBytes(pid));
  }, SAMPLE_MS);
  const result = await runLoad({ ...writes, port: server.port }).finally(() =>
    clearInterval(sampler),
  );
  const cpuShare = (cpuNanoseconds(pid) - ownBeforeNs) / (totalNs() - totalBeforeNs);
  if (server.cluster.archiving.status?.gaps.length) throw new Error('the archive has a gap');
  return { ...result, cpuShare, longestLagMs, peakBytes };
}

/** Returns 0 if no time is restorable, or the archiver did not respond. */
function restorableUntilMs({ cluster }: HoldfastServer): number {
  return cluster.archiving.status?.windows.at(-1)?.toMs ?? 0;
}

async function replaySeconds(directory: string): Promise<number> {
  const path = join(directory, 'volume.backups');
  const from: Access = { store: { kind: 'folder', path }, encryptionKeyFile: '' };
  const { report, seconds } = await runBackupJob(directory, {
    ...from,
    task: 'replay',
    from,
    cluster: 'bench',
    clusterId: '',
    target: { time: 'latest', base: '', indexes: {} },
    backup: 'replayed',
    memoryBytes: 0,
  });
  if (report.type !== 'backup') throw new Error(JSON.stringify(report));
  return seconds;
}
