/**
 * Builds and recognizes the object names of a log archive. Chains and ranges are outside the folder of the cluster's
 * backups, and their names match neither manifests, parts nor RDB files. Each has its own folder, so that the chains
 * can be listed without the ranges.
 */
import type { ChainId } from './chain.ts';

export interface ArchiveId {
  readonly cluster: string;
  readonly clusterId: string;
}

const INDEX_DIGITS = 16;
const CHAIN_NAME = /^[^/]+\/log-chains\/([^/]+)\/(\d{4,})-([1-9]\d{0,8})\.chain$/;
const RANGE_NAME = /^[^/]+\/log-ranges\/[^/]+\/[^/]+\/(\d{16})\.range$/;
const OUTLIVED_NAME = /^[^/]+\/log-chains\/[^/]+\/(\d{1,16})\.outlived$/;
const BASE_NAME = /^[^/]+\/[^/]+\/base-\d{8}-\d{6}-\d{3}\.json$/;

/** Returns the folder with the chains of all clusters that had this name. */
export function chainsFolder(cluster: string): string {
  return `${cluster}/log-chains/`;
}

export function chainName({ cluster, clusterId }: ArchiveId, { shard, number }: ChainId): string {
  return `${chainsFolder(cluster)}${clusterId}/${shard}-${number}.chain`;
}

export function parseChainName(name: string): (ChainId & { readonly clusterId: string }) | null {
  const match = CHAIN_NAME.exec(name);
  return match === null ? null : { clusterId: match[1], shard: match[2], number: Number(match[3]) };
}

/** Names the empty object that records that the cluster kept running when its archive ended at `endMs`. */
export function outlivedName({ cluster, clusterId }: ArchiveId, endMs: number): string {
  return `${chainsFolder(cluster)}${clusterId}/${endMs}.outlived`;
}

/** Returns the time in such a name, or null for any other name. */
export function parseOutlivedName(name: string): number | null {
  const match = OUTLIVED_NAME.exec(name);
  return match === null ? null : Number(match[1]);
}

export function rangesFolder(
  { cluster, clusterId }: ArchiveId,
  { shard, number }: ChainId,
): string {
  return `${cluster}/log-ranges/${clusterId}/${shard}-${number}/`;
}

/** The names of a chain's ranges sort by index. */
export function rangeName(archive: ArchiveId, chain: ChainId, firstIndex: number): string {
  return `${rangesFolder(archive, chain)}${paddedIndex(firstIndex)}.range`;
}

/** Returns at most two prefixes that include the names of all ranges with a first index from `from` to `to`. */
export function rangePrefixes(
  archive: ArchiveId,
  chain: ChainId,
  from: number,
  to: number,
): string[] {
  const fixedDigits = INDEX_DIGITS - String(to - from).length;
  const prefixes = [from, to].map((index) => paddedIndex(index).slice(0, fixedDigits));
  return [...new Set(prefixes)].map((prefix) => rangesFolder(archive, chain) + prefix);
}

function paddedIndex(index: number): string {
  return String(index).padStart(INDEX_DIGITS, '0');
}

/** Returns the first index of a range, or null for any other name. */
export function parseRangeName(name: string): number | null {
  const firstIndex = Number(RANGE_NAME.exec(name)?.[1]);
  return Number.isSafeInteger(firstIndex) ? firstIndex : null;
}

/** Returns a backup name such as `base-20260131-235959-000`, in UTC. */
export function baseName(timeMs: number): string {
  const time = new Date(timeMs).toISOString();
  return `base-${time.replace(/[-:Z]/g, '').replace(/[T.]/g, '-')}`;
}

export function basesPrefix({ cluster, clusterId }: ArchiveId): string {
  return `${cluster}/${clusterId}/base-`;
}

export function isBaseManifestName(name: string): boolean {
  return BASE_NAME.test(name);
}
