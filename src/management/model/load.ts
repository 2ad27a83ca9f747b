/**
 * Computes the load of each shard (command rate, memory, keys, connections, disk latency) from two scrapes of its
 * members' metrics.
 */
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import type { MemberMetrics } from './metrics.ts';

export interface ShardLoad {
  readonly shard: string;
  readonly primary: string;
  /** The sum over all members. */
  readonly commandsPerSecond: number;
  /** The maximum over all members. */
  readonly memoryBytes: number;
  readonly maxmemoryBytes: number;
  readonly keys: number;
  readonly connections: number;
  /** The member with the highest mean log sync time. Null if there were no writes. */
  readonly slowestDisk: { readonly member: string; readonly syncMs: number } | null;
}

type MetricsByMember = ReadonlyMap<string, MemberMetrics>;

export function loadOf(
  cluster: KubeObject,
  before: MetricsByMember,
  after: MetricsByMember,
  seconds: number,
): readonly ShardLoad[] {
  return listAt(cluster, 'status', 'shards').map((shard) => {
    const names = listAt(shard, 'members').map((member) => stringAt(member, 'name'));
    const found = names.flatMap((name) => {
      const now = after.get(name);
      return now === undefined ? [] : [{ name, now, was: before.get(name) }];
    });
    const most = (key: 'memoryBytes' | 'maxmemoryBytes' | 'keys'): number =>
      Math.max(0, ...found.map(({ now }) => now[key]));
    // A restarted member's counter starts again at 0.
    const ran = found.map(({ now, was }) =>
      was === undefined ? 0 : Math.max(0, now.commandsTotal - was.commandsTotal),
    );
    const disks = found.flatMap(({ name, now, was }) => {
      const syncs = now.syncs - (was?.syncs ?? now.syncs);
      if (syncs <= 0) {
        // A very slow disk may have completed no sync between the two scrapes.
        const syncMs = now.usualSyncSeconds * 1000;
        return syncMs === 0 ? [] : [{ member: name, syncMs }];
      }
      const syncMs = ((now.syncSeconds - (was?.syncSeconds ?? 0)) / syncs) * 1000;
      return [{ member: name, syncMs }];
    });
    return {
      shard: stringAt(shard, 'name'),
      primary: found.find(({ now }) => now.role === 'primary')?.name ?? '',
      commandsPerSecond: Math.round(ran.reduce((sum, count) => sum + count, 0) / seconds),
      memoryBytes: most('memoryBytes'),
      maxmemoryBytes: most('maxmemoryBytes'),
      keys: most('keys'),
      connections: found.reduce((sum, { now }) => sum + now.connections, 0),
      slowestDisk: disks.toSorted((a, b) => b.syncMs - a.syncMs).at(0) ?? null,
    };
  });
}
