/**
 * Computes a member's container resources, maxmemory and V8 heap size, and whether its volume is large enough.
 *
 * Invariants:
 * - The memory request equals the limit, so a member is not the first to be evicted under memory pressure.
 * - maxmemory plus all overhead stays below the limit.
 * - A volume must hold two snapshots and the log. If it is too small for that, maxmemory is lowered.
 * - With data tiering, maxmemory is the capacity, and the resident limit takes its place in memory.
 * - More memory or a larger volume never lowers maxmemory, and never makes the same data fill more of it.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { formatBytes, parseQuantity } from '#api/schema/quantity.ts';
import { type AddressUnit, maxDataBytes } from '#protocol/config/address-unit.ts';
import { maxmemoryFor } from '#protocol/config/budget.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;

/**
 * The smallest maxmemory for each wider address unit, widest first. A wider unit pads the data, so it is used only if
 * the padded data of a full shard with the previous unit still fits. Below that size, maxmemory stays at the most that
 * the previous unit supports.
 */
const WIDE_UNITS: readonly { readonly unit: AddressUnit; readonly fromBytes: number }[] = [
  { unit: 32, fromBytes: 92 * GIB },
  { unit: 16, fromBytes: 34 * GIB },
];

/** The volume space for the transaction log, in addition to two snapshots. */
export const LOG_BUDGET_BYTES = 512 * MIB;
/**
 * V8's semi-space size in a data member. Reply strings and log entries are garbage by the end of an event-loop
 * iteration, so twice V8's default halves the number of scavenges.
 */
const SEMI_SPACE_MIB = 32;
/** The minimum memory limit of a data member. It leaves at least 32 MiB for data. */
export const MIN_DATA_MEMORY_BYTES = 320 * MIB;
export const MIN_LOG_MEMORY_BYTES = 128 * MIB;

/** The resources of a node type, as Kubernetes quantities. */
export interface NodeType {
  readonly cpu: string;
  readonly memory: string;
  /** Enables data tiering, like `spec.dataTiering.capacity`. */
  readonly capacity?: string;
}

export type NodeTypes = Readonly<Record<string, NodeType>>;

/** As in core/v1; `limits.memory` and `requests.memory` are the same. */
export interface ContainerResources {
  readonly requests: { readonly cpu?: string; readonly memory: string };
  readonly limits: { readonly cpu?: string; readonly memory: string };
}

/** The reason why the requested resources are invalid, for the Accepted condition. */
export interface ResourceRefusal {
  readonly refused: 'NodeTypeUnknown' | 'MemoryTooSmall';
  readonly message: string;
}

const DEFAULT_DATA: NodeType = { cpu: '100m', memory: '512Mi' };
const DEFAULT_LOG: NodeType = { cpu: '50m', memory: '192Mi' };

/** Returns a data member's resources: `spec.resources`, or else its node type, or else 100m and 512Mi. */
export function dataResources(
  spec: Pick<MemoryClusterSpec, 'resources' | 'nodeType'>,
  nodeTypes: NodeTypes,
): ContainerResources | ResourceRefusal {
  const { nodeType } = spec;
  const given = spec.resources.limits.memory !== undefined;
  const row = Object.hasOwn(nodeTypes, nodeType) ? nodeTypes[nodeType] : undefined;
  if (!given && nodeType !== '' && row === undefined) {
    const known = Object.keys(nodeTypes).join(', ') || 'none';
    return { refused: 'NodeTypeUnknown', message: `nodeType ${nodeType} is not one of: ${known}` };
  }
  return checked(containerResources(spec.resources, row ?? DEFAULT_DATA), MIN_DATA_MEMORY_BYTES);
}

/** Returns a log member's resources: `spec.transactionLog.resources`, or else 50m and 192Mi. */
export function logResources(
  spec: Pick<MemoryClusterSpec, 'transactionLog'>,
): ContainerResources | ResourceRefusal {
  const resources = containerResources(spec.transactionLog.resources, DEFAULT_LOG);
  return checked(resources, MIN_LOG_MEMORY_BYTES);
}

function containerResources(
  { requests, limits }: MemoryClusterSpec['resources'],
  otherwise: NodeType,
): ContainerResources {
  const memory = limits.memory ?? otherwise.memory;
  const cpu = requests.cpu ?? limits.cpu ?? otherwise.cpu;
  return {
    requests: { cpu, memory },
    limits: limits.cpu === undefined ? { memory } : { cpu: limits.cpu, memory },
  };
}

function checked(
  resources: ContainerResources,
  least: number,
): ContainerResources | ResourceRefusal {
  const { memory } = resources.limits;
  if ((parseQuantity(memory) ?? 0) >= least) return resources;
  const message = `limits.memory ${memory} is less than ${formatBytes(least)}`;
  return { refused: 'MemoryTooSmall', message };
}

export interface MemoryPlan {
  /** With data tiering, the capacity. */
  readonly maxmemoryBytes: number;
  /** The part of maxmemory that can be in memory; 0 without data tiering. */
  readonly maxResidentBytes: number;
  /** For `--max-old-space-size`. */
  readonly oldSpaceMib: number;
  /** False if the volume lowered maxmemory. Without data tiering, a volume for more than 27 GiB is optional. */
  readonly storageFits: boolean;
  /** The maxmemory that the memory limit or the capacity allows, and the volume size that it requires. */
  readonly wantedMaxmemoryBytes: number;
  readonly wantedStorageBytes: number;
}

/**
 * Divides a data member's memory limit between maxmemory and the V8 heap.
 * @param storageBytes the smallest volume of any member, including log members.
 */
export function planMemory(memoryLimitBytes: number, storageBytes: number): MemoryPlan {
  const affordableBytes = wholeMib(maxmemoryFor(memoryLimitBytes));
  const byMemory = Math.min(maxDataBytes(8), affordableBytes);
  const storageFits = storageBytes >= storageBytesFor(byMemory);
  const logBytes = Math.min(LOG_BUDGET_BYTES, storageBytes / 2);
  const byStorage = wholeMib((storageBytes - logBytes) / 2);
  const narrowBytes = storageFits ? byMemory : Math.min(byMemory, byStorage);
  const wantedMaxmemoryBytes = wideMaxmemory(affordableBytes) ?? byMemory;
  const maxmemoryBytes =
    wideMaxmemory(Math.min(affordableBytes, wholeMib((storageBytes - logBytes) / 3))) ??
    narrowBytes;
  return {
    maxmemoryBytes,
    maxResidentBytes: 0,
    oldSpaceMib: oldSpaceMib(maxmemoryBytes),
    storageFits,
    wantedMaxmemoryBytes,
    wantedStorageBytes: storageBytesFor(wantedMaxmemoryBytes),
  };
}

/** Like {@link planMemory}, for a data member with data tiering. */
export function planTieredMemory(
  memoryLimitBytes: number,
  storageBytes: number,
  capacityBytes: number,
): MemoryPlan {
  const byStorage = wholeMib((storageBytes - LOG_BUDGET_BYTES) / 3);
  const maxmemoryBytes = Math.min(capacityBytes, byStorage);
  const maxResidentBytes = residentBytesFor(memoryLimitBytes, capacityBytes);
  return {
    maxmemoryBytes,
    maxResidentBytes,
    oldSpaceMib: oldSpaceMib(maxResidentBytes),
    storageFits: maxmemoryBytes === capacityBytes,
    wantedMaxmemoryBytes: capacityBytes,
    wantedStorageBytes: tieredStorageBytes(capacityBytes),
  };
}

/** Returns the resident limit of a member with data tiering. Memory beyond the capacity is not used. */
export function residentBytesFor(memoryLimitBytes: number, capacityBytes: number): number {
  const bytes = Math.min(wholeMib(maxmemoryFor(memoryLimitBytes)), capacityBytes);
  return wideMaxmemory(bytes) ?? Math.min(bytes, maxDataBytes(8));
}

/** Returns the memory for keys and values at this memory limit: maxmemory, or with data tiering the resident limit. */
export function keyMemoryFor(
  memoryLimitBytes: number,
  spec: Pick<MemoryClusterSpec, 'dataTiering' | 'storage' | 'transactionLog'>,
): number {
  const capacityBytes = capacityBytesOf(spec);
  return capacityBytes > 0
    ? residentBytesFor(memoryLimitBytes, capacityBytes)
    : planMemory(memoryLimitBytes, smallestStorageBytes(spec)).maxmemoryBytes;
}

/** Returns the volume size that every voter needs with data tiering. The log must outlast a slow snapshot. */
export function tieredStorageBytes(capacityBytes: number): number {
  return 3 * capacityBytes + LOG_BUDGET_BYTES;
}

/** Returns `spec.dataTiering.capacity` in bytes, rounded down to whole MiB; 0 without data tiering. */
export function capacityBytesOf({ dataTiering }: Pick<MemoryClusterSpec, 'dataTiering'>): number {
  return dataTiering === undefined ? 0 : wholeMib(parseQuantity(dataTiering.capacity) ?? 0);
}

/** Returns the maxmemory with a wider address unit, or null if `availableBytes` do not justify one. */
function wideMaxmemory(availableBytes: number): number | null {
  const wide = WIDE_UNITS.find(({ fromBytes }) => availableBytes >= fromBytes);
  return wide === undefined ? null : Math.min(availableBytes, maxDataBytes(wide.unit));
}

/** Above 27 GiB a snapshot takes so long that the log needs the space of a third one. */
function storageBytesFor(maxmemoryBytes: number): number {
  return (maxmemoryBytes > maxDataBytes(8) ? 3 : 2) * maxmemoryBytes + LOG_BUDGET_BYTES;
}

/** Returns the smallest volume size in `spec`. A data member's content must also fit on a log member. */
export function smallestStorageBytes(
  spec: Pick<MemoryClusterSpec, 'storage' | 'transactionLog'>,
): number {
  const sizes = [spec.storage.size, logStorageSize(spec)];
  return Math.min(...sizes.map((size) => parseQuantity(size) ?? 0));
}

/** The size of a log member's volume. */
export function logStorageSize(
  spec: Pick<MemoryClusterSpec, 'storage' | 'transactionLog'>,
): string {
  return spec.transactionLog.storage.size ?? spec.storage.size;
}

/**
 * Returns the limit of V8's old space, which is not a reservation. Keys and values are outside the heap, so little of
 * it is used. The structures that remain on the heap must not exhaust it at maxmemory.
 */
function oldSpaceMib(maxmemoryBytes: number): number {
  return Math.round(maxmemoryBytes / MIB) + 128;
}

/** V8's old space of a log member with this memory limit. */
export function logOldSpaceMib(memoryLimitBytes: number): number {
  return Math.max(64, Math.floor((memoryLimitBytes / MIB) * 0.5));
}

/** Returns the V8 command-line flags of a member, for local mode and for pods. */
export function v8Options(kind: 'data' | 'log', oldSpaceMebibytes: number): readonly string[] {
  const options = [`--max-old-space-size=${oldSpaceMebibytes}`];
  if (kind === 'data') options.push(`--max-semi-space-size=${SEMI_SPACE_MIB}`);
  return options;
}

function wholeMib(bytes: number): number {
  return Math.max(1, Math.floor(bytes / MIB)) * MIB;
}

/**
 * Overrides the image's malloc settings on the portable I/O path, which cannot trim the C heap. TLS records get
 * their own mappings, so that closing many connections returns their memory. Huge pages would extend the heap by 2 MiB
 * at a time, and the buffers would be taken from there.
 */
export const PORTABLE_MALLOC = {
  GLIBC_TUNABLES: 'glibc.malloc.hugetlb=0',
  MALLOC_MMAP_THRESHOLD_: '16384',
} as const;
