/** Lists the MemoryCluster conditions about the machines of the members, in the same form as conditions.ts. */

export const NODES_DOWN = {
  meaning: 'Members do not respond, and Kubernetes reports their nodes as not ready.',
  reasons: {
    ZoneDown: [
      'No node in the zone of a member is ready.',
      'Bring the zone back; its members then rejoin automatically. Until then, restart no other member.',
    ],
    NodeDown: [
      'The node of a member is not ready.',
      'Bring the node back; its members then rejoin automatically. If it is permanently lost, delete the Node.',
    ],
  },
} as const;

export const CLOCK_SKEWED = {
  meaning: "The clock of a member differs from its shard's time by more than a second.",
  reasons: {
    ClocksDiffer: [
      'The shard follows the clocks of a majority of its voters, and ignores this one.',
      'Repair the time synchronization of the machine before a second clock becomes wrong.',
    ],
  },
} as const;
