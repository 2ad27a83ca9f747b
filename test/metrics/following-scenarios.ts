/** Lists the rule tests of the alerts about following. */
import type { Scenario } from './scenario.ts';

export const FOLLOWING_SCENARIOS: readonly Scenario[] = [
  {
    what: 'FollowingLags: fires until the replicator catches up',
    series: { 'replicator_lag_seconds {}': '5+60x10 5x10' },
    fires: { '4m': [], '9m': ['HoldfastFollowingLags'], '13m': [] },
  },
  {
    what: 'FollowingLags: stays silent at a steady minute of lag, and during a short outage',
    series: { 'replicator_lag_seconds {}': '60x9 120+60x3 5x10' },
    fires: { '9m': [], '13m': [], '16m': [] },
  },
  {
    what: 'FollowingStopped: stays silent while the replicator retries',
    series: { 'replicator_lag_seconds {}': '5+60x15', 'replicator_stopped {}': '0x15' },
    fires: { '12m': ['HoldfastFollowingLags'] },
  },
  {
    what: 'FollowingStopped: replaces the lag alert',
    series: { 'replicator_lag_seconds {}': '5+60x15', 'replicator_stopped {}': '0x2 1x13' },
    fires: { '2m': [], '12m': ['HoldfastFollowingStopped'] },
  },
  {
    what: 'ReplicatorDown: fires for a pod that stays down, but not for a restart',
    series: { 'up {"container":"replicator"}': '0x2 1x3 0x10 1x5' },
    fires: { '8m': [], '15m': ['HoldfastReplicatorDown'], '20m': [] },
  },
  {
    what: 'ReplicatorDown: fires without a pod, until the promotion',
    series: { 'following_lag_seconds {}': '5+60x10 0x10' },
    fires: { '8m': ['HoldfastReplicatorDown'], '19m': [] },
  },
];
