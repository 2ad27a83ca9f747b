/**
 * Migrates from real servers under load, while the replicator, the target's primaries and a primary of the source are
 * killed. Two cells of the matrix run by default, and all six with FOLLOW_FULL=1.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { urlEndpoint } from '#clients/redis/endpoint.ts';
import { compareEndpoints } from '#copy/compare.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { hasServer } from '../conformance/oracles.ts';
import { startSource } from '../conformance/redis-sources.ts';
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
  IS_FULL,
  localCluster,
  PASSWORD,
  PATIENTLY,
} from './follow-redis/target.ts';
import { Writer } from './follow-redis/writer.ts';

const CELLS = [
  { server: 'redis-server', mode: 'sentinel', isDefault: true },
  { server: 'redis-server', mode: 'cluster', isDefault: false },
  { server: 'redis-8.8', mode: 'sentinel', isDefault: false },
  { server: 'redis-8.8', mode: 'cluster', isDefault: false },
  { server: 'valkey-9.1', mode: 'sentinel', isDefault: false },
  { server: 'valkey-9.1', mode: 'cluster', isDefault: true },
] as const;

async function firstPrimaryPort(target: LocalCluster): Promise<number> {
  const [primary] = await primariesOf(target);
  const [{ ports }] = target.members().filter(({ name }) => name === primary);
  return ports.client;
}

/** Sends a write that changes no data to the first shard. */
async function probeWrite(target: LocalCluster): Promise<string> {
  return await call(await firstPrimaryPort(target), 'DEL', '{b}:absent');
}

test.for(CELLS.filter(({ isDefault }) => isDefault || IS_FULL))(
  'a migration from $server in $mode mode applies every write once, despite crashes',
  { timeout: 300_000 },
  async ({ server, mode }, { skip }) => {
    skip(!hasServer(server));
    const source = await startSource({ server, mode, hasReplicas: true, password: PASSWORD });
    onTestFinished(() => source.stop());
    const writers = source.primaries.map(({ port }, at) => new Writer(port, TAGS[at]));
    const directory = dataFolder();
    const target = localCluster(directory, 'shop', specFor(source));
    await target.start();
    await untilReplicated(target, writers);
    await vi.waitFor(async () => expect(await probeWrite(target)).toMatch(/^-READONLY/), PATIENTLY);

    await killReplicator(target);
    await untilReplicated(target, writers);
    for (const name of await primariesOf(target)) expect(target.kill(name, 'SIGKILL')).toBe(true);
    await untilReplicated(target, writers);
    await killSourcePrimary(source);
    expect(await writers[0].stop()).toBeInstanceOf(Error);
    writers[0] = new Writer(source.replicas[0].port, TAGS[0]);
    await untilReplicated(target, writers);
    // In cluster mode, the host in the manifest is now gone.
    await killReplicator(target);
    await untilReplicated(target, writers);

    for (const error of await Promise.all(writers.map((writer) => writer.stop())))
      expect(error).toBeNull();
    const promote = () => holdfast(directory, 'promote', 'shop', '--fence', '--yes');
    await expect(promote()).rejects.toThrow(`replica 127.0.0.1:${source.primaries[0].port}`);
    const laterWriter = new Writer(source.replicas[0].port, TAGS[0]);
    await untilReplicated(target, [laterWriter]);
    expect(await laterWriter.stop()).toBeNull();
    await forgetSourcePrimary(source);

    const pausedAtMs = performance.now();
    expect(await promote()).toMatch(/^shop is promoted and accepts writes\nThe source was fenced/);
    await vi.waitFor(async () => expect(await probeWrite(target)).toBe(':0\r\n'), PATIENTLY);
    const pauseMs = Math.round(performance.now() - pausedAtMs);

    const { keys, examples } = await compareEndpoints(
      urlEndpoint(`redis://127.0.0.1:${source.replicas[0].port}`, { password: PASSWORD }),
      urlEndpoint(`redis://127.0.0.1:${await firstPrimaryPort(target)}`),
    );
    expect(examples).toEqual([]);
    expect(keys).toBeGreaterThan(100 * writers.length);
    console.log(
      `${server}, ${mode}: ${keys} equal keys; the cutover paused writes for ${pauseMs} ms`,
    );
  },
);
