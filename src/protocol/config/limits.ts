/** Declares the options that limit a member's use of memory, disk and connections. They are part of {@link OPTIONS}. */
import { bytesOption, numberOption, type OptionRow } from './option.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;

/** These limits ensure that nothing grows without bound (rule W9 in docs/internals/write-path.md). */
export const LIMITS = {
  maxConnections: numberOption({
    unit: 'count',
    default: 10_000,
    min: 1,
    max: 65_000,
    description:
      'Maximum number of client connections. Further connections get an error and are closed.',
  }),
  maxBatchBytes: limit(4 * MIB, 4 * KIB, 64 * MIB, 'Maximum size of the effects in one log entry.'),
  maxAppendBytes: limit(
    MIB,
    4 * KIB,
    64 * MIB,
    'Maximum size of the entries in one append message to a member.',
  ),
  maxInFlightBytes: limit(
    64 * MIB,
    64 * KIB,
    4 * GIB,
    'Maximum size of the entries that are not yet committed or not yet on the local disk. Above it, the member stops reading from clients.',
  ),
  maxWithheldReplyBytes: limit(
    64 * MIB,
    64 * KIB,
    4 * GIB,
    'Maximum size of the pending replies that wait for a commit. Above it, the member stops reading from clients.',
  ),
  maxLogCacheBytes: limit(
    64 * MIB,
    64 * KIB,
    4 * GIB,
    'Maximum size of the log entries cached in memory for lagging members. Older entries are read from disk.',
  ),
  maxUnsentReplyBytes: limit(
    4 * MIB,
    // A socket emits `drain` only after its buffer reached Node's high-water mark.
    64 * KIB,
    GIB,
    'Maximum size of the replies that one client has not read yet. Above it, the member stops reading from that client.',
  ),
  maxSubscriptionBytes: limit(
    64 * MIB,
    64 * KIB,
    4 * GIB,
    'Maximum memory for the subscriptions of all clients, at about 500 bytes for each client and channel. Above it, SUBSCRIBE is rejected.',
  ),
  peerMaxFrameBytes: limit(
    96 * MIB,
    64 * KIB,
    GIB,
    'Maximum size of a message between members. Must exceed the sum of max-batch-bytes and max-append-bytes.',
  ),
  peerMaxQueuedBytes: limit(
    128 * MIB,
    64 * KIB,
    4 * GIB,
    'Maximum size of the messages queued for one member. Further messages are dropped and counted.',
  ),
  segmentBytes: limit(64 * MIB, 64 * KIB, GIB, 'Size of one segment file of the transaction log.'),
  snapshotLogBytes: limit(
    64 * MIB,
    64 * KIB,
    64 * GIB,
    'Log growth that triggers the next snapshot, unless snapshot-log-percent gives a larger value. Log entries that two snapshots cover are deleted.',
  ),
  snapshotLogPercent: numberOption({
    unit: 'percent',
    default: 50,
    min: 0,
    max: 1000,
    description:
      'Log growth that triggers the next snapshot, as a percentage of the memory that keys and values use.',
  }),
  snapshotRestPercent: numberOption({
    unit: 'percent',
    default: 400,
    min: 0,
    max: 10_000,
    description:
      'Pause after a snapshot, as a percentage of its duration. The pause ends early when the log grows by eight times snapshot-log-bytes or by an eighth of the free space on the fullest disk.',
  }),
  diskReserveBytes: limit(
    64 * MIB,
    MIB,
    1024 * GIB,
    'Free disk space below which writes are rejected; reads still work. The reserve is kept for snapshots and deletes.',
  ),
} as const;

function limit(bytes: number, min: number, max: number, description: string): OptionRow<number> {
  return bytesOption({ default: bytes, min, max, description: description });
}
