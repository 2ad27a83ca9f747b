/** Finds the primaries of one side, and checks that each of them has current data. */
import { layoutAt, type LayoutFault, primaryOf, type Shard } from '#clients/redis/discovery.ts';
import { RefusedError, TransientError } from '#clients/redis/errors.ts';
import { type Endpoint, withConnection } from '#clients/redis/endpoint.ts';
import { Info, infoField } from '#clients/redis/info.ts';
import { type History, historyOf } from './history.ts';

export interface Primary extends History {
  /** The indexes of the databases that have keys. */
  readonly databases: readonly number[];
  readonly keyCount: number;
  /** The value of `proto-max-bulk-len`. Only Holdfast reports it in INFO. */
  readonly maxArgumentBytes: number | null;
  /** True for a Holdfast cluster that applies the writes of another database. */
  readonly isFollowing: boolean;
  /** The names of a Holdfast cluster's change captures; null if the server cannot have any. */
  readonly captures: readonly string[] | null;
  /** True if its hashes can have expiring fields, even if it lacks the commands for them. */
  readonly canExpireFields: boolean;
  /** True if the members of its sets can expire, as in Redis 8.12 and its release candidates. */
  readonly canExpireMembers: boolean;
}

export interface Topology {
  readonly primaries: readonly Primary[];
  /** The last slot and the primary of each slot range, in ascending order. */
  readonly ranges: readonly { readonly last: number; readonly address: string }[];
}

const FAULTS: Readonly<Record<LayoutFault, (label: string) => Error>> = {
  UnknownMaster: (label) => new RefusedError(`${label} does not monitor that master`),
  UnexpectedSentinel: (label) =>
    new RefusedError(`${label} is a Sentinel: add ?master=NAME to the URL`),
  UnassignedSlots: (label) => new TransientError(`${label} does not serve all slots`),
};

/** Uses the first of `seeds` that responds. */
export async function discover(
  endpoint: Endpoint,
  [seed, ...others]: readonly string[],
): Promise<Topology> {
  try {
    const ranges = (await shardsAt(endpoint, seed))
      .flatMap(({ slots, address }) => slots.map(([, last]) => ({ last, address })))
      .sort((a, b) => a.last - b.last);
    const addresses = [...new Set(ranges.map(({ address }) => address))];
    const inspect = async (address: string): Promise<Primary> =>
      parsePrimary(endpoint, address, await infoAt(endpoint, address));
    return { ranges, primaries: await Promise.all(addresses.map(inspect)) };
  } catch (error) {
    if (!(error instanceof TransientError) || others.length === 0) throw error;
    return await discover(endpoint, others);
  }
}

function infoAt(endpoint: Endpoint, address: string): Promise<string> {
  return withConnection(endpoint, address, (connection) => connection.call(['INFO']));
}

/** Follows a Sentinel or a connected replica to its primary. */
async function shardsAt(endpoint: Endpoint, address: string): Promise<readonly Shard[]> {
  const layout = await layoutAt(endpoint, address);
  if (typeof layout === 'string') throw FAULTS[layout](endpoint.label);
  const { shards, replicaOf } = layout;
  if (endpoint.sentinel !== null)
    return await shardsAt({ ...endpoint, sentinel: null }, shards[0].address);
  if (replicaOf === undefined) return shards;
  await infoAt(endpoint, replicaOf).catch((error: Error) => {
    throw new TransientError(`${address} is a replica of ${replicaOf}: ${error.message}`);
  });
  return [{ ...shards[0], address: replicaOf }];
}

function isAtLeast(version: string | undefined, major: number, minor: number): boolean {
  const [a, b] = (version ?? '0.0').split('.').map(Number);
  return a > major || (a === major && b >= minor);
}

/** Throws unless the server is a primary that has loaded its data. */
export function parsePrimary(endpoint: Endpoint, address: string, info: string): Primary {
  if (/^loading:1/m.test(info)) throw new TransientError(`${endpoint.label} is loading its data`);
  // A replica can be arbitrarily far behind, even if its link is up.
  if (infoField(info, 'role') === 'slave') {
    throw new TransientError(
      `${address} is a replica and may have old data: use its primary, ${primaryOf(new Info(info))}`,
    );
  }
  const databases = [...info.matchAll(/^db(\d+):keys=(\d+)/gm)];
  return {
    ...historyOf(address, info),
    maxArgumentBytes: Number(infoField(info, 'max_value_bytes')) || null,
    isFollowing: infoField(info, 'following') === '1',
    captures:
      infoField(info, 'change_captures')
        ?.split(',')
        .filter((name) => name !== '') ?? null,
    canExpireFields:
      infoField(info, 'holdfast_version') !== undefined ||
      isAtLeast(infoField(info, 'redis_version'), 7, 4) ||
      isAtLeast(infoField(info, 'valkey_version'), 9, 0),
    canExpireMembers: isAtLeast(infoField(info, 'redis_version'), 8, 11),
    databases: databases.map(([, index]) => Number(index)),
    keyCount: databases.reduce((sum, match) => sum + Number(match[2]), 0),
  };
}
