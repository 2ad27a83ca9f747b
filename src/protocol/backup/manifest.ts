/**
 * Defines the manifest of a backup. It is written last, so a backup that has a manifest is complete. It lists every
 * object, so that any later version can read the backup without Kubernetes.
 */
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import { ADDRESS_UNITS, type AddressUnit } from '#protocol/config/address-unit.ts';
import type { Recovery } from './archive-tasks.ts';

/** The content of one shard at one index of its log. */
export interface Part {
  readonly shard: string;
  /** Inclusive ranges, ascending. */
  readonly slots: readonly SlotRange[];
  readonly object: string;
  readonly sizeBytes: number;
  /** SHA-256 of the object before encryption, in hexadecimal. */
  readonly sha256: string;
  readonly index: number;
  readonly term: number;
  /** The shard time at that index, in milliseconds since the epoch. */
  readonly shardTimeMs: number;
  readonly records: number;
  readonly digest: string;
  /** Memory usage of the content in the source member, with cold values at their loaded size. */
  readonly memoryBytes: number;
  /** The part of `memoryBytes` that search indexes take; absent if it is 0 or unknown. */
  readonly searchIndexBytes?: number;
  /** The address unit with which `memoryBytes` was measured. Version 0.1.0 omits it. */
  readonly addressUnit?: AddressUnit;
}

export type PartMemory = Pick<Part, 'memoryBytes' | 'searchIndexBytes' | 'addressUnit'>;

export interface Manifest {
  readonly version: 1;
  readonly backup: string;
  readonly source: 'manual' | 'automated' | 'final';
  readonly cluster: {
    readonly name: string;
    readonly namespace: string;
    readonly clusterId: string;
    readonly engineVersion: string;
    readonly clusterMode: boolean;
    /** With `async`, the most recent acknowledged writes may be missing. */
    readonly durability: 'sync' | 'async';
  };
  /** RFC 3339, UTC. */
  readonly startedAt: string;
  readonly completedAt: string;
  /** ID of the key that encrypts all parts; '' if they are not encrypted. */
  readonly keyId: string;
  /** Distinguishes that key from others with the same ID. Version 0.2.0 omits it. */
  readonly keyFingerprint?: string;
  /** Together, the parts cover every slot exactly once. */
  readonly parts: readonly Part[];
  /**
   * Bytes of content in each group of {@link GROUP_SLOTS} slots, used to size a restore with a different slot layout.
   */
  readonly groupBytes: readonly number[];
  /** The number of keys in databases other than 0. Only a standalone cluster can hold them. */
  readonly furtherKeys: number;
  /** Only a backup that was replayed from a log archive has this field. */
  readonly recovery?: Recovery;
  /** Only a base backup of a log archive has this field. It also has parts for the shards without slots. */
  readonly archive?: ArchiveBinding;
}

/** Binds a base backup to the chains of a log archive. Both maps hold chain numbers by shard name. */
export interface ArchiveBinding {
  /** The chain that contains the index, term and digest of each part. */
  readonly chains: Readonly<Record<string, number>>;
  /** The newest chains when the backup began, including those of removed shards. */
  readonly highest: Readonly<Record<string, number>>;
  /** No write in the parts is later. The `shardTimeMs` of a part can be earlier than its last write. */
  readonly timeMs: number;
  /** Absent in the archives of version 0.1.0. */
  readonly lineage?: Lineage;
}

/** Where the data of an archived cluster came from. */
export interface Lineage {
  /** The ID of the cluster whose backup or archive it was restored from; '' for none. */
  readonly restoredFrom: string;
  /** The state of each shard that follows or has followed another database, by shard name. */
  readonly following: Readonly<Record<string, FollowedSource>>;
}

export interface FollowedSource {
  /** False after the promotion. */
  readonly isFollowing: boolean;
  /** The ID of the followed cluster; '' for a Redis server. */
  readonly sourceId: string;
  /** The shard has all writes of the source up to this time, by the source's clock. */
  readonly completeMs: number;
  /** The shard has no later write of the source. */
  readonly newestMs: number;
}

export interface Totals {
  readonly records: number;
  readonly sizeBytes: number;
}

/** Sums the records and sizes of all parts of a backup. */
export function totalsOf(parts: readonly Totals[]): Totals {
  let records = 0;
  let sizeBytes = 0;
  for (const part of parts) {
    records += part.records;
    sizeBytes += part.sizeBytes;
  }
  return { records, sizeBytes };
}

export const GROUP_SLOTS = 64;
export const GROUP_COUNT = SLOT_COUNT / GROUP_SLOTS;

export function encodeManifest(manifest: Manifest): string {
  return `${JSON.stringify(manifest, null, 1)}\n`;
}

/** Returns the manifest, or a message that explains why this version cannot use the text. */
export function decodeManifest(text: string): Manifest | string {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    return 'it is not JSON';
  }
  if (typeof json !== 'object' || json === null) return 'it is not a JSON object';
  const { version } = json as { version?: unknown };
  if (typeof version === 'number' && version > 1) {
    return `it has version ${version}, which requires a newer Holdfast`;
  }
  if (version !== 1) return 'it has no version';
  const manifest = json as Partial<Manifest>;
  if (!Array.isArray(manifest.parts) || !manifest.parts.every(isPart))
    return 'its list of parts is invalid';
  const named = [manifest.backup, manifest.cluster?.name, manifest.cluster?.clusterId];
  if (!named.every((name) => typeof name === 'string'))
    return 'it lacks the backup name, cluster name or cluster ID';
  const { groupBytes, startedAt = '' } = manifest;
  if (Number.isNaN(Date.parse(startedAt))) return 'it has no valid start time';
  if (groupBytes?.length !== GROUP_COUNT || !groupBytes.every(isCount))
    return 'its slot group sizes are missing or invalid';
  if (manifest.archive !== undefined && !isBinding(manifest.archive, manifest.parts))
    return 'its binding to the log archive is invalid';
  const wrong = slotCoverageError(manifest.parts);
  return wrong === '' ? (manifest as Manifest) : wrong;
}

/**
 * Returns the latest time at which the shard is known to have matched its part. `shardTimeMs` is only the time of the
 * last write.
 */
export function cutAtMs({ startedAt }: Manifest, { shardTimeMs }: Part): number {
  return Math.max(shardTimeMs, Date.parse(startedAt));
}

function isPart(part: Partial<Part>): boolean {
  const { shard, object, sha256, digest, slots } = part;
  const counts = [part.sizeBytes, part.index, part.records, part.memoryBytes, part.shardTimeMs];
  return (
    [shard, object, sha256, digest].every((text) => typeof text === 'string') &&
    counts.every(isCount) &&
    isCount(part.searchIndexBytes ?? 0) &&
    ADDRESS_UNITS.includes(part.addressUnit ?? 8) &&
    Array.isArray(slots) &&
    slots.every((range) => Array.isArray(range) && range.length === 2 && range.every(isSlot))
  );
}

function isBinding(binding: Partial<ArchiveBinding> | null, parts: readonly Part[]): boolean {
  const chains = binding?.chains ?? {};
  return (
    isCount(binding?.timeMs) &&
    Object.keys(chains).length === parts.length &&
    parts.every(({ shard }) => isCount(chains[shard]) && isCount(binding?.highest?.[shard]))
  );
}

function isCount(value: unknown): boolean {
  return typeof value === 'number' && value >= 0 && Number.isFinite(value);
}

function isSlot(value: unknown): boolean {
  return Number.isInteger(value) && isCount(value) && (value as number) < SLOT_COUNT;
}

/**
 * Returns '' if the parts cover every slot exactly once, otherwise a message that names a missing or duplicate slot.
 */
export function slotCoverageError(parts: readonly Pick<Part, 'shard' | 'slots'>[]): string {
  const owners = new Uint16Array(SLOT_COUNT);
  for (const { slots } of parts) {
    for (const [first, last] of slots) for (let slot = first; slot <= last; slot++) owners[slot]++;
  }
  const missing = owners.indexOf(0);
  if (missing >= 0) return `slot ${missing} is in no part`;
  const twice = owners.findIndex((count) => count > 1);
  return twice < 0 ? '' : `slot ${twice} is in more than one part`;
}
