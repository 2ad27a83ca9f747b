/** Declares `spec.autoscaling` and `status.autoscaling` of a MemoryCluster. */
import { timestamp } from '#api/schema/blocks.ts';
import { integer, object, required } from '#api/schema/schema.ts';

/** A second shard removes the primary Service and the Sentinel port, so only a user may add it. */
export const MIN_AUTOSCALED_SHARDS = 2;

export const autoscaling = object(
  'Adds shards when the data exceeds 70% of the total maxmemory. numShards is then the minimum, and must be at least 2.',
  {
    maxShards: required(
      integer('The highest number of shards. A value below the current number removes shards.', {
        minimum: MIN_AUTOSCALED_SHARDS,
        maximum: 500,
      }),
    ),
  },
);

export const autoscalingStatus = object('The state of shard autoscaling.', {
  targetShards: required(
    integer('The number of shards that applies unless numShards is higher.', { minimum: 0 }),
  ),
  highUsageSince: timestamp('The time since which the data has needed more shards.'),
  lastReshardedAt: timestamp('The end of the last resharding.'),
});
