/**
 * Decides a cluster's data tiering and the volume size that it requires, for the operator and for local mode. If a
 * change is rejected, the applied capacity stays. Pure.
 */
import type { CLUSTER_CONDITIONS, ReasonOf } from '#api/conditions/conditions.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { DEFAULT_STORAGE_SIZE, type MemoryClusterSpec } from '#api/memorycluster.ts';
import { formatBytes, parseQuantity } from '#api/schema/quantity.ts';
import { isCapacityInRange } from '#api/tiering/rules.ts';
import { memoryLimitFor } from '#protocol/config/budget.ts';
import {
  capacityBytesOf,
  type NodeTypes,
  residentBytesFor,
  tieredStorageBytes,
} from '#control/resources/memory.ts';

const MIB = 2 ** 20;
/** The largest capacity, as a multiple of the resident limit. */
const MAX_CAPACITY_RATIO = 10;

export interface TieringRefusal {
  readonly reason: ReasonOf<typeof CLUSTER_CONDITIONS, 'Accepted'>;
  readonly message: string;
}

export interface TieringDecision {
  /** The spec with the accepted `dataTiering` and the resulting `storage.size`. */
  readonly spec: MemoryClusterSpec;
  readonly refusal: TieringRefusal | null;
}

/** Returns the spec with the capacity of its node type, unless it sets `dataTiering` or `resources`. */
export function withNodeTypeCapacity(
  spec: MemoryClusterSpec,
  nodeTypes: NodeTypes,
): MemoryClusterSpec {
  const { dataTiering, nodeType, resources } = spec;
  if (dataTiering !== undefined || resources.limits.memory !== undefined) return spec;
  const capacity = Object.hasOwn(nodeTypes, nodeType) ? nodeTypes[nodeType].capacity : undefined;
  return capacity === undefined ? spec : { ...spec, dataTiering: { capacity } };
}

/** Returns the capacity that a status reports: 0 without data tiering, and null if the status has no values. */
export function effectiveCapacity(effective: MemoryClusterStatus['effective']): number | null {
  if (effective?.maxmemoryBytes === undefined) return null;
  return effective.maxResidentBytes === undefined ? 0 : effective.maxmemoryBytes;
}

/** @param appliedBytes the capacity of the existing members: 0 without data tiering, and null for a new cluster. */
export function decideTiering(
  asked: MemoryClusterSpec,
  memoryLimitBytes: number,
  appliedBytes: number | null,
): TieringDecision {
  const refusal = refusalOf(asked, memoryLimitBytes, appliedBytes);
  const spec =
    refusal === null || appliedBytes === null ? asked : withCapacity(asked, appliedBytes);
  if (!hasAutomaticSize(spec)) return { spec, refusal };
  const size = formatBytes(tieredStorageBytes(capacityBytesOf(spec)));
  return { spec: { ...spec, storage: { ...spec.storage, size } }, refusal };
}

/**
 * Returns true if the capacity determines the volume size. The API server does not record which fields are defaults.
 */
export function hasAutomaticSize(
  spec: Pick<MemoryClusterSpec, 'dataTiering' | 'storage'>,
): boolean {
  return spec.dataTiering !== undefined && spec.storage.size === DEFAULT_STORAGE_SIZE;
}

/** Returns the memory limit that this capacity requires, as a quantity, or '' if `memoryLimitBytes` is enough. */
export function missingMemory(memoryLimitBytes: number, capacityBytes: number): string {
  const leastBytes = Math.ceil(capacityBytes / MAX_CAPACITY_RATIO / MIB) * MIB;
  if (residentBytesFor(memoryLimitBytes, capacityBytes) >= leastBytes) return '';
  return formatBytes(Math.ceil(memoryLimitFor(leastBytes) / MIB) * MIB);
}

function withCapacity(spec: MemoryClusterSpec, bytes: number): MemoryClusterSpec {
  const { dataTiering, ...untiered } = spec;
  if (bytes === 0) return untiered;
  return { ...spec, dataTiering: { ...dataTiering, capacity: formatBytes(bytes) } };
}

function refusalOf(
  spec: MemoryClusterSpec,
  memoryLimitBytes: number,
  appliedBytes: number | null,
): TieringRefusal | null {
  const bytes = capacityBytesOf(spec);
  if (appliedBytes !== null && bytes > 0 !== appliedBytes > 0) {
    const message = `data tiering stays ${appliedBytes > 0 ? 'on' : 'off'}: it is chosen at creation; revert dataTiering or nodeType, and restore a snapshot into a new cluster or create a standby`;
    return { reason: 'ChangeNotSupported', message };
  }
  if (spec.dataTiering === undefined) return null;
  const { capacity } = spec.dataTiering;
  const stays =
    appliedBytes === null || appliedBytes === bytes
      ? ''
      : `dataTiering.capacity stays ${formatBytes(appliedBytes)}: `;
  if (bytes < (appliedBytes ?? 0)) {
    return { reason: 'ShrinkRefused', message: `${stays}it cannot shrink to ${capacity}` };
  }
  // The schema does not cover the capacity of a node type.
  if (!isCapacityInRange(bytes)) {
    const message = `${stays}a capacity of ${capacity} is not between 1Gi and 256Gi`;
    return { reason: 'CapacityRefused', message };
  }
  // With an unchanged capacity, the caller rejects the lower memory limit instead.
  const memory = bytes === appliedBytes ? '' : missingMemory(memoryLimitBytes, bytes);
  const needs = [
    ...(memory === '' ? [] : [`resources.limits.memory to at least ${memory}`]),
    ...missingStorage(spec, tieredStorageBytes(bytes)),
  ];
  if (needs.length === 0) return null;
  const message = `${stays}for a capacity of ${capacity}, set ${needs.join(' and ')}`;
  return { reason: 'CapacityRefused', message };
}

function missingStorage(spec: MemoryClusterSpec, leastBytes: number): readonly string[] {
  const sizes = {
    'storage.size': hasAutomaticSize(spec) ? undefined : spec.storage.size,
    'transactionLog.storage.size': spec.transactionLog.storage.size,
  };
  return Object.entries(sizes)
    .filter(([, size]) => size !== undefined && (parseQuantity(size) ?? 0) < leastBytes)
    .map(([field]) => `${field} to at least ${formatBytes(leastBytes)}`);
}
