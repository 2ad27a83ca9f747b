/** Discovers the primaries of a standalone server, a Sentinel setup or a cluster. */
import { SLOT_COUNT } from '#base/slot.ts';
import { RefusedError, TransientError } from '#clients/redis/errors.ts';
import type { Command, Value } from '#clients/redis/connection.ts';
import { type Endpoint, hostOf, logIn } from '#clients/redis/endpoint.ts';
import { type History, historyOf, infoField } from './history.ts';

export interface Primary extends History {
  /** The indexes of the databases that have keys. */
  readonly databases: readonly number[];
  readonly keyCount: number;
  /** The value of `proto-max-bulk-len`. Only Holdfast reports it in INFO. */
  readonly maxArgumentBytes: number | null;
  /** True for a Holdfast cluster that applies the writes of another database. */
  readonly isFollowing: boolean;
  /** True if its hashes can have expiring fields, even if it lacks the commands for them. */
  readonly canExpireFields: boolean;
}

export interface SlotRange {
  readonly first: number;
  readonly last: number;
  readonly address: string;
}

export interface Topology {
  readonly primaries: readonly Primary[];
  readonly ranges: readonly SlotRange[];
}

/** Uses the first of `seeds` that responds. */
export async function discover(
  endpoint: Endpoint,
  [seed, ...others]: readonly string[],
): Promise<Topology> {
  try {
    const ranges = await slotRanges(endpoint, await resolveSentinel(endpoint, seed));
    const addresses = [...new Set(ranges.map(({ address }) => address))];
    const inspect = async (address: string): Promise<Primary> =>
      parsePrimary(endpoint, address, await ask(endpoint, address, ['INFO']));
    return { ranges, primaries: await Promise.all(addresses.map(inspect)) };
  } catch (error) {
    if (!(error instanceof TransientError) || others.length === 0) throw error;
    return await discover(endpoint, others);
  }
}

async function ask<T extends Value = string>(
  endpoint: Endpoint,
  address: string,
  command: Command,
): Promise<T> {
  const connection = await logIn(endpoint, address);
  return await connection.call<T>(command).finally(() => connection.close());
}

async function resolveSentinel(endpoint: Endpoint, seed: string): Promise<string> {
  if (endpoint.sentinel === null) return seed;
  const { masterName, password } = endpoint.sentinel;
  const command = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', masterName];
  const address = await ask<string[] | null>({ ...endpoint, user: '', password }, seed, command);
  if (address === null) throw new RefusedError(`${endpoint.label} does not monitor that master`);
  return address.join(':');
}

async function slotRanges(endpoint: Endpoint, address: string): Promise<SlotRange[]> {
  const info = await ask(endpoint, address, ['INFO']);
  if (/^\w+_mode:sentinel/m.test(info)) {
    throw new RefusedError(`${endpoint.label} is a Sentinel: add ?master=NAME to the URL`);
  }
  if (!/^cluster_enabled:1/m.test(info)) {
    const isConnectedReplica = infoField(info, 'master_link_status') === 'up';
    const primary = isConnectedReplica ? primaryOf(info) : address;
    if (isConnectedReplica) {
      await ask(endpoint, primary, ['INFO']).catch((error: Error) => {
        throw new TransientError(`${address} is a replica of ${primary}: ${error.message}`);
      });
    }
    return [{ first: 0, last: SLOT_COUNT - 1, address: primary }];
  }
  const slots = await ask<[string, string, string[]][]>(endpoint, address, ['CLUSTER', 'SLOTS']);
  const ranges = slots.map(([first, last, [host, port]]) => ({
    first: Number(first),
    last: Number(last),
    address: `${host || hostOf(address)}:${port}`,
  }));
  if (ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0) < SLOT_COUNT) {
    throw new TransientError(`${endpoint.label} does not serve all slots`);
  }
  return ranges.sort((a, b) => a.first - b.first);
}

function primaryOf(info: string): string {
  return `${infoField(info, 'master_host')}:${infoField(info, 'master_port')}`;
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
      `${address} is a replica and may have old data: use its primary, ${primaryOf(info)}`,
    );
  }
  const databases = [...info.matchAll(/^db(\d+):keys=(\d+)/gm)];
  return {
    ...historyOf(address, info),
    maxArgumentBytes: Number(infoField(info, 'max_value_bytes')) || null,
    isFollowing: infoField(info, 'following') === '1',
    canExpireFields:
      infoField(info, 'holdfast_version') !== undefined ||
      isAtLeast(infoField(info, 'redis_version'), 7, 4) ||
      isAtLeast(infoField(info, 'valkey_version'), 9, 0),
    databases: databases.map(([, index]) => Number(index)),
    keyCount: databases.reduce((sum, match) => sum + Number(match[2]), 0),
  };
}
