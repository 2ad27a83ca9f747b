/** Finds the current primaries of a source. Any known cluster node or Sentinel can replace the configured one. */
import type { SlotRange } from '#base/slot.ts';
import { layoutAt, type LayoutFault, type Shard } from '#clients/redis/discovery.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import { endpointOf } from './endpoint.ts';

/** Inclusive ranges in ascending order. */
export type Slots = readonly SlotRange[];

export interface SourceShard extends Shard {
  /** The name of the shard's stream, which a failover does not change. */
  readonly name: string;
}

export interface Topology {
  readonly shards: readonly SourceShard[];
  /** The addresses for the next discovery, beginning with the one that responded. */
  readonly contacts: readonly string[];
}

export async function discover(
  config: RedisSourceConfig,
  known: readonly string[] = [],
): Promise<Topology> {
  const errors: unknown[] = [];
  for (const address of new Set([...known, `${config.host}:${config.port}`])) {
    try {
      const layout = await layoutAt(await endpointOf(config, address), address);
      if (typeof layout === 'string') throw new Error(describeFault(layout, address, config));
      const shards = layout.shards.map((shard) => ({
        name: layout.isCluster ? `redis-slot-${shard.slots[0][0]}` : 'redis',
        ...shard,
      }));
      return { shards, contacts: layout.contacts };
    } catch (error) {
      errors.push(error);
    }
  }
  throw errors[0];
}

function describeFault(
  fault: LayoutFault,
  address: string,
  { sentinel }: RedisSourceConfig,
): string {
  const messages: Record<LayoutFault, string> = {
    UnknownMaster: `the Sentinel ${address} does not monitor ${sentinel?.masterName}; check sentinel.masterName`,
    UnexpectedSentinel: `${address} is a Sentinel; set sentinel.masterName`,
    UnassignedSlots: `the cluster of ${address} has unassigned slots; assign all slots`,
  };
  return messages[fault];
}

export function commonSlots(left: Slots, right: Slots): Slots {
  return left.flatMap(([first, last]) =>
    right
      .filter(([from, to]) => from <= last && first <= to)
      .map(([from, to]) => [Math.max(first, from), Math.min(last, to)] as const),
  );
}
