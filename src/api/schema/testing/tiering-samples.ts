/** Lists the samples for the rules of `spec.dataTiering`. */
import type { RuleSample, Spec } from './valid-samples.ts';

const RANGE = { refusedBy: 'S25 CapacityRange', field: 'spec.dataTiering.capacity' };
const AT_CREATION = { refusedBy: 'S25 TieringAtCreation', field: 'spec.dataTiering' };
const VALID = { refusedBy: null };
const NODE_TYPE = { nodeType: 'db.r6gd.xlarge' };

function tiered(capacity: string): Spec {
  return { dataTiering: { capacity } };
}

export const TIERING_SAMPLES: readonly RuleSample[] = [
  { title: 'the smallest capacity', spec: tiered('1024Mi'), ...VALID },
  { title: 'the largest capacity', spec: tiered('256Gi'), ...VALID },
  { title: 'a capacity below 1Gi', spec: tiered('1G'), ...RANGE },
  { title: 'a capacity above 256Gi', spec: tiered('256.5Gi'), ...RANGE },
  { title: 'a raised capacity', previous: tiered('1Gi'), spec: tiered('2Gi'), ...VALID },
  { title: 'added tiering', previous: { numShards: 1 }, spec: tiered('1Gi'), ...AT_CREATION },
  { title: 'removed tiering', previous: tiered('1Gi'), spec: { numShards: 1 }, ...AT_CREATION },
  {
    title: 'a capacity above that of the node type',
    previous: NODE_TYPE,
    spec: { ...NODE_TYPE, ...tiered('150Gi') },
    ...VALID,
  },
].map((sample) => ({ ...sample, kind: 'MemoryCluster' }));
