/** Takes an archived cluster under load through failovers, resharding, killed archivers and a bucket outage. */
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { expect, vi } from 'vitest';
import type { ArchiverStatus, Period } from '#protocol/backup/archiver.ts';
import { TEST_KEYS } from '#backup/store/testing/s3-access.ts';
import { type S3Options, S3Server } from '#backup/store/testing/s3-server.ts';
import type { Prng } from '#base/prng.ts';
import { LocalCluster } from '#local/cluster.ts';
import { type ClusterDefinition, defineClusters } from '#local/definition.ts';
import { loadManifests } from '#local/manifest/manifest.ts';
import { ARCHIVED, PATIENTLY, writeManifest } from './commands.ts';
import { STATIC_KEYS, type Timing } from './model.ts';
import { connect, Writer } from './writer.ts';

export const ENCRYPTION_KEY = `first ${'5a'.repeat(32)}\n`;
const WRITERS = 12;

export interface Recording {
  /** From the start of the load until the cluster was stopped. */
  readonly period: Period;
  readonly writers: readonly Writer[];
  /** Change `n` created the index `index-n`. */
  readonly indexes: readonly Timing[];
  readonly status: ArchiverStatus | null;
  /** The messages about the archive that the user saw. */
  readonly messages: readonly string[];
}

export function bucketIn(folder: string): S3Options {
  return { folder: join(folder, 's3'), buckets: ['backups'] };
}

export class FaultRun {
  readonly #folder: string;
  readonly #random: Prng;
  readonly #cluster: LocalCluster;
  readonly #writers: Writer[] = [];
  readonly #indexes: Timing[] = [];
  readonly #messages: string[] = [];
  readonly #load = new AbortController();
  #s3: S3Server;

  constructor(folder: string, s3: S3Server, random: Prng) {
    this.#folder = folder;
    this.#s3 = s3;
    this.#random = random;
    this.#cluster = new LocalCluster({
      definition: this.#definition({ numShards: 3 }),
      directory: join(folder, 'data'),
      basePort: 0,
      readyWithinMs: PATIENTLY.timeout,
      // Frequent checkpoints give the replay digests to verify, and the members a reason to compact their logs.
      nodeOptions: { snapshotLogBytes: 128 * 1024 },
      onEvent: (event) => {
        if (event.type === 'archive') this.#messages.push(event.message);
      },
    });
  }

  /** Afterward, the cluster is stopped and the bucket is reachable. */
  async record(): Promise<Recording> {
    const cluster = this.#cluster;
    await cluster.start();
    await this.#writeStaticKeys();
    await this.#reshape(3);
    await vi.waitUntil(() => cluster.archiving.status?.windows.length === 1, PATIENTLY);
    const fromMs = Date.now();
    for (let at = 0; at < WRITERS; at++) this.#writers.push(new Writer(cluster, `writer-${at}`));
    const writing = this.#writers.map((writer) => writer.run(this.#load.signal));
    await this.#createIndex();
    await this.#killPrimary(3);
    await this.#killArchiver();
    await this.#growDuringOutage();
    await this.#createIndex();
    await this.#shrinkWithCrashes();
    await this.#createIndex();
    this.#load.abort();
    await Promise.all(writing);
    const period = { fromMs, toMs: Date.now() };
    const { status } = cluster.archiving;
    await cluster.stop();
    return {
      period,
      status,
      writers: this.#writers,
      indexes: this.#indexes,
      messages: this.#messages,
    };
  }

  async close(): Promise<void> {
    this.#load.abort();
    await this.#cluster.stop();
    await this.#s3.kill();
  }

  /** Writes continue without the bucket, but the error is reported and new shards get no slots. */
  async #growDuringOutage(): Promise<void> {
    await this.#s3.kill();
    await this.#reshape(5);
    await vi.waitFor(() => expectTwoEmptyShards(this.#cluster), PATIENTLY);
    await vi.waitUntil(
      () => this.#messages.some((text) => text.includes('s3://backups')),
      PATIENTLY,
    );
    await this.#untilWritten();
    await vi.waitFor(() => expectTwoEmptyShards(this.#cluster), PATIENTLY);
    this.#s3 = await S3Server.start({ ...bucketIn(this.#folder), port: this.#s3.port });
    await this.#cluster.settled();
  }

  async #shrinkWithCrashes(): Promise<void> {
    const migrations = (): number => this.#writers.flatMap((writer) => writer.migrations).length;
    const before = migrations();
    await this.#reshape(2);
    await vi.waitUntil(() => migrations() > before, PATIENTLY);
    await this.#killArchiver();
    await this.#killPrimary(2);
    await this.#cluster.settled();
  }

  /** Kills the primary of one of the first shards. */
  async #killPrimary(shards: number): Promise<void> {
    const shard = `000${1 + this.#random.below(shards)}`;
    const primary = await vi.waitUntil(() => this.#cluster.primaryOf(shard), PATIENTLY);
    this.#cluster.kill(primary, 'SIGKILL');
    await this.#untilWritten();
  }

  async #killArchiver(): Promise<void> {
    process.kill(await vi.waitUntil(() => this.#cluster.archiving.pid, PATIENTLY), 'SIGKILL');
  }

  async #createIndex(): Promise<void> {
    const name = `index-${this.#indexes.length + 1}`;
    const schema = 'ON JSON PREFIX 1 doc: SCHEMA $.count AS count NUMERIC'.split(' ');
    const earliestMs = Date.now();
    await vi.waitFor(async () => {
      const primary = await this.#cluster.primaryOf('0001');
      const [{ ports }] = this.#cluster.members().filter((member) => member.name === primary);
      const client = connect(ports.client);
      const reply = await client.call('FT.CREATE', name, ...schema).then(String, String);
      client.disconnect();
      if (!/^OK$|already exists/.test(reply)) throw new Error(reply);
    }, PATIENTLY);
    this.#indexes.push({ earliestMs, acknowledgedMs: Date.now() + 1 });
    await this.#untilWritten();
  }

  /** Waits until every writer has completed a few more steps. */
  async #untilWritten(): Promise<void> {
    const goals = this.#writers.map(({ steps }) => steps.length + 4);
    await vi.waitUntil(
      () => this.#writers.every(({ steps }, at) => steps.length >= goals[at]),
      PATIENTLY,
    );
  }

  async #writeStaticKeys(): Promise<void> {
    const client = new Cluster(this.#cluster.endpoints).on('error', () => {});
    const write = (): Promise<unknown> =>
      Promise.all(STATIC_KEYS.map((key) => client.set(key, key)));
    await vi.waitFor(write, PATIENTLY).finally(() => client.disconnect());
  }

  async #reshape(numShards: number): Promise<void> {
    await this.#cluster.follow(this.#definition({ ...ARCHIVED, numShards }));
  }

  #definition(spec: object): ClusterDefinition {
    const s3 = {
      bucket: 'backups',
      endpoint: this.#s3.endpoint,
      pathStyle: true,
      secretName: 'bucket',
    };
    const backups = { s3, encryption: { secretName: 'keys' } };
    const secrets = { bucket: TEST_KEYS, keys: { key: ENCRYPTION_KEY } };
    const path = writeManifest(this.#folder, 'shop', { ...spec, backups }, secrets);
    return defineClusters(loadManifests([path]))[0];
  }
}

function expectTwoEmptyShards({ observation }: LocalCluster): void {
  const added = observation?.shards.slice(3);
  expect(added?.map(({ primary }) => primary?.status.slots)).toEqual([[], []]);
}
