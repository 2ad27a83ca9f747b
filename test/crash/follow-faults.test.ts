/**
 * Interrupts live migrations with seeded faults on both sides, during the copy, the stream and the promotion.
 * A promotion must either leave equal databases or fail. FOLLOW_KEYS sets the size of the first source.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Prng } from '#base/prng.ts';
import { scaled, SEED } from '#base/testing/seeds.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { clusterFiles, removeFile, writeFile } from '#local/files.ts';
import { hasServer } from '../conformance/oracles.ts';
import { RedisConnection } from '../conformance/redis-server.ts';
import { type SourceOptions, startSource, type TestSource } from '../conformance/redis-sources.ts';
import { contentsOf, differingKeys, fill } from './follow-redis/contents.ts';
import {
  forgetSourcePrimary,
  killReplicator,
  killSourcePrimary,
  primariesOf,
  specFor,
  TAGS,
  untilReplicated,
} from './follow-redis/faults.ts';
import {
  call,
  dataFolder,
  holdfast,
  localCluster,
  PASSWORD,
  PATIENTLY,
} from './follow-redis/target.ts';
import { Writer } from './follow-redis/writer.ts';

const SMALL_KEYS = 6000;
const KEYS = Number(process.env['FOLLOW_KEYS'] ?? SMALL_KEYS);
const FAULTS = scaled(4, 10);
const SERVERS = (['redis-server', 'redis-8.8', 'valkey-9.1'] as const).filter(hasServer);
const LONG = { timeout: 1_200_000 };

class Migration {
  readonly directory = dataFolder();
  readonly source: TestSource;
  readonly target: LocalCluster;
  readonly #random: Prng;
  /** The current primaries of the source. */
  readonly #ports: number[];
  readonly #writers: Writer[];
  readonly #patience: typeof PATIENTLY;

  private constructor(source: TestSource, random: Prng, keys: number) {
    // A killed member reloads its keys.
    this.#patience = { ...PATIENTLY, timeout: PATIENTLY.timeout + keys / 4 };
    this.source = source;
    this.#random = random;
    this.#ports = source.primaries.map(({ port }) => port);
    this.#writers = this.#ports.map((port, at) => new Writer(port, TAGS[at]));
    const isStandalone = source.primaries.length === 1;
    const spec = { ...specFor(source), ...(isStandalone && { clusterMode: false, numShards: 1 }) };
    this.target = localCluster(this.directory, 'shop', spec);
    onTestFinished(async () => {
      await this.stopWriters();
    });
  }

  static async start(
    mode: NonNullable<SourceOptions['mode']>,
    keys: number,
    seed: number,
  ): Promise<Migration> {
    const random = new Prng(seed);
    const server = SERVERS[random.below(SERVERS.length)];
    console.log(`SEED=${SEED}: ${keys} keys on ${server} in ${mode} mode`);
    const source = await startSource({
      server,
      mode,
      hasReplicas: mode !== 'standalone',
      password: PASSWORD,
    });
    onTestFinished(() => source.stop());
    for (const [at, { port }] of source.primaries.entries())
      await fill(port, PASSWORD, TAGS[at], Math.ceil(keys / source.primaries.length));
    const migration = new Migration(source, random, keys);
    const { target } = migration;
    const interruptCopy = async (): Promise<void> => {
      await vi.waitUntil(
        () => !['checking', undefined].includes(target.following.status?.phase),
        PATIENTLY,
      );
      await (random.chance(0.5) ? killReplicator(target) : migration.#dropLinks());
    };
    await Promise.all([target.start(), interruptCopy()]);
    return migration;
  }

  caughtUp(): Promise<void> {
    return untilReplicated(this.target, this.#writers, this.#patience);
  }

  /** Some faults follow each other without a recovery in between. */
  async injectFaults(count: number): Promise<void> {
    for (let done = 0; done < count; done++) {
      await this.injectFault();
      if (this.#random.chance(0.6)) await this.caughtUp();
    }
  }

  async injectFault(): Promise<void> {
    const kind = this.#random.below(3);
    if (kind === 0) {
      await killReplicator(this.target);
      return;
    }
    if (kind === 1) {
      await this.#dropLinks();
      return;
    }
    const primaries = await primariesOf(this.target, this.#patience);
    this.target.kill(primaries[this.#random.below(primaries.length)], 'SIGKILL');
  }

  async failOverSource(): Promise<void> {
    await this.caughtUp();
    await killSourcePrimary(this.source);
    await this.#writers[0].stop();
    this.#ports[0] = this.source.replicas[0].port;
    this.#writers[0] = new Writer(this.#ports[0], TAGS[0]);
  }

  stopWriters(): Promise<unknown[]> {
    return Promise.all(this.#writers.map((writer) => writer.stop()));
  }

  promote(...flags: string[]): Promise<string> {
    return holdfast(this.directory, 'promote', 'shop', '--yes', ...flags);
  }

  /** Returns the number of keys in the source, and the first keys that differ in the target. */
  async compare(): Promise<{ keys: number; differing: string[] }> {
    const expected = await contentsOf(this.#ports, PASSWORD);
    // A member that was killed last may still be recovering.
    const actual = await vi.waitFor(async () => {
      const primaries = await primariesOf(this.target);
      const members = this.target.members().filter(({ name }) => primaries.includes(name));
      return await contentsOf(members.map(({ ports }) => ports.client));
    }, LONG);
    return { keys: expected.size, differing: differingKeys(expected, actual).slice(0, 10) };
  }

  /** Disconnects the replicator and the source's own replicas. */
  async #dropLinks(): Promise<void> {
    for (const port of this.#ports) {
      const client = await RedisConnection.open(port);
      await client.pipeline([
        ['AUTH', PASSWORD],
        ['CLIENT', 'KILL', 'TYPE', 'replica'],
      ]);
      client.close();
    }
  }
}

test(
  'a fenced promotion of a cluster loses no write of clients that never stop',
  LONG,
  async () => {
    const migration = await Migration.start('cluster', KEYS, SEED);
    await migration.injectFaults(FAULTS);
    await migration.failOverSource();
    await migration.injectFaults(FAULTS);
    await migration.caughtUp();
    await forgetSourcePrimary(migration.source);
    const promoting = migration.promote('--fence');
    await vi.waitUntil(() => migration.target.following.status?.fence, PATIENTLY);
    await migration.injectFault();
    expect(await promoting).toContain('CONFIG SET min-replicas-to-write 0');
    for (const error of await migration.stopWriters())
      expect(String(error)).toMatch(/NOREPLICAS|EXECABORT/);
    const { keys, differing } = await migration.compare();
    expect(differing).toEqual([]);
    expect(keys).toBeGreaterThan(KEYS);
  },
);

test(
  'a default promotion has all writes of a source behind Sentinel, and fences it',
  LONG,
  async () => {
    const migration = await Migration.start('sentinel', SMALL_KEYS, SEED + 1);
    await migration.failOverSource();
    await migration.injectFaults(FAULTS);
    await migration.caughtUp();
    expect(await migration.stopWriters()).toEqual([null]);
    const [output] = await Promise.all([migration.promote(), migration.injectFault()]);
    expect(output).toContain('CONFIG SET min-replicas-to-write 0');
    const { keys, differing } = await migration.compare();
    expect(differing).toEqual([]);
    expect(keys).toBeGreaterThan(SMALL_KEYS);
  },
);

test('no promotion succeeds after the source has restarted empty', LONG, async () => {
  const migration = await Migration.start('standalone', SMALL_KEYS, SEED + 2);
  await migration.injectFaults(FAULTS);
  await migration.caughtUp();
  const [primary] = migration.source.primaries;
  await primary.stop();
  const empty = await startSource({ password: PASSWORD, options: { port: primary.port } });
  onTestFinished(() => empty.stop());
  await migration.injectFault();
  await expect(migration.promote('--fence')).rejects.toThrow(/not fenced.*possibly empty/s);
  expect(await empty.primaries[0].client.call('INCR', 'n')).toBe(':1\r\n');
  const { port } = migration.target.endpoints[0];
  await expect.poll(() => call(port, 'EXISTS', '{b}:old:1'), PATIENTLY).toBe(':1\r\n');
});

test(
  'a value above the limit delays following until the members have more memory',
  LONG,
  async () => {
    const source = await startSource({ password: PASSWORD });
    onTestFinished(() => source.stop());
    const { client } = source.primaries[0];
    const directory = dataFolder();
    const spec = { ...specFor(source), clusterMode: false, numShards: 1, numReplicasPerShard: 0 };
    const small = localCluster(directory, 'shop', spec);
    await small.start();
    await client.pipeline([
      ['INCR', 'n'],
      ['SETRANGE', 'large', String(36 << 20), 'x'],
      ['INCR', 'n'],
    ]);
    await expect
      .poll(() => small.following.condition?.message, PATIENTLY)
      .toMatch(/SETRANGE "large" is too large/);
    await small.stop();

    const large = localCluster(directory, 'shop', {
      ...spec,
      resources: { limits: { memory: '2Gi' } },
    });
    await large.start();
    await holdfast(directory, 'promote', 'shop', '--fence', '--yes');
    const { port } = large.endpoints[0];
    expect(await call(port, 'STRLEN', 'large')).toBe(`:${(36 << 20) + 1}\r\n`);
    expect(await call(port, 'INCR', 'n')).toBe(':3\r\n');
    expect(await client.call('INFO', 'stats')).toContain('sync_full:1\r\n');
  },
);

test(
  'a transaction above half the spool delays following until spoolSize is raised',
  LONG,
  async () => {
    const source = await startSource({ password: PASSWORD });
    onTestFinished(() => source.stop());
    const { client } = source.primaries[0];
    const directory = dataFolder();
    const withSpool = (spoolSize: string): LocalCluster =>
      localCluster(directory, 'shop', {
        follow: { redis: { ...specFor(source).follow.redis, spoolSize } },
        clusterMode: false,
      });
    const small = withSpool('4Mi');
    await small.start();
    const appends = Array.from({ length: 6 }, () => ['APPEND', 'large', 'x'.repeat(1 << 20)]);
    await client.pipeline([['INCR', 'n'], ['MULTI'], ...appends, ['EXEC'], ['INCR', 'n']]);
    await expect
      .poll(() => small.following.condition?.message, PATIENTLY)
      .toMatch(/half the spool/);
    expect(await call(small.endpoints[0].port, 'MGET', 'n', 'large')).toBe(
      '*2\r\n$1\r\n1\r\n$-1\r\n',
    );
    await small.stop();

    const large = withSpool('64Mi');
    await large.start();
    expect(await holdfast(directory, 'promote', 'shop', '--no-fence', '--yes')).toContain(
      'not fenced',
    );
    const { port } = large.endpoints[0];
    expect(await call(port, 'STRLEN', 'large')).toBe(`:${6 << 20}\r\n`);
    expect(await call(port, 'INCR', 'n')).toBe(':3\r\n');
    expect(await client.call('INFO', 'stats')).toContain('sync_full:1\r\n');
    expect(await client.call('INCR', 'n')).toBe(':3\r\n');
  },
);

test('an interrupted promotion removes its fence', LONG, async () => {
  const source = await startSource({ password: PASSWORD });
  onTestFinished(() => source.stop());
  const { client } = source.primaries[0];
  const directory = dataFolder();
  const spec = { ...specFor(source), clusterMode: false, numShards: 1, numReplicasPerShard: 0 };
  const target = localCluster(directory, 'shop', spec);
  await target.start();
  await vi.waitUntil(() => target.following.condition?.reason === 'Replicating', PATIENTLY);
  // The frozen primary cannot commit this write, so the promotion waits behind its fence.
  const [primary] = await primariesOf(target);
  target.kill(primary, 'SIGSTOP');
  onTestFinished(() => void target.kill(primary, 'SIGCONT'));
  await client.call('INCR', 'n');
  const { request } = clusterFiles(directory, 'shop').replicator;
  writeFile(
    request,
    JSON.stringify({ name: 'promote', argument: 'fence', token: '1', standby: null }),
  );
  await vi.waitUntil(() => target.following.status?.fence, PATIENTLY);
  expect(await client.call('INCR', 'n')).toMatch(/^-NOREPLICAS/);
  await killReplicator(target);
  removeFile(request);
  await expect.poll(() => client.call('INCR', 'n'), PATIENTLY).toBe(':2\r\n');
  await vi.waitUntil(() => target.following.status?.fence === undefined, PATIENTLY);
  expect(target.following.status?.phase).toBe('following');
});
