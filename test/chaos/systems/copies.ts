/**
 * Checks that the replicas, the standby and a restore from the archive hold the data of the primaries. Clusters are
 * compared through ordinary commands, so the result does not rest on Holdfast's own digests or on `holdfast compare`.
 */
import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command, Connection, Value } from '#clients/redis/connection.ts';
import { infoField } from '#clients/redis/info.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { clusterFiles } from '#local/files.ts';
import { LOOPBACK } from '#local/ports.ts';
import { EXIT_WITH_PARENT } from '#local/programs.ts';
import { GROUP, INDEXES, PREFIX, WORKLOADS } from '../load/workloads.ts';
import type { Timeline } from '../report/timeline.ts';
import { eventually } from './system.ts';

const RESTORED_PORT = 9000;
const SEARCH_RANGES = 20;

export interface Copies {
  readonly timeline: Timeline;
  readonly hasTiering: boolean;
  readonly main: LocalCluster;
  readonly standby: LocalCluster;
  /** The arguments of `holdfast restore`. */
  readonly restore: readonly string[];
  readonly restoreInto: string;
  readonly logIn: (address: string, ca: string) => Promise<Connection>;
}

interface Contents {
  /** The digest of each key's value. */
  readonly digests: ReadonlyMap<string, string>;
  /** A search that did not return the matching documents, or ''. */
  readonly wrongSearch: string;
  readonly hasDocuments: boolean;
  readonly hasColdValues: boolean;
}

export async function compareCopies(copies: Copies): Promise<void> {
  const { timeline, main, standby } = copies;
  const read = async (
    name: string,
    ca: string | null,
    primaries: () => Promise<string[]>,
  ): Promise<Contents> => {
    const results: Contents[] = [];
    await eventually(`the data of ${name}`, async () => {
      const connections = await Promise.all(
        (await primaries()).map((one) => copies.logIn(one, ca ?? '')),
      );
      results.push(
        await contentsOf(connections).finally(() => connections.forEach((one) => one.close())),
      );
      return '';
    });
    return results[0];
  };
  const expected = await read('the cluster', main.ca, () => primariesOf(main));
  const judge = (name: string, found: Contents): void => {
    const fault = difference(expected, found) || found.wrongSearch;
    const searches = found.hasDocuments ? ', and its searches match them' : '';
    if (fault !== '') timeline.violation(`${name}: ${fault}`);
    else
      timeline.pass(
        `${name} holds ${found === expected ? '' : 'the same '}${found.digests.size} keys${searches}.`,
      );
  };
  judge('The cluster', expected);
  if (copies.hasTiering && !expected.hasColdValues)
    timeline.violation('the run has spilled no value');
  await eventually('equal digests within each shard', () => digestDifference(main));
  timeline.pass('Each replica has the digest of its primary.');
  judge('The standby', await read('the standby', standby.ca, () => primariesOf(standby)));
  await withRestored(copies, async (ca) => {
    const primaries = (): Promise<string[]> => Promise.resolve([`${LOOPBACK}:${RESTORED_PORT}`]);
    judge('A restore from the archive', await read('the restored cluster', ca, primaries));
  });
}

export async function primariesOf(cluster: LocalCluster): Promise<string[]> {
  const shards = new Set(cluster.members().map(({ shard }) => shard));
  const names = await Promise.all([...shards].map((shard) => cluster.primaryOf(shard)));
  if (names.includes(null)) throw new Error(`a shard of ${cluster.name} has no primary`);
  return cluster
    .members()
    .flatMap(({ name, ports }) => (names.includes(name) ? `${LOOPBACK}:${ports.client}` : []));
}

async function digestDifference(cluster: LocalCluster): Promise<string> {
  const members = cluster.members().filter(({ kind }) => kind === 'data');
  const digests = await Promise.all(
    members.map(async ({ name, shard }) => `${shard} ${(await cluster.digestOf(name)).digest}`),
  );
  const shards = new Set(members.map(({ shard }) => shard));
  return new Set(digests).size === shards.size ? '' : digests.join(', ');
}

function difference({ digests: expected }: Contents, { digests: found }: Contents): string {
  const keys = [...new Set([...expected.keys(), ...found.keys()])];
  const differing = keys.filter((key) => expected.get(key) !== found.get(key));
  return differing.length === 0
    ? ''
    : `${differing.length} keys differ, such as ${differing.slice(0, 5).join(', ')}`;
}

function readsOf(key: string): readonly Command[] {
  const type = key.slice(PREFIX.length).split(':')[0];
  if (type in INDEXES) return WORKLOADS.documents.read(key).commands;
  if (type === 'queue') return [['LRANGE', key, 0, -1]];
  return type === 'stream'
    ? [
        ['XRANGE', key, '-', '+'],
        ['XPENDING', key, GROUP],
        ['XINFO', 'GROUPS', key],
      ]
    : [['GET', key]];
}

/** Yields all keys of one primary, except those of the change capture. */
export async function* scanApplication(connection: Connection): AsyncGenerator<string[]> {
  let cursor = '0';
  do {
    const [next, keys] = await connection.call<[string, string[]]>(['SCAN', cursor, 'COUNT', 200]);
    yield keys.filter((key) => !key.startsWith('__changes__:'));
    cursor = next;
  } while (cursor !== '0');
}

/** Reads all keys from the primaries of a cluster. */
async function contentsOf(primaries: readonly Connection[]): Promise<Contents> {
  const digests = new Map<string, string>();
  let hasColdValues = false;
  const values = new Map<string, number>();
  for (const connection of primaries) {
    for await (const keys of scanApplication(connection)) {
      const readKey = async (key: string): Promise<void> => {
        const reads = [...readsOf(key), ['PEXPIRETIME', key]];
        const replies = await Promise.all(reads.map((one) => connection.call<Value>(one)));
        digests.set(key, hash('sha256', JSON.stringify(replies)));
        if (/:(?:hash|json):/.test(key))
          values.set(key, WORKLOADS.documents.read(key).resultOf(replies[0])[0]);
      };
      await Promise.all(keys.map(readKey));
    }
    const coldBytes = Number(
      infoField(await connection.call(['INFO', 'everything']), 'tier_cold_bytes') ?? 0,
    );
    hasColdValues ||= coldBytes > 0;
  }
  return {
    digests,
    hasDocuments: values.size > 0,
    hasColdValues,
    wrongSearch: await wrongSearch(primaries[0], values),
  };
}

/** Each range of values must return exactly the documents that have such a value. */
async function wrongSearch(
  connection: Connection,
  values: ReadonlyMap<string, number>,
): Promise<string> {
  const width = Math.ceil(
    (values.values().reduce((a, b) => Math.max(a, b), 0) + 1) / SEARCH_RANGES,
  );
  for (const [type, { name }] of Object.entries(INDEXES)) {
    for (let range = 0; range < SEARCH_RANGES; range++) {
      const query = `@value:[${range * width} ${(range + 1) * width - 1}]`;
      const [, ...found] = await connection.call<string[]>([
        'FT.SEARCH',
        name,
        query,
        'NOCONTENT',
        'LIMIT',
        0,
        10_000,
      ]);
      const expected = [...values].flatMap(([key, value]) =>
        key.startsWith(`${PREFIX}${type}:`) && Math.floor(value / width) === range ? key : [],
      );
      if (found.toSorted().join() === expected.toSorted().join()) continue;
      return `FT.SEARCH ${name} ${query} returned ${found.length} keys, which are not the expected ${expected.length}`;
    }
  }
  return '';
}

async function withRestored(
  { restore, restoreInto }: Copies,
  use: (ca: string) => Promise<void>,
): Promise<void> {
  const cli = join(process.env['HOLDFAST_PROGRAMS'] ?? '', 'cli/main.js');
  const args = ['restore', ...restore, '--data', restoreInto, '--base-port', `${RESTORED_PORT}`];
  const child = spawn(process.execPath, ['--import', EXIT_WITH_PARENT, cli, ...args]);
  const exited = once(child, 'exit');
  let output = '';
  try {
    await new Promise((resolve, reject) => {
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (chunk) => {
          output += String(chunk);
          if (output.includes('Running until Ctrl-C')) resolve(null);
        });
      }
      child.on('close', () => reject(new Error(`the restore failed: ${output}`)));
    });
    await use(readFileSync(clusterFiles(restoreInto, 'restored').caForClients, 'utf8'));
  } finally {
    child.kill();
    await exited;
  }
}
