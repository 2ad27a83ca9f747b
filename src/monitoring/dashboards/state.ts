/** Builds the PromQL that summarizes the health of each shard as one number, for the top row of the dashboards. */
import type { ValueMappings } from './dashboard.ts';

/** A lower value is less healthy. */
export const SHARD_STATES: ValueMappings = {
  0: ['no primary', 'red'],
  1: ['no majority: writes wait', 'red'],
  2: ['at risk: no spare voter', 'orange'],
  3: ['serving', 'green'],
};

const SHARD = 'namespace, memorycluster, shard';

/**
 * Returns PromQL for the state of each shard that `labels` selects. A primary counts for one minute, because the two
 * members of a switchover are scraped at different times. If no member can be scraped, the operator's metric is used.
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
