/** Interrupts a live migration on either side, and waits for it to catch up. */
import { expect, vi } from 'vitest';
import type { LocalCluster } from '#local/cluster.ts';
import { type TestSource, untilReply } from '../../conformance/redis-sources.ts';
import { PATIENTLY } from './target.ts';
import type { Writer } from './writer.ts';

/** Hash tags for each source shard. Those of the second, in slots 7365 and 10282, belong to different target shards. */
export const TAGS = [
  ['b', 'f'],
  ['c', 'c0'],
  ['a', 'd'],
];

interface SourceSpec {
  readonly numReplicasPerShard: number;
  readonly follow: { readonly redis: object };
}

export function specFor({ config: { host, port }, sentinel }: TestSource): SourceSpec {
  const redis = {
    host,
    port,
    secretName: 'source',
    ...(sentinel && { sentinel: { masterName: 'shop' } }),
  };
  const shape = sentinel === null ? { numShards: 2 } : { clusterMode: false };
  return { ...shape, numReplicasPerShard: 1, follow: { redis } };
}

export function primariesOf(target: LocalCluster, patience = PATIENTLY): Promise<string[]> {
  const shards = new Set(target.members().map(({ shard }) => shard));
  return Promise.all(
    [...shards].map((shard) => vi.waitUntil(() => target.primaryOf(shard), patience)),
  );
}

/** Waits until the target has committed writes that every source shard made after this call. */
export async function untilReplicated(
  target: LocalCluster,
  writers: readonly Writer[],
  patience = PATIENTLY,
): Promise<void> {
  const goals = writers.map(({ rounds }) => rounds + 20);
  await vi.waitUntil(() => writers.every(({ rounds }, at) => rounds >= goals[at]), PATIENTLY);
  const sinceMs = Date.now();
  await vi.waitUntil(
    async () => {
      expect(target.following.status?.stopReason).toBeUndefined();
      const reads = (await primariesOf(target, patience)).map((name) =>
        target.clientOf(name).following(),
      );
      const states = await Promise.all(reads).catch(() => null);
      return states?.every(({ positions }) =>
        Object.values(positions).every(
          ({ timeMs, hasEnded }) => hasEnded === true || timeMs > sinceMs,
        ),
      );
    },
    { ...patience, interval: 100 },
  );
}

export async function killReplicator({ following }: LocalCluster): Promise<void> {
  process.kill(await vi.waitUntil(() => following.pid, PATIENTLY), 'SIGKILL');
}

/** Requests the failover, because timeouts short enough for a test also expire on a saturated machine. */
export async function killSourcePrimary({
  primaries,
  replicas,
  sentinel,
}: TestSource): Promise<void> {
  if (sentinel !== null)
    await untilReply(sentinel, 'SENTINEL REPLICAS shop', /master-link-status\r\n\$2\r\nok/);
  await primaries[0].stop();
  if (sentinel === null) {
    await untilReply(replicas[0], 'CLUSTER FAILOVER TAKEOVER', /^\+OK/);
    return;
  }
  await untilReply(sentinel, 'SENTINEL FAILOVER shop', /^\+OK/);
  await untilReply(
    sentinel,
    'SENTINEL GET-MASTER-ADDR-BY-NAME shop',
    new RegExp(String(replicas[0].port)),
  );
}

/** Removes the primary that `killSourcePrimary` has killed from the source, as `promote --fence` requires. */
export async function forgetSourcePrimary({
  primaries: [killed, ...others],
  replicas,
  sentinel,
}: TestSource): Promise<void> {
  if (sentinel !== null) {
    // A reset during the failover would cancel it.
    await untilReply(sentinel, 'SENTINEL REPLICAS shop', new RegExp(`:${killed.port}\\b`));
    await untilReply(sentinel, 'SENTINEL RESET shop', /^:1/);
    return;
  }
  const nodes = await replicas[0].client.call('CLUSTER', 'NODES');
  const id = new RegExp(`^(\\w+) \\S+:${killed.port}@`, 'm').exec(nodes)?.[1];
  for (const node of [...others, ...replicas])
    await untilReply(node, `CLUSTER FORGET ${id}`, /^\+OK|Unknown node/);
}
