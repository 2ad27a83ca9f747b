/** How shards are, in one number each: what stands at the top of the dashboards. */
import type { Words } from './dashboard.ts';

/** The worse, the less. */
export const SHARD_STATES: Words = {
  0: ['no primary', 'red'],
  1: ['no majority: writes wait', 'red'],
  2: ['one more failure and writes stop', 'orange'],
  3: ['serves', 'green'],
};

const SHARD = 'namespace, memorycluster, shard';

/**
 * The state of each shard that `labels` select. A primary counts for a minute, as two members that hand over are not
 * asked at the same moment. Where no member answers, the operator's word counts; members of an older version do not say
 * who votes.
 */
export function shardStates(labels: string): string {
  const leases = `max by (${SHARD}) (max_over_time(holdfast_lease_valid{${labels}}[1m]))`;
  const spare = `holdfast_voters_in_touch{${labels}} - floor(holdfast_voters{${labels}} / 2) - 1`;
  const served = `holdfast_operator_memorycluster_shard_serving{${labels}}`;
  const states = [
    `${leases} == 0`,
    `2 + clamp(max by (${SHARD}) (${spare} and holdfast_voters{${labels}} > 0), -1, 1)`,
    `3 * ${leases}`,
    `3 * min by (${SHARD}) (${served})`,
  ];
  return `(${states.join('\nor ')})`;
}
