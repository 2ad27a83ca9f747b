/** Asks a standalone server, a Sentinel or a cluster node which servers are the primaries. */
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import { type Connection, recordOf } from './connection.ts';
import { type Endpoint, withConnection } from './endpoint.ts';
import { orNull } from './errors.ts';
import { Info } from './info.ts';
import { hostOf } from './socket.ts';

export interface Shard {
  /** In ascending order. */
  readonly slots: readonly SlotRange[];
  /** The address of the primary. */
  readonly address: string;
}

export interface Layout {
  readonly isCluster: boolean;
  /** In the order of their first slots. */
  readonly shards: readonly Shard[];
  /** The Sentinels or cluster nodes that can answer the next query, beginning with the one that responded. */
  readonly contacts: readonly string[];
  /** Set if the standalone server in `shards` is a replica with a working link to this address. */
  readonly replicaOf?: string;
}

/** Callers word the message, because the remedy names their own settings. */
export type LayoutFault = 'UnknownMaster' | 'UnexpectedSentinel' | 'UnassignedSlots';

/** A row of CLUSTER SLOTS. The first node is the primary. */
type SlotsRow = [first: string, last: string, ...nodes: string[][]];

export function layoutAt(endpoint: Endpoint, address: string): Promise<Layout | LayoutFault> {
  const { sentinel } = endpoint;
  return withConnection({ ...endpoint, ...sentinel?.login }, address, (connection) =>
    sentinel === null
      ? queryServer(connection, address)
      : querySentinel(connection, address, sentinel.masterName),
  );
}

export function primaryOf(replica: Info): string {
  return `${replica.text('master_host')}:${replica.text('master_port')}`;
}

export function countSlots(slots: readonly SlotRange[]): number {
  return slots.reduce((count, [first, last]) => count + last - first + 1, 0);
}

function singleShard(address: string, contacts: readonly string[]): Layout {
  return { isCluster: false, shards: [{ slots: [[0, SLOT_COUNT - 1]], address }], contacts };
}

async function querySentinel(
  connection: Connection,
  address: string,
  name: string,
): Promise<Layout | LayoutFault> {
  const command = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name];
  const primary = await connection.call<string[] | null>(command);
  if (primary === null) return 'UnknownMaster';
  const peers = (await orNull(connection.call<string[][]>(['SENTINEL', 'SENTINELS', name]))) ?? [];
  const others = peers.map(recordOf).map(({ ip, port }) => `${ip}:${port}`);
  return singleShard(primary.join(':'), [address, ...others.sort()]);
}

async function queryServer(connection: Connection, address: string): Promise<Layout | LayoutFault> {
  const info = new Info(await connection.call(['INFO']));
  if (info.text('sentinel_masters') !== '') return 'UnexpectedSentinel';
  if (info.number('cluster_enabled') === 1)
    return clusterOf(await connection.call<SlotsRow[]>(['CLUSTER', 'SLOTS']), address);
  const isConnectedReplica = info.text('master_link_status') === 'up';
  return { ...singleShard(address, []), ...(isConnectedReplica && { replicaOf: primaryOf(info) }) };
}

function clusterOf(rows: SlotsRow[], address: string): Layout | LayoutFault {
  const byPrimary = new Map<string, Shard>();
  const contacts = new Set([address]);
  for (const [first, last, ...nodes] of rows.sort((a, b) => Number(a[0]) - Number(b[0]))) {
    const addresses = nodes.map(([host, port]) => `${host || hostOf(address)}:${port}`);
    // Nodes without a known address differ only in their IDs, and a proxy may report no IDs.
    const [, , nodeId = addresses[0]] = nodes[0];
    const shard = byPrimary.get(nodeId) ?? { slots: [], address: addresses[0] };
    byPrimary.set(nodeId, { ...shard, slots: [...shard.slots, [Number(first), Number(last)]] });
    for (const one of addresses) contacts.add(one);
  }
  const shards = [...byPrimary.values()];
  if (countSlots(shards.flatMap(({ slots }) => slots)) < SLOT_COUNT) return 'UnassignedSlots';
  return { isCluster: true, shards, contacts: [...contacts] };
}
