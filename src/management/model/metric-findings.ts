/** Derives findings about memory and disks from the members' metrics. No condition of the cluster covers them. */
import { truncatedList } from '#api/truncated-list.ts';
import { SLOW_SYNC_SECONDS } from '#base/slow-disk.ts';
import type { Finding, ObservedCluster } from './cluster.ts';

/** A disk or the memory is nearly full if less than this fraction is free. */
const NEARLY_FULL_FRACTION = 0.1;
const MEMORY = {
  condition: 'Memory',
  remedy:
    'Raise the memory limit (with data tiering, the capacity) and storage.size, add shards, delete keys, or set a maxmemory-policy that evicts keys.',
};

/** Lists the primaries without eviction whose used fraction of `maxmemory` is in [from, to). */
function primariesUsing(
  { metrics }: Pick<ObservedCluster, 'metrics'>,
  from: number,
  to: number,
): string {
  const found = [...metrics].filter(([, { role, evicts, memoryBytes, maxmemoryBytes }]) => {
    const used = maxmemoryBytes === 0 ? 0 : memoryBytes / maxmemoryBytes;
    return role === 'primary' && !evicts && used >= from && used < to;
  });
  return truncatedList(found.map(([name]) => name).sort());
}

export function fullMemory(observed: Pick<ObservedCluster, 'metrics'>): readonly Finding[] {
  const names = primariesUsing(observed, 1, Infinity);
  const message = `the memory is full on ${names}, so writes that need memory are rejected`;
  return names === '' ? [] : [{ ...MEMORY, reason: 'MemoryFull', message }];
}

export function nearlyFullMemory(observed: ObservedCluster): readonly Finding[] {
  const names = primariesUsing(observed, 1 - NEARLY_FULL_FRACTION, 1);
  const message = `less than ${NEARLY_FULL_FRACTION * 100}% of maxmemory is free on ${names}`;
  return names === '' ? [] : [{ ...MEMORY, reason: 'MemoryNearlyFull', message }];
}

export function nearlyFullDisks({ metrics }: ObservedCluster): readonly Finding[] {
  const nearlyFull = [...metrics].filter(
    ([, { freeDiskFraction }]) => freeDiskFraction > 0 && freeDiskFraction < NEARLY_FULL_FRACTION,
  );
  if (nearlyFull.length === 0) return [];
  const names = nearlyFull.map(([name]) => name).sort();
  const message = `less than ${NEARLY_FULL_FRACTION * 100}% of the disk is free for writes on ${names.join(', ')}`;
  const remedy =
    'Increase storage.size before writes are rejected, or check what else is stored on the volume.';
  return [{ condition: 'Disks', reason: 'DiskNearlyFull', message, remedy }];
}

export function slowDisks({ object, metrics }: ObservedCluster): readonly Finding[] {
  const { name: cluster, namespace = 'default' } = object.metadata;
  return (object.status?.shards ?? []).flatMap(({ name: shard, members }): Finding[] => {
    const slow = members.flatMap(({ name }) => {
      const seconds = metrics.get(name)?.usualSyncSeconds ?? 0;
      return seconds < SLOW_SYNC_SECONDS ? [] : [{ name, ms: Math.round(seconds * 1000) }];
    });
    if (slow.length === 0) return [];
    const named = slow.map(({ name, ms }) => `${name} (${ms} ms per sync)`).join(', ');
    const switchoverAdvice =
      slow.some(({ name }) => metrics.get(name)?.role === 'primary') &&
      members.some(({ role }) => role === 'replica')
        ? `Under heavy load, clients wait for the primary's disk: switch to a replica (kubectl holdfast failover -n ${namespace} ${cluster} ${shard}). `
        : '';
    const remedy =
      slow.length * 2 < members.length
        ? switchoverAdvice +
          'Check what else uses that disk or its node, and whether the volume has reached its IOPS or throughput limit. ' +
          `To replace the volume: kubectl holdfast rebuild -n ${namespace} ${cluster} ${slow[0].name}`
        : 'Every write waits for one of these disks. Give the volumes more IOPS or throughput, or spread the writes ' +
          'over more shards (numShards).';
    return [
      { condition: 'Disks', reason: 'DiskSlow', message: `the disk is slow on ${named}`, remedy },
    ];
  });
}
