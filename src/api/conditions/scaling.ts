/** Lists the reasons of MemoryCluster conditions that concern scaling, in the same form as conditions.ts. */

export const SCALING_LIMITED = {
  meaning: 'The data needs more memory, and [autoscaling](../how-to/autoscale.md) adds no shard.',
  reasons: {
    MaxShardsReached: [
      'The data needs more than `autoscaling.maxShards`.',
      'Raise `autoscaling.maxShards` or the memory limit, or delete keys.',
    ],
    UnevenShards: [
      'A shard is over 90% full, although the average is at most 70%. A single slot may be the cause.',
      'Look for large keys and heavily used hash tags. Raise the memory limit, or raise `numShards` above the current number to divide the slots again.',
    ],
    ScalingDeferred: [
      'More shards are needed, but the state in the message prevents a step.',
      'End that state, or raise the memory limit. Raising `numShards` does not wait for the ten minutes after a resharding.',
    ],
  },
} as const;

/** Reasons of `Accepted`. */
export const SCALING_REFUSALS = {
  ShardsWait: [
    '`numShards` was changed, but resharding cannot start yet.',
    'Wait for the operation in the message.',
  ],
  AutoscalingRemoved: [
    '`autoscaling` was removed while `numShards` is below the current number. The shards stay.',
    'Set `numShards` to the number in the message. You can lower it afterwards.',
  ],
  DataTooLarge: [
    '`numShards`, `autoscaling.maxShards`, `resources` or `nodeType` was lowered, and the data does not fit in the remaining memory. With data tiering, this also applies to the data that cannot spill and to the capacity.',
    'Request more memory or shards, or delete data. The message has the sizes.',
  ],
} as const;
