/**
 * Lists the nodes that could become primaries. Unlike `INFO replication`, the list includes disconnected ones. It
 * combines the views of all Sentinels or cluster nodes, because one of them may have forgotten such a node.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type Connection, recordOf } from '#clients/redis/connection.ts';
import { withConnection } from '#clients/redis/endpoint.ts';
import { ReplyError } from '#clients/redis/errors.ts';
import { Info } from '#clients/redis/info.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import { type ConnectOptions, endpointOf, withNode } from '#replicator/redis/endpoint.ts';

/** Sentinels announce themselves every 2 seconds. */
const PEER_DISCOVERY_MS = 4000;
export const REPORTED_DOWN = 'the source reports it as down';

export interface Candidate {
  readonly address: string;
  readonly isDown: boolean;
}

export interface Listing {
  /** An address appears once for each view that contains it. */
  readonly candidates: readonly Candidate[];
  /** The reason for each missing view, by the address of its Sentinel or cluster node. */
  readonly missingViews: ReadonlyMap<string, string>;
}

/** The source as one Sentinel or cluster node knows it. */
interface View {
  /** Two views describe the same source if they have one of these in common. */
  readonly nodeIds: ReadonlySet<string>;
  readonly candidates: readonly Candidate[];
  /** The other Sentinels or cluster nodes. */
  readonly peers: readonly Candidate[];
  /** The time until `peers` is complete. */
  readonly discoveryMs: number;
}

/**
 * A standalone server has no such list, so its result is empty.
 *
 * @param contact the address of a Sentinel or of any node
 */
export async function failoverCandidates(
  config: RedisSourceConfig,
  contact: string,
  peerTimeoutMs: number,
): Promise<Listing> {
  const missingViews = new Map<string, string>();
  const own = await completeViewAt(config, contact).catch(async (error: Error) => {
    if (!(error instanceof ReplyError)) throw error;
    if (config.sentinel !== null || (await isClusterNode(config, contact)))
      missingViews.set(contact, error.message);
    return null;
  });
  if (own === null) return { candidates: [], missingViews };
  const queries = own.peers.filter(hasPort).map((peer) =>
    candidatesOfPeer(config, peer, own, peerTimeoutMs).catch((error: Error) => {
      missingViews.set(peer.address, error.message);
      return [];
    }),
  );
  const candidates = [own.candidates, ...(await Promise.all(queries))].flat().filter(hasPort);
  return { candidates, missingViews };
}

async function isClusterNode(config: RedisSourceConfig, address: string): Promise<boolean> {
  const info = await withNode(config, address, (connection) =>
    connection.call(['INFO', 'cluster']),
  );
  return new Info(info).number('cluster_enabled') === 1;
}

/** A replicator announces no port. */
function hasPort({ address }: Candidate): boolean {
  return !address.endsWith(':0');
}

/** The address of a peer may belong to another source by now, whose nodes must not be fenced. */
async function candidatesOfPeer(
  config: RedisSourceConfig,
  { address, isDown }: Candidate,
  own: View,
  timeoutMs: number,
): Promise<readonly Candidate[]> {
  if (isDown) throw new Error(REPORTED_DOWN);
  const view = await viewAt(config, address, { signal: AbortSignal.timeout(timeoutMs) });
  if (view.nodeIds.isDisjointFrom(own.nodeIds)) throw new Error('it lists only other servers');
  return view.candidates;
}

async function completeViewAt(config: RedisSourceConfig, address: string): Promise<View> {
  const view = await viewAt(config, address);
  if (view.discoveryMs === 0) return view;
  await delay(view.discoveryMs);
  return await viewAt(config, address);
}

async function viewAt(
  config: RedisSourceConfig,
  address: string,
  options?: ConnectOptions,
): Promise<View> {
  const endpoint = await endpointOf(config, address, options);
  const { sentinel } = endpoint;
  return await withConnection({ ...endpoint, ...sentinel?.login }, address, (connection) =>
    sentinel === null ? queryCluster(connection) : querySentinel(connection, sentinel.masterName),
  );
}

/** A former primary that has not rejoined is listed as a primary without slots. */
async function queryCluster(connection: Connection): Promise<View> {
  const lines = (await connection.call(['CLUSTER', 'NODES'])).trim().split('\n');
  const rows = lines.map((line) => line.split(' '));
  const peers = rows.flatMap((row) => {
    const [_id, endpoint, flags, _primary, _ping, _pong, _epoch, _link, ...slots] = row;
    // After a restart with a new IP address, a node may still report its old one. Its peers know the new one.
    if (flags.includes('myself')) return [];
    const isDown = /\b(?:fail|handshake|noaddr)\b/.test(flags);
    return { address: endpoint.split('@')[0], isDown, hasSlots: slots.length > 0 };
  });
  return {
    nodeIds: new Set(rows.map(([id]) => id)),
    candidates: peers.filter(({ hasSlots }) => !hasSlots),
    peers,
    discoveryMs: 0,
  };
}

/** Until a failover ends, Sentinel lists the former primary only as the master. */
async function querySentinel(connection: Connection, name: string): Promise<View> {
  const [master, replicas, peers] = await Promise.all([
    connection.call<string[]>(['SENTINEL', 'MASTER', name]),
    connection.call<string[][]>(['SENTINEL', 'REPLICAS', name]),
    connection.call<string[][]>(['SENTINEL', 'SENTINELS', name]),
  ]);
  const candidates = [master, ...replicas].map(candidateOf);
  // Sentinels may use different addresses for a node, and know no run IDs for up to 10 seconds after a reset.
  const addresses = candidates.flatMap(({ address, isDown }) => (isDown ? [] : address));
  const runIds = [master, ...replicas].flatMap((fields) => recordOf(fields)['runid'] || []);
  // This timer restarts with the Sentinel and with SENTINEL RESET, both of which may empty its lists.
  const ageMs = Number(recordOf(master)['role-reported-time']);
  return {
    nodeIds: new Set([...addresses, ...runIds]),
    candidates,
    peers: peers.map(candidateOf),
    discoveryMs: ageMs >= 0 ? Math.max(0, PEER_DISCOVERY_MS - ageMs) : 0,
  };
}

function candidateOf(fields: string[]): Candidate {
  const { ip, port, flags } = recordOf(fields);
  return { address: `${ip}:${port}`, isDown: flags.includes('s_down') };
}
