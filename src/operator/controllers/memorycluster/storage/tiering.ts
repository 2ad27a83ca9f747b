/** Applies the rules of data tiering to a cluster on Kubernetes. Pure. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { type KubeObject, listAt } from '#kube/object.ts';
import { OPTIONS } from '#protocol/config/options.ts';
import { dataResources } from '#control/resources/memory.ts';
import {
  decideTiering,
  effectiveCapacity,
  hasAutomaticSize,
  type TieringDecision,
  withNodeTypeCapacity,
} from '#control/tiering/decide.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { containerOf } from '#operator/controllers/memorycluster/rollout/engine-version.ts';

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

/** Returns the capacity in the members' arguments, or null if there is no member. Used if the status was lost. */
function liveCapacity(sets: readonly KubeObject[]): number | null {
  const capacities = sets.map((set) => {
    const args = listAt(containerOf(set), 'args');
    if (!args.includes('--max-resident-bytes')) return 0;
    const parsed = OPTIONS.maxmemory.parse(String(args[args.indexOf('--maxmemory') + 1]));
    return 'value' in parsed ? parsed.value : 0;
  });
  return sets.length === 0 ? null : Math.max(...capacities);
}
