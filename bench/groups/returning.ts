/**
 * Checks that restart and rejoin times scale linearly with the data size. The shard's only data member is filled,
 * killed, and then loses its disk. The machine therefore needs memory for only one keyspace, and the shard is
 * unavailable until that member is back.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '#base/testing/eventually.ts';
import { fill } from '#bench/load/run.ts';
import { formatNumber, mebibytes, table } from '#bench/measure/markdown.ts';
import { residentBytes } from '#bench/measure/process-memory.ts';
import { holdfast, type HoldfastServer } from '#bench/servers/holdfast.ts';
import { integer } from '#bench/servers/request.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

interface Content {
  readonly keys: number;
  readonly valueBytes: number;
}

const CONTENTS: Readonly<Record<string, Content>> = {
  '1gb': { keys: 1_000_000, valueBytes: 1000 },
  '10gb': { keys: 10_000_000, valueBytes: 1000 },
  'small-10m': { keys: 10_000_000, valueBytes: 16 },
  'small-100m': { keys: 100_000_000, valueBytes: 16 },
};
const POLL_MS = 100;
const HEAD = [
  'keys',
  'value bytes',
  'fill, s',
  'resident',
  'restart after kill -9, s',
  'rejoin, s',
];

export const returning: Group = { name: 'returning', usual: [], all: Object.keys(CONTENTS), run };

async function run({ settings, cases, directory }: GroupContext): Promise<string> {
  const rows: string[][] = [];
  for (const name of cases) {
    const kind = holdfast({ title: name, voters: 3, withoutReplica: true, durability: 'sync' });
    const server = await kind.start(directory);
    try {
      const { keys, valueBytes } = CONTENTS[name];
      rows.push(await row(server, directory, { keys: scaled(keys, settings), valueBytes }));
    } finally {
      await server.stop();
      rmSync(directory, { recursive: true, force: true });
    }
  }
  return `One data member and two log members. Times are until all keys are served again.\n\n${table(HEAD, rows)}`;
}

async function row(
  server: HoldfastServer,
  directory: string,
  { keys, valueBytes }: Content,
): Promise<string[]> {
  const { cluster } = server;
  const name = cluster.members().find(({ kind }) => kind === 'data')?.name ?? '';
  const fillSeconds = await secondsOf('fill', () =>
    fill(server, [`SET key:__next_int__ ${'x'.repeat(valueBytes)}`], keys, keys),
  );
  const resident = mebibytes(residentBytes(server.pidAt(server.port)));
  const comeBack = async (meanwhile: () => void): Promise<void> => {
    const killedMs = performance.now();
    cluster.kill(name, 'SIGKILL');
    meanwhile();
    const isBack = async (): Promise<boolean> =>
      server.startedMs(name) > killedMs && (await hasKeys(server, keys));
    await until(isBack, `${name} to return`, POLL_MS);
  };
  const restartSeconds = await secondsOf('restart', () => comeBack(() => undefined));
  const data = join(directory, 'bench', name, 'data');
  const rejoinSeconds = await secondsOf('rejoin', () =>
    comeBack(() => rmSync(data, { recursive: true, force: true })),
  );
  return [
    formatNumber(keys),
    formatNumber(valueBytes),
    fillSeconds,
    resident,
    restartSeconds,
    rejoinSeconds,
  ];
}

/** Returns true if the server accepts a write, which only a primary does, and has all keys. */
async function hasKeys(server: HoldfastServer, keys: number): Promise<boolean> {
  try {
    await integer(server, ['DEL', 'none']);
    return (await integer(server, ['DBSIZE'])) === keys;
  } catch {
    return false;
  }
}

async function secondsOf(what: string, step: () => Promise<unknown>): Promise<string> {
  const startMs = performance.now();
  await step();
  const seconds = formatNumber((performance.now() - startMs) / 1000);
  progress(`returning, ${what}: ${seconds} s`);
  return seconds;
}
