/** Finds the current primaries of a source. Any known cluster node or Sentinel can replace the configured one. */
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import { type Connection, recordOf } from '#clients/redis/connection.ts';
import { hostOf } from '#clients/redis/endpoint.ts';
import { orNull } from '#clients/redis/errors.ts';
import { Info } from '#clients/redis/info.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import { withConnection } from './endpoint.ts';

/** Inclusive ranges in ascending order. */
export type Slots = readonly SlotRange[];

export interface SourceShard {
  /** The name of the shard's stream, which a failover does not change. */
  readonly name: string;
  readonly slots: Slots;
  readonly address: string;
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
  const { host, port, sentinel } = config;
  const errors: unknown[] = [];
  for (const address of new Set([...known, `${host}:${port}`])) {
    try {
      return await withConnection(
        config,
        address,
        { login: sentinel?.login ?? config.login },
        (connection) =>
          sentinel === null
            ? querySlots(connection, address)
            : querySentinel(connection, address, sentinel.masterName),
      );
    } catch (error) {
      errors.push(error);
    }
  }
  throw errors[0];
}

function onlyShard(address: string): SourceShard[] {
  return [{ name: 'redis', slots: [[0, SLOT_COUNT - 1]], address }];
}

async function querySentinel(
  connection: Connection,
  address: string,
  name: string,
): Promise<Topology> {
  const primary = await connection.call<string[] | null>([
    'SENTINEL',
    'GET-MASTER-ADDR-BY-NAME',
    name,
  ]);
  if (primary === null)
    throw new Error(`the Sentinel ${address} does not monitor ${name}; check sentinel.masterName`);
  const peers = (await orNull(connection.call<string[][]>(['SENTINEL', 'SENTINELS', name]))) ?? [];
  const others = peers.map(recordOf).map(({ ip, port }) => `${ip}:${port}`);
  return { shards: onlyShard(primary.join(':')), contacts: [address, ...others.sort()] };
}

async function querySlots(connection: Connection, address: string): Promise<Topology> {
  const info = new Info(await connection.call(['INFO']));
  if (info.text('sentinel_masters') !== '')
    throw new Error(`${address} is a Sentinel; set sentinel.masterName`);
  if (info.number('cluster_enabled') === 0) return { shards: onlyShard(address), contacts: [] };
  const rows = await connection.call<[string, string, ...string[][]][]>(['CLUSTER', 'SLOTS']);
  const shards = new Map<string, SourceShard>();
  const contacts = new Set([address]);
  let slotCount = 0;
  for (const [first, last, ...nodes] of rows.sort((a, b) => Number(a[0]) - Number(b[0]))) {
    const addresses = nodes.map(([host, port]) => `${host || hostOf(address)}:${port}`);
    const [, , nodeId] = nodes[0];
    const shard = shards.get(nodeId) ?? {
      name: `redis-slot-${first}`,
      slots: [],
      address: addresses[0],
    };
    shards.set(nodeId, { ...shard, slots: [...shard.slots, [Number(first), Number(last)]] });
    for (const one of addresses) contacts.add(one);
    slotCount += Number(last) - Number(first) + 1;
  }
  if (slotCount < SLOT_COUNT)
    throw new Error(`the cluster of ${address} has unassigned slots; assign all slots`);
  return { shards: [...shards.values()], contacts: [...contacts] };
}

export function commonSlots(left: Slots, right: Slots): Slots {
  return left.flatMap(([first, last]) =>
    right
      .filter(([from, to]) => from <= last && first <= to)
      .map(([from, to]) => [Math.max(first, from), Math.min(last, to)] as const),
  );
}

export function countSlots(slots: Slots): number {
  return slots.reduce((count, [first, last]) => count + last - first + 1, 0);
}
