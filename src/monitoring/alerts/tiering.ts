/** Defines the alerts about data tiering. Members without it report 0 for all of its metrics. */
import type { Alert } from './alert.ts';

const SHARD = 'cluster, namespace, memorycluster, shard';
const MEMBER = `${SHARD}, member`;

const loads = `sum by (${SHARD}) (rate(holdfast_tier_loads_total[5m]))`;
const ofMember = (metric: string): string => `max by (${MEMBER}) (holdfast_${metric})`;

export const TIERING_ALERTS: readonly Alert[] = [
  {
    name: 'HoldfastWorkingSetTooLarge',
    severity: 'warning',
    for: '30m',
    expression: `${loads} > 100
and ${loads} > 0.25 * sum by (${SHARD}) (rate(holdfast_commands_total[5m]))`,
    summary:
      'The working set of shard {{ $labels.shard }} of {{ $labels.namespace }}/{{ $labels.memorycluster }} does not fit in its memory',
    description:
      'Its members load {{ $value | humanize }} cold values per second from disk, which slows the commands that use them. Raise spec.resources or spec.nodeType of {{ $labels.memorycluster }}, or add shards.',
    runbook: {
      meaning:
        'For 30 minutes, the members of a shard with [data tiering](how-to/data-tiering.md) loaded more than 100 cold values per second, and more than one for every four commands. The values in regular use exceed the resident limit, so they spill and are loaded again.',
      diagnose: [
        'Compare `holdfast_tier_ineligible_bytes` with `holdfast_tier_resident_limit_bytes`. Only the difference is available for hot values.',
        'Check `holdfast_tier_blocking_loads_total`. These loads delay all clients; they come from searches and from scripts that use undeclared keys.',
      ],
      fix: [
        'Raise `resources` or `nodeType`, or add shards (`numShards`).',
        'Run jobs that read all keys on a replica, so that they do not displace the hot values of the primary.',
      ],
      whenToIgnore:
        'During a slot migration, an index backfill or a job that reads all keys, or if the latency is acceptable.',
    },
  },
  {
    name: 'HoldfastTierFull',
    severity: 'critical',
    for: '10m',
    expression: `${ofMember('tier_full')} == 1
or (
  ${ofMember('tier_ineligible_bytes')} > 0.8 * ${ofMember('tier_resident_limit_bytes')}
  and ${ofMember('eviction_enabled')} == 0
)`,
    summary:
      '{{ $labels.member }} in {{ $labels.namespace }} can move few or no more values to disk',
    description:
      'Its tier volume is full, or data that cannot spill takes more than 80% of its resident limit. Writes are rejected when the memory is full. Check INFO tiering on {{ $labels.member }}.',
    runbook: {
      meaning:
        'A member with [data tiering](how-to/data-tiering.md) cannot free enough memory by spilling, although its shard may be below its capacity. At the resident limit, commands that need memory return `OOM`. If the tier is full too, so do commands on cold values, and a replica with less space than its primary stops applying the log until its volume has room. Deletes still work.',
      diagnose: [
        'If `holdfast_tier_full` is 1, compare `holdfast_tier_file_bytes` with the size of the volume. A local volume may share its disk with other pods.',
        'Otherwise, `holdfast_tier_ineligible_bytes` is too high. Look for many small values, streams, values above 1 MiB and search indexes.',
      ],
      fix: [
        'For a full volume, free space on the node, or restart the member to give it a new volume: `kubectl holdfast restart <cluster> <member>`. If the file has reached 1.5 times the capacity, raise `dataTiering.capacity`.',
        'For data that cannot spill, raise `resources` or `nodeType`, add shards, or delete keys.',
      ],
      whenToIgnore: 'If the tier is not full and the data that cannot spill no longer grows.',
    },
  },
];
