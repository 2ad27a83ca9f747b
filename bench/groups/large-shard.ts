/**
 * Fills one member that has the widest address unit with 15 GiB, and checks every value before and after a snapshot and
 * a crash. It needs 17 GiB of memory and 32 GiB of disk; `--scale` selects another size.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '#base/testing/eventually.ts';
import { CheckedConnection, type Exchange } from '#bench/load/exchange.ts';
import { MixedData, PART_BYTES } from '#bench/load/mixed-data.ts';
import { formatNumber, mebibytes, table } from '#bench/measure/markdown.ts';
import { residentBytes } from '#bench/measure/process-memory.ts';
import { holdfast, type HoldfastServer } from '#bench/servers/holdfast.ts';
import { adminOf, crash, takeSnapshot } from '#bench/servers/member-steps.ts';
import { infoNumber, integer, request } from '#bench/servers/request.ts';
import { maxDataBytes } from '#protocol/config/address-unit.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

const DATA_BYTES = 15 * 2 ** 30;
/** After the snapshot, every part with such a number is overwritten, so that the restart also replays a log. */
const OVERWRITTEN_EVERY = 30;
const POLL_MS = 200;
const PING_MS = 20;

const KIND = holdfast({
  title: 'Holdfast',
  voters: 1,
  durability: 'async',
  memory: '200Gi',
  // The only snapshot is the requested one, which saves disk space.
  nodeOptions: {
    maxmemory: maxDataBytes(32),
    snapshotLogBytes: 64 * 2 ** 30,
    snapshotLogPercent: 0,
  },
});

export const largeShard: Group = { name: 'large-shard', usual: [], all: ['15g'], run };

async function run({ settings, directory }: GroupContext): Promise<string> {
  const parts = Array.from({ length: scaled(DATA_BYTES / PART_BYTES, settings) }, (_, i) => i);
  const overwritten = parts.filter((part) => part % OVERWRITTEN_EVERY === 0);
  const data = new MixedData();
  const server = await KIND.start(directory);
  const rows: string[][] = [];
  const stage = async (name: string, work: () => Promise<string | void>): Promise<void> => {
    const startMs = performance.now();
    const remark = (await work()) ?? '';
    const seconds = formatNumber((performance.now() - startMs) / 1000);
    const sizes = [await infoNumber(server, 'used_memory'), residentBytes(server.pids()[0])];
    const row = [name, seconds, ...sizes.map(mebibytes), remark];
    progress(`large-shard: ${row.join(', ')}`);
    rows.push(row);
  };
  const verify = async (changed: readonly number[]): Promise<string> => {
    const keys = await send(
      server,
      parts,
      (part) => data.part(part, Number(changed.includes(part))).reads,
    );
    const found = await integer(server, ['DBSIZE']);
    if (found !== keys) throw new Error(`the shard has ${found} keys instead of ${keys}`);
    return `${keys.toLocaleString('en')} keys`;
  };
  try {
    const unit = await infoNumber(server, 'mem_address_unit');
    await stage('fill', async () => {
      await send(server, parts, (part) => data.part(part).writes);
    });
    await stage('verify', () => verify([]));
    await stage('snapshot', async () => `file of ${mebibytes(await takeSnapshot(server))}`);
    await stage('overwrite', async () => {
      await send(server, overwritten, (part) => data.part(part, 1).writes);
    });
    const digests: string[] = [];
    const digest = () =>
      withLongestPing(server, async () => void digests.push(await digestOf(server)));
    await stage('digest', digest);
    await stage('`kill -9` and restart', async () => {
      await crash(server);
    });
    await stage('verify', () => verify(overwritten));
    await stage('digest', digest);
    if (digests[0] !== digests[1]) throw new Error('the restart changed the digest');
    const head = ['', 'seconds', '`used_memory`', 'resident', ''];
    return `One voter with the ${unit}-byte address unit. Strings of up to 16 MiB and collections, all compared byte for byte.\n\n${table(head, rows)}`;
  } finally {
    await server.stop();
  }
}

/** Sends the commands of each part and checks their replies. Returns the number of commands. */
async function send(
  server: HoldfastServer,
  parts: readonly number[],
  exchangesOf: (part: number) => readonly Exchange[],
): Promise<number> {
  const connection = new CheckedConnection(server);
  let count = 0;
  try {
    for (const part of parts) {
      const exchanges = exchangesOf(part);
      await connection.run(exchanges);
      count += exchanges.length;
    }
  } finally {
    connection.close();
  }
  return count;
}

/** The member returns a digest only when all writes are committed. After a timeout, the next request continues. */
async function digestOf(server: HoldfastServer): Promise<string> {
  let digest = '';
  const ask = async (): Promise<boolean> => {
    digest =
      (
        await adminOf(server)
          .digest()
          .catch(() => null)
      )?.digest ?? '';
    return digest !== '';
  };
  await until(ask, 'a digest', POLL_MS);
  return digest;
}

async function withLongestPing(server: HoldfastServer, work: () => Promise<void>): Promise<string> {
  const working = work().then(() => true);
  let longestMs = 0;
  do {
    const startMs = performance.now();
    await request(server, ['PING']);
    longestMs = Math.max(longestMs, performance.now() - startMs);
  } while (!(await Promise.race([working, sleep(PING_MS, false)])));
  return `longest PING ${formatNumber(longestMs)} ms`;
}
