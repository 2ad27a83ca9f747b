/** Applies the rules of data tiering to a local cluster. */
import type { MemoryCluster } from '#api/kinds.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { capacityBytesOf, dataResources } from '#control/resources/memory.ts';
import {
  decideTiering,
  effectiveCapacity,
  missingMemory,
  type TieringDecision,
} from '#control/tiering/decide.ts';

export function localTiering({ spec: asked, status }: MemoryCluster): TieringDecision {
  const resources = dataResources({ ...asked, nodeType: '' }, {});
  const limit = 'refused' in resources ? null : resources.limits.memory;
  const limitBytes = limit === null ? Infinity : (parseQuantity(limit) ?? 0);
  const { spec, refusal } = decideTiering(asked, limitBytes, effectiveCapacity(status?.effective));
  const least = missingMemory(limitBytes, capacityBytesOf(spec));
  const applied = status?.effective?.resources;
  if (least === '' || applied === undefined) return { spec, refusal };
  const message = `limits.memory stays ${applied.limits.memory}, not ${limit}: the capacity of data tiering requires at least ${least}`;
  return {
    spec: { ...spec, resources: applied },
    refusal: refusal ?? { reason: 'DataTooLarge', message },
  };
}
