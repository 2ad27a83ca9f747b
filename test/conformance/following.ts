/** Runs a replicator in the test's process, between a real source and real members. */
import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, onTestFinished, vi } from 'vitest';
import type { ClusterAccess } from '#protocol/backup/task.ts';
import { type Endpoint, urlEndpoint } from '#clients/redis/endpoint.ts';
import { compareEndpoints } from '#copy/compare.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { clusterFiles } from '#local/files.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import {
  FENCE_TOKEN_PREFIX,
  type RedisSourceConfig,
  type ReplicatorConfig,
} from '#protocol/replicator/config.ts';
import type { CutoverResult, ReplicatorStatus, StopReason } from '#protocol/replicator/status.ts';
import { RedisSource } from '#replicator/redis/source.ts';
import { ReplicatorService } from '#replicator/runtime/service.ts';
import { readOptional } from '#replicator/spool/files.ts';
import { RedisConnection } from './redis-server.ts';
import {
  type SourceNode,
  type SourceOptions,
  startSource,
  type TestSource,
} from './redis-sources.ts';

export async function untilMatch(read: () => unknown, expected: object): Promise<void> {
  const check = async (): Promise<void> => {
    const found = await read();
    expect(found, `The last value was ${JSON.stringify(found)}`).toMatchObject(expected);
  };
  await vi.waitFor(check, { timeout: 40_000 });
}

async function expectSameKeys(source: Endpoint, target: Endpoint): Promise<void> {
  expect((await compareEndpoints(source, target)).examples).toEqual([]);
}

export async function startTestSource(options: SourceOptions): Promise<TestSource> {
  const source = await startSource(options);
  onTestFinished(() => source.stop());
  return source;
}

export function run(node: SourceNode, ...commands: string[]): Promise<string[]> {
  return node.client.pipeline(commands.map((command) => command.split(' ')));
}

/** The target is in cluster mode if it has several shards. */
export async function follow(
  { config }: TestSource,
  { shards = 1, spoolBytes = config.spool.maxBytes, changeCaptures = [] as object[] } = {},
): Promise<Follower> {
  const directory = await mkdtemp(join(tmpdir(), 'holdfast-follow-'));
  const follower = new Follower(
    { ...config, spool: { ...config.spool, maxBytes: spoolBytes } },
    directory,
    shards,
    changeCaptures,
  );
  onTestFinished(async () => {
    await follower.stopReplicator();
    await follower.cluster.stop();
    await rm(directory, { recursive: true });
  });
  await follower.cluster.start();
  return follower;
}

export class Follower {
  readonly cluster: LocalCluster;
  stopReplicator = (): Promise<void> => Promise.resolve();
  readonly #source: RedisSourceConfig;
  readonly #directory: string;
  #service: ReplicatorService | undefined;

  constructor(
    source: RedisSourceConfig,
    directory: string,
    shards: number,
    changeCaptures: object[] = [],
  ) {
    const manifest = `{apiVersion: holdfast.dev/v1alpha1, kind: MemoryCluster, metadata: {name: shop},
      spec: {numShards: ${shards}, numReplicasPerShard: 0, clusterMode: ${shards > 1}, tlsEnabled: false, engineVersion: "7.3",
        changeCaptures: ${JSON.stringify(changeCaptures)}}}`;
    const [definition] = defineClusters(parseManifests('test', manifest));
    this.#source = source;
    this.#directory = directory;
    this.cluster = new LocalCluster({
      definition,
      directory,
      basePort: 0,
      bringContent: (access) => this.#seed(access),
    });
  }

  async restart(meanwhile: () => Promise<void>): Promise<void> {
    await this.stopReplicator();
    await meanwhile();
    this.#startReplicator();
  }

  async cutover(): Promise<CutoverResult | undefined> {
    return await this.#service?.cutover();
  }

  /** Runs the check of a promotion without options. */
  async fenceIfIdle(): Promise<CutoverResult | undefined> {
    return await this.#service?.cutover(await this.#token());
  }

  status(): ReplicatorStatus | undefined {
    return this.#service?.status();
  }

  async fence(token?: string): Promise<CutoverResult | undefined> {
    return await this.#service?.fence(token ?? (await this.#token()));
  }

  async unfence(): Promise<void> {
    await this.#service?.unfence(await this.#token());
  }

  /** Returns the reply of each shard. */
  call(...command: string[]): Promise<string[]> {
    const replies = this.cluster.endpoints.map(async ({ port }) => {
      const client = await RedisConnection.open(port);
      return await client.call(...command).finally(() => client.close());
    });
    return Promise.all(replies);
  }

  async untilReady(): Promise<void> {
    await untilMatch(() => this.cutover(), { result: 'ready' });
  }

  async untilStopped(): Promise<StopReason | null | undefined> {
    await untilMatch(() => this.#service?.status(), { phase: 'stopped' });
    return this.#service?.status().stopReason;
  }

  async expectEqual({ port }: SourceNode): Promise<void> {
    await this.untilReady();
    const password = await readOptional(this.#source.login.passwordFile);
    const source = urlEndpoint(`redis://127.0.0.1:${port}`, { password });
    const target = urlEndpoint(`redis://127.0.0.1:${this.cluster.endpoints[0].port}`);
    await expectSameKeys(source, target);
  }

  async get(key: string): Promise<string | null> {
    const replies = await this.call('GET', key);
    return replies.find((reply) => reply.startsWith('$'))?.split('\r\n')[1] ?? null;
  }

  async #token(): Promise<string> {
    const key = await readFile(this.#source.spool.keyFile, 'utf8');
    return createHash('sha256').update(`${FENCE_TOKEN_PREFIX}${key}`).digest('hex');
  }

  async #seed(access: ClusterAccess): Promise<void> {
    const config: ReplicatorConfig = {
      stage: 'seed',
      epoch: 1,
      source: this.#source,
      cluster: { ...access, tlsDir: clusterFiles(this.#directory, 'shop').replicator.tls },
      clusterMode: access.shards.length > 1,
      engineVersion: '7.3',
      maxmemoryBytes: 2 ** 30,
      listen: { host: '127.0.0.1', port: 0 },
    };
    await writeFile(join(this.#directory, 'config.json'), JSON.stringify(config));
    this.#startReplicator();
    await untilMatch(() => this.#service?.status(), { phase: 'seeded' });
  }

  #startReplicator(): void {
    const path = join(this.#directory, 'config.json');
    const stopping = new AbortController();
    this.#service = new ReplicatorService(
      path,
      (context) => new RedisSource(this.#source, context),
      pino({ enabled: false }),
    );
    const running = this.#service.run(stopping.signal);
    this.stopReplicator = () => {
      stopping.abort();
      return running;
    };
  }
}
