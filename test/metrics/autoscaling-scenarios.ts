/** Lists the scenarios for the alert on autoscaling. */
import type { Scenario } from './scenario.ts';

export const AUTOSCALING_SCENARIOS: readonly Scenario[] = [
  {
    what: 'ScalingLimited: fires until autoscaling can continue',
    series: { operator_memorycluster_scaling_limited: '0x5 1x20 0x10' },
    fires: { '19m': [], '23m': ['HoldfastScalingLimited'], '30m': [] },
  },
  {
    what: 'ScalingLimited: does not fire in the pause after a resharding',
    series: { operator_memorycluster_scaling_limited: '0x5 1x10 0x10' },
    fires: { '16m': [], '23m': [] },
  },
];
