/**
 * The manifest of a backup: written last, so that what has one is finished. It names every object, and with it a backup
 * can be read without Kubernetes, by any later version.
 */
import { SLOT_COUNT } from '#base/slot.ts';

/** One shard, at one index of its log. */
export interface Part {
  readonly shard: string;
  /** Inclusive ranges, ascending. */
  readonly slots: readonly SlotRange[];
  readonly object: string;
  readonly sizeBytes: number;
  /** Of its bytes before the store encrypts them, in hexadecimal. */
  readonly sha256: string;
  readonly index: number;
  readonly term: number;
  /** The shard's clock at that index, in milliseconds since the epoch. */
  readonly shardTimeMs: number;
  readonly records: number;
  readonly digest: string;
  /** What it took in a member's memory. */
  readonly memoryBytes: number;
}

export type SlotRange = readonly [number, number];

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
    /** `async`: acknowledged writes of the last moment may be missing. */
    readonly durability: 'sync' | 'async';
  };
  /** RFC 3339, UTC. */
  readonly startedAt: string;
  readonly completedAt: string;
  /** Id of the key that all parts are encrypted with; '' when they are not. */
  readonly keyId: string;
  /** Together they have every slot exactly once. */
  readonly parts: readonly Part[];
  /** Bytes of content in each group of {@link GROUP_SLOTS} slots, for who spreads them otherwise. */
  readonly groupBytes: readonly number[];
  /** Keys in other databases than 0, which only a cluster without cluster mode can hold. */
  readonly furtherKeys: number;
}

export interface Totals {
  readonly records: number;
  readonly sizeBytes: number;
}

/** Of all parts of a backup. */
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

/** The manifest, or in words why the text is none that this version can use. */
export function decodeManifest(text: string): Manifest | string {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    return 'it is not JSON';
  }
  if (typeof json !== 'object' || json === null) return 'it is no object';
  const { version } = json as { version?: unknown };
  if (typeof version === 'number' && version > 1) {
    return `it is of version ${version}, which a newer Holdfast reads`;
  }
  if (version !== 1) return 'it has no version';
  const manifest = json as Partial<Manifest>;
  if (!Array.isArray(manifest.parts) || !manifest.parts.every(isPart)) return 'a part is not whole';
  const named = [manifest.backup, manifest.cluster?.name, manifest.cluster?.clusterId];
  if (!named.every((name) => typeof name === 'string')) return 'it does not say what it is of';
  const { groupBytes, startedAt = '' } = manifest;
  if (Number.isNaN(Date.parse(startedAt))) return 'it does not say when it was made';
  if (groupBytes?.length !== GROUP_COUNT || !groupBytes.every(isCount)) return 'sizes are missing';
  const wrong = slotsAmiss(manifest.parts);
  return wrong === '' ? (manifest as Manifest) : wrong;
}

/** Until when a shard was as it is in its part. The clock of the part is that of the last write. */
export function cutAtMs({ startedAt }: Manifest, { shardTimeMs }: Part): number {
  return Math.max(shardTimeMs, Date.parse(startedAt));
}

function isPart(part: Partial<Part>): boolean {
  const { shard, object, sha256, digest, slots } = part;
  const counts = [part.sizeBytes, part.index, part.records, part.memoryBytes, part.shardTimeMs];
  return (
    [shard, object, sha256, digest].every((text) => typeof text === 'string') &&
    counts.every(isCount) &&
    Array.isArray(slots) &&
    slots.every((range) => Array.isArray(range) && range.length === 2 && range.every(isSlot))
  );
}

function isCount(value: unknown): boolean {
  return typeof value === 'number' && value >= 0 && Number.isFinite(value);
}

function isSlot(value: unknown): boolean {
  return Number.isInteger(value) && isCount(value) && (value as number) < SLOT_COUNT;
}

/** '' when the parts have every slot exactly once, else which one they have not. */
export function slotsAmiss(parts: readonly Pick<Part, 'shard' | 'slots'>[]): string {
  const owners = new Uint16Array(SLOT_COUNT);
  for (const { slots } of parts) {
    for (const [first, last] of slots) for (let slot = first; slot <= last; slot++) owners[slot]++;
  }
  const missing = owners.indexOf(0);
  if (missing >= 0) return `slot ${missing} is in no part`;
  const twice = owners.findIndex((count) => count > 1);
  return twice < 0 ? '' : `slot ${twice} is in more than one part`;
}
