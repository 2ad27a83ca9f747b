/** Lists the samples for the rules of `spec.autoscaling`. */
import type { RuleSample, Spec } from './valid-samples.ts';

const MINIMUM = { refusedBy: 'S27 AutoscalingMinimum', field: 'spec.numShards' };
const MAXIMUM = { refusedBy: 'S27 AutoscalingMaximum', field: 'spec.autoscaling.maxShards' };
const NODE_COUNT = { ...MAXIMUM, refusedBy: 'S27 AutoscalingNodeCount' };
const VALID = { refusedBy: null };

function between(numShards: number, maxShards: number): Spec {
  return { numShards, autoscaling: { maxShards } };
}

export const AUTOSCALING_SAMPLES: readonly RuleSample[] = [
  { title: 'the narrowest autoscaling', spec: between(2, 2), ...VALID },
  { title: 'the widest autoscaling', spec: between(2, 250), ...VALID },
  { title: 'autoscaling from one shard', spec: between(1, 8), ...MINIMUM },
  { title: 'maxShards below numShards', spec: between(4, 3), ...MAXIMUM },
  { title: 'autoscaling beyond 500 data members', spec: between(2, 251), ...NODE_COUNT },
].map((sample) => ({ ...sample, kind: 'MemoryCluster' }));
