/** Defines the alerts about change capture. Only the primaries of a cluster with a capture export its metrics. */
import type { Alert } from './alert.ts';

const CAPTURE = 'cluster, namespace, memorycluster, capture';
const STREAM = `${CAPTURE}, partition`;
const OF_CLUSTER = 'of {{ $labels.namespace }}/{{ $labels.memorycluster }}';
const STREAM_NAME = `__changes__:{{ $labels.capture }}:{{ $labels.partition }} ${OF_CLUSTER}`;

/** The group is not a label of the alert, because two slow groups that take turns would keep resetting its timer. */
const SLOWEST_GROUP =
  '{{ with printf "holdfast_capture_slowest_group{cluster=%q,namespace=%q,memorycluster=%q,capture=%q,partition=%q}" $labels.cluster $labels.namespace $labels.memorycluster $labels.capture $labels.partition | query }} The slowest group is {{ . | first | label "group" | printf "%q" }}.{{ end }}';

const FIND_GROUP =
  '`kubectl holdfast status <cluster>` shows the backlog and the slowest group of each stream.';
const FIX_CONSUMER = [
  'Start or speed up the consumers of the slowest group. They must acknowledge each event with `XACK`.',
  'If nothing uses the group, remove it from `groups` and delete it with `XGROUP DESTROY`.',
  'Raise `maxBytes` of the capture to cover longer pauses of the consumers.',
];

export const CAPTURE_ALERTS: readonly Alert[] = [
  {
    name: 'HoldfastCaptureBacklogHigh',
    severity: 'warning',
    for: '5m',
    expression: `max by (${STREAM}) (holdfast_capture_backlog_bytes / holdfast_capture_capacity_bytes) > 0.5`,
    summary: `The consumers of ${STREAM_NAME} are behind`,
    description: `Unacknowledged events take {{ $value | humanizePercentage }} of its capacity.${SLOWEST_GROUP} A full stream discards events or rejects writes. Check the consumers.`,
    runbook: {
      meaning:
        'For 5 minutes, unacknowledged events took more than half of the capacity of a stream of a [change capture](how-to/change-capture.md). When the stream is full, it discards events (`whenFull: Gap`) or rejects writes to the captured keys (`whenFull: Refuse`).',
      diagnose: [
        FIND_GROUP,
        'Run `XPENDING <stream> <group>`. One event that was delivered but never acknowledged keeps all later events in the backlog.',
      ],
      fix: FIX_CONSUMER,
      whenToIgnore: 'If the backlog is shrinking, for example after a consumer has restarted.',
    },
  },
  {
    name: 'HoldfastCaptureOutboxHigh',
    severity: 'warning',
    for: '5m',
    expression: `max by (${CAPTURE}, shard) (holdfast_capture_outbox_bytes / holdfast_capture_outbox_capacity_bytes) > 0.5`,
    summary: `Shard {{ $labels.shard }} ${OF_CLUSTER} is slow to deliver the events of capture {{ $labels.capture }}`,
    description:
      'Waiting events take {{ $value | humanizePercentage }} of its outbox. A full outbox discards events or rejects writes. Check that the streams have room and that their shards have a primary.',
    runbook: {
      meaning:
        'A shard keeps the events of a [change capture](how-to/change-capture.md) in an outbox until the shard that owns their stream has stored them. For 5 minutes, the outbox was more than half full. A full outbox has the same effect as a full stream.',
      diagnose: [
        'Run `kubectl holdfast status <cluster>`. Look for a stream that is `full` or `starting`, and for a shard without a primary.',
        'If all streams are `open`, check the network between the primaries, and the load of the primary that owns the stream.',
      ],
      fix: [
        'For a full stream, follow [HoldfastCaptureBacklogHigh](#holdfastcapturebackloghigh).',
        'For a shard without a primary, follow [HoldfastNoPrimary](#holdfastnoprimary).',
        'Raise `maxBytes` of the capture to cover longer interruptions.',
      ],
      whenToIgnore: 'If the outbox is shrinking.',
    },
  },
  {
    name: 'HoldfastCaptureGap',
    severity: 'critical',
    for: '1m',
    // The count belongs to the stream, so it continues in another series after a failover or a slot migration.
    expression: `max by (${STREAM}) (holdfast_capture_stream_state{state="gap"}) == 1
or max by (${STREAM}) (holdfast_capture_gaps_total) > min by (${STREAM}) (min_over_time(holdfast_capture_gaps_total[15m]))`,
    summary: `${STREAM_NAME} has discarded events`,
    description: `Its consumers have missed changes.${SLOWEST_GROUP} Let them catch up, then run holdfast capture backfill.`,
    runbook: {
      meaning:
        'A stream of a [change capture](how-to/change-capture.md) discards events, or has appended a `gap` event in the last 15 minutes. The keys are intact, but the consumers have missed changes. The alert resolves even if the consumers have not resynchronized.',
      diagnose: [
        'Read the field `reason` of the `gap` event: `stream-full`, `outbox-full` or `large-write`.',
        FIND_GROUP,
      ],
      fix: [
        ...FIX_CONSUMER,
        'After the next `start` event, run `holdfast capture backfill` to send the current keys again.',
      ],
      whenToIgnore: 'If the consumers tolerate missed changes, or resynchronize by themselves.',
    },
  },
  {
    name: 'HoldfastCaptureRefusesWrites',
    severity: 'critical',
    for: '1m',
    expression: `sum by (${CAPTURE}, shard) (rate(holdfast_capture_refused_writes_total[5m])) > 0`,
    summary: `Shard {{ $labels.shard }} ${OF_CLUSTER} rejects writes because capture {{ $labels.capture }} is full`,
    description:
      'Writes to the captured keys fail with OOM until the consumers catch up. Run kubectl holdfast status {{ $labels.memorycluster }} to find the slowest group.',
    runbook: {
      meaning:
        'In the last 5 minutes, a [change capture](how-to/change-capture.md) with `whenFull: Refuse` rejected writes because a stream or an outbox had no room for their events. No event is lost. Reads, and writes to other keys, still work.',
      diagnose: [
        FIND_GROUP,
        'If no stream is `full`, follow [HoldfastCaptureOutboxHigh](#holdfastcaptureoutboxhigh).',
      ],
      fix: [
        ...FIX_CONSUMER,
        'If writes matter more than a complete feed, set `whenFull: Gap`. The consumers must then resynchronize.',
      ],
      whenToIgnore: 'During a bulk load whose client retries rejected writes.',
    },
  },
];
