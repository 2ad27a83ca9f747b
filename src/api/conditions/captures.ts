/** Lists the reasons of the MemoryCluster condition `CapturesHealthy`, in the same form as conditions.ts. */

const FIX_CONSUMER =
  'Start or speed up the consumer of the group in the message, delete the group if nothing uses it, or raise `maxBytes`.';

export const CAPTURES_HEALTHY = {
  meaning:
    'Every [change capture](../how-to/change-capture.md) records all changes. The condition exists only if the cluster has a capture.',
  reasons: {
    Capturing: 'All streams have started and have room.',
    CaptureAwaitsPromotion:
      'The cluster follows another database. Its captures start at the promotion.',
    CaptureStarting: [
      'A stream has not started, or a shard has not reported the current definition.',
      'Wait. A stream starts when every shard has a primary with the definition.',
    ],
    CaptureUnsupported: [
      'A shard has a member that still runs with `durability: async`.',
      'Apply the pending restart with `holdfast apply-now`, or set a newer `image`.',
    ],
    CaptureNameTaken: [
      'An ordinary key has a name that the capture needs, so the capture does not run.',
      'Delete or rename the key in the message, or choose another name for the capture.',
    ],
    CaptureFull: [
      'A stream with `whenFull: Refuse` is full, so writes to its keys are rejected.',
      FIX_CONSUMER,
    ],
    CaptureGap: [
      'A stream with `whenFull: Gap` is full and discards events.',
      `${FIX_CONSUMER} After the next \`start\` event, run \`holdfast capture backfill\`.`,
    ],
  },
} as const;
