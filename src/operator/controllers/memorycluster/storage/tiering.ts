/** Applies the rules of data tiering to a cluster on Kubernetes. Pure. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { LABELS } from '#api/names.ts';
import { formatBytes, parseQuantity } from '#api/schema/quantity.ts';
import { type KubeObject, listAt } from '#kube/object.ts';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { addressUnitFor, unitGrowth } from '#protocol/config/address-unit.ts';
import { OPTIONS } from '#protocol/config/options.ts';
import { dataResources, residentBytesFor } from '#control/resources/memory.ts';
import {
  decideTiering,
  effectiveCapacity,
  hasAutomaticSize,
  missingMemory,
  type TieringDecision,
  withNodeTypeCapacity,
} from '#control/tiering/decide.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { containerOf } from '#operator/controllers/memorycluster/pod-template.ts';

export interface ClusterTiering extends TieringDecision {
  /** The capacity determines `storage.size`, so larger existing volumes are no error. */
  readonly isSizeAutomatic: boolean;
}

export function evaluateTiering(
  { operator, previous }: Observed,
  sets: readonly KubeObject[],
  written: MemoryClusterSpec,
  isNew: boolean,
): ClusterTiering {
  const asked = withNodeTypeCapacity(written, operator.nodeTypes);
  const effective = isNew ? undefined : previous?.effective;
  const resources = dataResources(asked, operator.nodeTypes);
  const { memory } = ('refused' in resources ? effective?.resources : resources)?.limits ?? {};
  const limitBytes = memory === undefined ? Infinity : (parseQuantity(memory) ?? 0);
  const appliedBytes = effectiveCapacity(effective) ?? liveCapacity(sets);
  const { spec, refusal } = decideTiering(asked, limitBytes, appliedBytes);
  return { spec, refusal, isSizeAutomatic: hasAutomaticSize({ ...spec, storage: asked.storage }) };
}

/**
 * Returns why the capacity forbids this change of the memory limit, or ''. More memory can widen the address unit,
 * which enlarges the data while the capacity stays the same.
 */
export function whyCapacityForbids(
  statuses: readonly MemberStatus[],
  capacityBytes: number,
  fromBytes: number,
  toBytes: number,
): string {
  if (capacityBytes === 0 || fromBytes === toBytes) return '';
  const least = toBytes < fromBytes ? missingMemory(toBytes, capacityBytes) : '';
  if (least !== '') return `a capacity of ${formatBytes(capacityBytes)} requires at least ${least}`;
  const [from, to] = [fromBytes, toBytes].map((bytes) =>
    addressUnitFor(residentBytesFor(bytes, capacityBytes)),
  );
  const grownBytes =
    unitGrowth(from, to) * Math.max(0, ...statuses.map(({ memoryBytes }) => memoryBytes));
  if (to <= from || grownBytes <= capacityBytes) return '';
  return `the wider address unit can enlarge the data of a shard to ${Math.ceil(grownBytes / 2 ** 30)}Gi; raise dataTiering.capacity too, or add shards`;
}

/** Returns the capacity in the members' arguments, or null if there is no data member. Used without a status. */
function liveCapacity(sets: readonly KubeObject[]): number | null {
  // Log members look the same with and without data tiering, and may be the first of a new cluster to appear.
  const dataSets = sets.filter(({ metadata }) => metadata.labels?.[LABELS.component] === 'data');
  const capacities = dataSets.map((set) => {
    const args = listAt(containerOf(set), 'args');
    if (!args.includes('--max-resident-bytes')) return 0;
    const parsed = OPTIONS.maxmemory.parse(String(args[args.indexOf('--maxmemory') + 1]));
    return 'value' in parsed ? parsed.value : 0;
  });
  return dataSets.length === 0 ? null : Math.max(...capacities);
}
