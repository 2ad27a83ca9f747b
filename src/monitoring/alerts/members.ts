/**
 * Defines the alerts about shards and their members.
 *
 * Alerts are grouped by shard or member name, so a new pod or address does not create a new alert. No alert fires for a
 * suspended or deleted cluster, for a shard that is not formed yet, or because a cluster is idle.
 *
 * A range selector such as `[5m]` keeps an expression true for five minutes after the cause is gone, so one brief event
 * could satisfy the alert's `for` duration. An alert with range selectors therefore either has no `for`, or includes a
 * required condition whose range is at most half of its `for`.
 */
import type { Alert } from './alert.ts';

/** `cluster` distinguishes Kubernetes clusters if one Prometheus collects metrics from several. */
const SHARD = 'cluster, namespace, memorycluster, shard';
const MEMBER = `${SHARD}, member`;

const PODS =
  'kubectl -n {{ $labels.namespace }} get pods -o wide -l holdfast.dev/cluster={{ $labels.memorycluster }}';
const DESCRIBE =
  'kubectl -n {{ $labels.namespace }} describe memorycluster {{ $labels.memorycluster }}';
const SHARD_NAME =
  'Shard {{ $labels.shard }} of {{ $labels.namespace }}/{{ $labels.memorycluster }}';
const MEMBER_NAME = '{{ $labels.member }} in {{ $labels.namespace }}';

const SEE_PODS =
  'Run `kubectl get pods -o wide -l holdfast.dev/cluster=<cluster>` to find the members that are not running, and their nodes.';
const SEE_CONDITIONS =
  'Run `kubectl describe memorycluster <cluster>` and read the `Stalled` and `MembersReachable` conditions. [Conditions](reference/conditions.md) lists the remedies.';

const serving = `holdfast_role{role="primary"} * ignoring (role) holdfast_lease_valid`;
const voters = `max by (${SHARD}) (holdfast_voters)`;
const reachable = `max by (${SHARD}) (holdfast_voters_in_touch)`;
const freeSpace = 'holdfast_log_room_bytes';
const used = 'holdfast_memory_used_bytes';
const limit = `max by (${SHARD}) (holdfast_maxmemory_bytes)`;
const restarts = (range: string): string =>
  `sum by (${MEMBER}) (changes(process_start_time_seconds{memorycluster!=""}[${range}]))`;

// Free space that runs out in 4 hours shrinks by 6% in 15 minutes. A third of that rate counts as still filling. The
// rate is computed from the extremes, because snapshots and expiry would distort a slope.
const diskStillFills = `min by (${MEMBER}) (min_over_time(${freeSpace}[15m])) < 0.98 * min by (${MEMBER}) (min_over_time(${freeSpace}[15m] offset 15m))`;
const memoryStillFills = `${limit} - max by (${SHARD}) (max_over_time(${used}[15m])) < 0.98 * (${limit} - max by (${SHARD}) (max_over_time(${used}[15m] offset 15m)))`;

// A snapshot is due after 64 MiB of entries or half the used memory; age never triggers one. No metric reports the
// entry bytes, and the log can be many times larger, because each sync adds up to 600 bytes of header and padding. The
// alert therefore uses two lower bounds: the log bytes without that overhead and, for small writes, the minimum of 32
// bytes that each entry counts.
const snapshotIndex = (offset = ''): string =>
  `max by (${MEMBER}) (holdfast_snapshot_index${offset})`;
const unpadded = (range: string): string =>
  `increase(holdfast_log_append_bytes_total[${range}]) - 600 * increase(holdfast_log_sync_duration_seconds_count[${range}])`;
const entries = (range: string): string => `increase(holdfast_log_append_entries_total[${range}])`;
const twiceDue = (range: string, bytes: string): string => `sum by (${MEMBER}) (${bytes})
    > on (${SHARD}) group_left clamp_min(max by (${SHARD}) (${used}), 128 * 1024 * 1024)
    and ${snapshotIndex()} == ${snapshotIndex(` offset ${range}`)}`;

export const MEMBER_ALERTS: readonly Alert[] = [
  {
    name: 'HoldfastNoPrimary',
    severity: 'critical',
    for: '2m',
    expression: `(
  max by (${SHARD}) (${serving} and ignoring (role) holdfast_raft_term > 0)
  or max by (${SHARD}) (holdfast_operator_memorycluster_shard_serving)
) == 0`,
    summary: `${SHARD_NAME} has no primary`,
    description: `Reads and writes on this shard fail. It elects a primary automatically when a majority of its members are running. Find the members that are down: ${PODS}`,
    runbook: {
      meaning:
        'No member of the shard serves clients. The shard needs a majority of its members, including one data member. No acknowledged write is lost, except for the last second with `durability: async`.',
      diagnose: [
        SEE_PODS,
        SEE_CONDITIONS,
        'Run `kubectl logs <pod> --tail=50` on a running member to see whether it cannot reach its peers or is still loading its data.',
      ],
      fix: [
        'If nodes are down, restore them or add capacity for the pending pods.',
        'If running pods cannot reach each other, check for a changed network policy or a partition between zones.',
        'If all pods are running and one is loading its data, wait. Loading 10 GB takes a few minutes.',
        '**Do not delete volumes (PVCs).** Deleting a majority of them loses the data.',
      ],
      whenToIgnore:
        'If clients are still served, Prometheus cannot reach the primary. Check the `up` metric of its pod.',
    },
  },
  {
    name: 'HoldfastMajorityAtRisk',
    severity: 'critical',
    for: '15m',
    expression: `${reachable} < ${voters}
and ${reachable} <= floor(${voters} / 2) + 1`,
    summary: `${SHARD_NAME} cannot tolerate another member failure`,
    description: `Only {{ $value }} members are reachable, the minimum that writes need. Clients are not affected yet. Find the missing member: ${PODS}`,
    runbook: {
      meaning:
        'A member of the shard has been unreachable for 15 minutes. If another member fails, the shard loses its majority and stops serving (`HoldfastNoPrimary`).',
      diagnose: [SEE_PODS, SEE_CONDITIONS],
      fix: [
        'If a pod is `Pending`, run `kubectl describe pod` and provide what the scheduler reports as missing.',
        'If a node is permanently lost, the member gets a new volume automatically 30 minutes after the node disappears from `kubectl get nodes`. To skip the wait, delete the pod, and also its claim if the volume was on that node.',
        'Until the member is back, do not drain nodes or restart members of this cluster.',
      ],
      whenToIgnore:
        'While a replaced member is catching up. The alert resolves when it has caught up.',
    },
  },
  {
    name: 'HoldfastWritesRefused',
    severity: 'critical',
    for: '5m',
    expression: `sum by (${SHARD}, code) (rate(holdfast_errors_total{code=~"OOM|NOREPLICAS"}[2m])) > 0`,
    summary: `${SHARD_NAME} is rejecting writes`,
    description:
      'Writes fail with {{ $labels.code }}; reads and deletes still work. OOM: the memory is full (holdfast_database_memory_usage_percentage near 100) or the disks are full (holdfast_log_room_bytes near 0). NOREPLICAS: no write has reached a majority of the disks for one second.',
    runbook: {
      meaning:
        'Commands that need memory fail, so your applications cannot store data. The errors have continued for more than three minutes without a two-minute break.',
      diagnose: [
        'Find the cause that increases in `holdfast_memory_refusals_total`, and [look it up](how-to/troubleshoot.md#commands-fail-with-oom).',
        'If `holdfast_database_memory_usage_percentage` is near 100, the memory is full.',
        'If `holdfast_log_room_bytes` is near 0, the disks are full. The primary and a majority of the members need free space.',
        'If clients get `NOREPLICAS` with `durability: async`, nothing was committed for one second. See `HoldfastMajorityAtRisk`, and check the disk latency (`holdfast_log_sync_duration_seconds`).',
      ],
      fix: [
        'If the memory is full, delete keys or raise `resources` or `nodeType`. For a cache, set `maxmemory-policy` to evict old keys.',
        'If the disks are full, raise `storage.size`, provided that the StorageClass can expand volumes.',
        'More shards (`numShards`) add both memory and disk space, but slot migration takes time.',
      ],
      whenToIgnore:
        'Never. The alert resolves within two minutes after writes succeed again or clients stop writing.',
    },
  },
  {
    name: 'HoldfastDiskFullSoon',
    severity: 'critical',
    for: '30m',
    expression: `(
  min by (${MEMBER}) (${freeSpace}) < 0.9 * min by (${MEMBER}) (min_over_time(${freeSpace}[1d] offset 1h))
  and min by (${MEMBER}) (predict_linear(${freeSpace}[1h], 4 * 3600)) <= 0
  and ${diskStillFills}
)
or min by (${MEMBER}) (${freeSpace} and holdfast_log_disk_size_bytes > 0) == 0`,
    summary: `The disk of ${MEMBER_NAME} will be full within 4 hours`,
    description:
      '{{ $value | humanize1024 }}B remain for writes, the lowest value in the last day. Writes are rejected when a majority of the shard runs out of space. Raise spec.storage.size of {{ $labels.memorycluster }} if its StorageClass can expand volumes.',
    runbook: {
      meaning:
        'The volume is full, or will be full in 4 hours at the current rate. It stores two snapshots of the memory and the log since the older one, so free space normally rises and falls. The alert considers only free space below the minimum of the last day.',
      diagnose: [
        'If `holdfast_log_size_bytes` keeps growing, the member is not creating snapshots. Run `kubectl logs <pod> | grep snapshot` for the reason.',
        'If `holdfast_memory_used_bytes` is growing, the snapshots grow with it. Check the `StorageFits` condition.',
        'If neither is growing, another process is writing to the disk.',
      ],
      fix: [
        'Raise `storage.size` (and `transactionLog.storage.size`, if set). If the StorageClass supports expansion, the volumes grow while the members are running.',
        'Otherwise, delete keys. The space is freed after the next two snapshots.',
      ],
      whenToIgnore:
        'During a large import that will finish before the disk is full. The alert resolves within 15 minutes after the import.',
    },
  },
  {
    name: 'HoldfastMemoryFullSoon',
    severity: 'critical',
    for: '30m',
    expression: `(
  max by (${SHARD}) (${used}) > 1.05 * max by (${SHARD}) (max_over_time(${used}[1d] offset 1h))
  and max by (${SHARD}) (predict_linear(${used}[1h], 4 * 3600)) > ${limit}
  and ${memoryStillFills}
  or max by (${SHARD}) (${used}) > 0.97 * ${limit}
)
and ${limit} > 0 and max by (${SHARD}) (holdfast_eviction_enabled) == 0`,
    summary: `The memory of shard {{ $labels.shard }} of {{ $labels.namespace }}/{{ $labels.memorycluster }} will be full within 4 hours`,
    description:
      'Keys and values use {{ $value | humanize1024 }}B, the highest value in the last day. Writes are rejected when the memory is full. Raise spec.resources or spec.nodeType of {{ $labels.memorycluster }}, or delete keys.',
    runbook: {
      meaning:
        'Keys and values are close to `maxmemory`, or will reach it in 4 hours at the current rate. The `maxmemory-policy` is `noeviction`, so no keys are evicted and writes will be rejected.',
      diagnose: [
        'Check `holdfast_keys` and `holdfast_keys_with_expiry` for a growing number of keys that should expire.',
        'Run `redis-cli --bigkeys` to find a single growing key, such as a list that has no consumer.',
      ],
      fix: [
        'Raise `resources` or `nodeType`. The members restart one by one with more memory. With data tiering, raise `dataTiering.capacity`.',
        'Add shards (`numShards`) if the keys are spread across slots.',
        'For a cache, set `maxmemory-policy` in `parameters`.',
      ],
      whenToIgnore:
        'During an import that will finish before the memory is full. The alert resolves within 15 minutes after the import.',
    },
  },
  {
    name: 'HoldfastSnapshotTooOld',
    severity: 'warning',
    for: '1h',
    expression: `(
  ${twiceDue('1h', unpadded('1h'))}
  or ${twiceDue('1d', unpadded('1d'))}
  or ${twiceDue('1d', `32 * ${entries('1d')}`)}
)
and sum by (${MEMBER}) (${entries('30m')}) > 0`,
    summary: `${MEMBER_NAME} is not creating snapshots while its log grows`,
    description:
      'At least {{ $value | humanize1024 }}B were logged since its last snapshot. No data is lost, but its disk is filling and its next start will take longer. Find the reason: kubectl -n {{ $labels.namespace }} logs {{ $labels.member }}-0 | grep snapshot',
    runbook: {
      meaning:
        'A member deletes old log entries only after it has newer snapshot files on its own disk. These files are not backups. A snapshot is due after 64 MiB of log or half the used memory, whichever is larger; a high write rate delays it by a few seconds. This member logged twice that amount within an hour or a day without a snapshot, and it is still receiving writes.',
      diagnose: [
        'Run `kubectl logs <pod> | grep snapshot`. The line `snapshot discarded` includes the reason.',
        'Check `holdfast_snapshot_index` on the other members. If it is constant on all of them, check the primary, which schedules the snapshots.',
        'If `holdfast_log_disk_free_bytes` is below `holdfast_snapshot_size_bytes`, the next file may not fit on the disk.',
      ],
      fix: [
        'If the disk is too small, raise `storage.size` (and `transactionLog.storage.size`, if set).',
        'If all members are affected, switch the primary with `kubectl holdfast failover <cluster> 0001`, using the name of the shard.',
        'If one member is affected, run `kubectl holdfast restart <cluster> <member>`. If its disk is failing, run `kubectl holdfast rebuild <cluster> <member>`.',
      ],
      whenToIgnore:
        'If the member has just caught up after a long outage and is waiting for the next snapshot of its shard. The alert resolves with that snapshot, or 30 minutes after the last write.',
    },
  },
  {
    name: 'HoldfastMemberUnstable',
    severity: 'warning',
    for: '1m',
    // A member exports no metrics between restarts, so the restart case requires only that its shard exists.
    expression: `(
  ${restarts('1h')} > 4
  and ${restarts('15m')} > 0
  and on (${SHARD}) holdfast_info
)
or (
  count by (${MEMBER}) (count by (${MEMBER}, member_id) (last_over_time(holdfast_info{member_id!=""}[1d]))) > 2
  and on (${MEMBER}) holdfast_info
)`,
    summary: `${MEMBER_NAME} is restarted or replaced repeatedly`,
    description:
      'It restarted more than 4 times in an hour, or lost its disk twice in a day. The shard keeps serving with less redundancy. Find out why it exited: kubectl -n {{ $labels.namespace }} logs {{ $labels.member }}-0 --previous --tail=20',
    runbook: {
      meaning:
        'A member that restarts repeatedly adds no redundancy to its shard. A member that loses its disk must copy all data again.',
      diagnose: [
        'Run `kubectl describe pod <member>-0`. `OOMKilled` means that the memory limit is too low for everything that runs in the pod.',
        'Run `kubectl logs <member>-0 --previous`. The last line shows why the member exited.',
        'If the member gets a new disk each time, its volume is on a node that is being replaced, or its claims are being deleted.',
      ],
      fix: [
        'Fix the error in the last log line. If the disk is failing, delete the claim and the pod; the operator creates a new member.',
        'If the restarts began with an upgrade, set `image` to the previous version on the clusters that are not upgraded yet. Do not downgrade members that already run the new version ([Upgrade](how-to/upgrade.md)).',
      ],
      whenToIgnore:
        'While you restart members manually. The alert resolves 15 minutes after the last restart, or one day after the first of the two disks was lost.',
    },
  },
  {
    name: 'HoldfastMemberDiffers',
    severity: 'warning',
    for: '1m',
    expression: `max by (${MEMBER}) (holdfast_snapshot_mismatches_total) > 0`,
    summary: `The data of ${MEMBER_NAME} differs from its primary`,
    description:
      'Its digest differed from the digest of the primary at the same log entry. It reloads the data from a snapshot of the primary by itself. If HoldfastApplyConflict is not firing, suspect faulty memory on its node.',
    runbook: {
      meaning:
        'Members compare digests at every snapshot. A member whose digest differs fetches a snapshot that matches the primary, reloads it and replays the log. The cause is a skipped effect (`HoldfastApplyConflict`), faulty memory or a bug.',
      diagnose: [
        'Check that `holdfast_keyspace_repairs_total` of the member has increased, which means that it has reloaded.',
        'If the alert names every replica of a shard, suspect the node of the primary.',
        '`kubectl get pod <member>-0 -o wide` shows the node. Check whether other pods on it fail.',
      ],
      fix: [
        'If a node is faulty, drain it. Move the primary first with `kubectl holdfast failover`.',
        'Restart the member to reset the counter and end the alert.',
      ],
      whenToIgnore: 'Never. The member repairs its data, but the cause remains.',
    },
  },
  {
    name: 'HoldfastApplyConflict',
    severity: 'warning',
    for: '1m',
    expression: `max by (${MEMBER}) (holdfast_apply_conflicts_total) > 0`,
    summary: `${MEMBER_NAME} skipped a committed change that did not fit its key`,
    description:
      'A log entry has an effect that cannot be applied, such as a set member for a key that holds a list. Only that key is affected, and the members compare digests and converge. Find the key: kubectl -n {{ $labels.namespace }} logs {{ $labels.member }}-0 | grep "does not fit"',
    runbook: {
      meaning:
        'The member could not apply a committed change (an effect) to its key, such as adding a set element to a list. It skipped the change instead of stopping, and asked the primary to compare digests of their data. Only a bug makes a primary commit such a change. A log that version 0.1.0 wrote can contain such changes: for a script without declared keys inside `MULTI`, and for `GEORADIUS` with a repeated `STORE`.',
      diagnose: [
        'The log line `committed data does not fit the keyspace` has the key, the log index and the reason.',
        'If a snapshot had the key twice, the second value is kept as `{<key>}:duplicate:1`, or as `<key>:duplicate:<number>` if the name contains braces. The log line has the suffix.',
      ],
      fix: [
        'Check the value of each logged key and correct it from your application or from a backup.',
        'If every member runs the current version, report the log lines as a bug.',
        'Restart the member after its next snapshot to reset the counter and end the alert.',
      ],
      whenToIgnore: 'After you have checked the logged keys.',
    },
  },
  {
    name: 'HoldfastClockSkewed',
    severity: 'warning',
    for: '2m',
    expression: `max by (${MEMBER}) (abs(holdfast_clock_skew_seconds)) > 1`,
    summary: `The clock of ${MEMBER_NAME} differs from its shard's time by {{ $value | humanizeDuration }}`,
    description: `The shard ignores this clock, but keys expire at the wrong time if a majority of its clocks becomes wrong. Fix the time synchronization of the node. The ClockSkewed condition names the members: ${DESCRIBE}`,
    runbook: {
      meaning:
        'Keys expire by the [shard time](concepts/failure-modes.md#wrong-clocks), which follows the clocks of a majority of the voters. The clock of this member differs from that time by more than a second.',
      diagnose: [
        'Compare `date` on the nodes of the shard with a clock that you trust. If a majority is wrong, the alert names the member whose clock is right.',
        'If all members of a shard are behind, its time is still ahead from an earlier clock jump. It returns when every member runs a version later than 0.3.0.',
      ],
      fix: ['Repair the time synchronization (NTP) of the node. The member needs no restart.'],
      whenToIgnore: 'Never. A second wrong clock can make keys expire early.',
    },
  },
  {
    name: 'HoldfastCertificateEnds',
    severity: 'warning',
    for: '1h',
    expression: `min by (cluster, namespace, memorycluster, listener) (holdfast_tls_not_after_timestamp_seconds > 0) - time() < 7 * 86400`,
    summary: `A certificate of {{ $labels.namespace }}/{{ $labels.memorycluster }} expires in {{ $value | humanizeDuration }}`,
    description: `After it expires, connections to the {{ $labels.listener }} listener fail (client: your applications; peer: other members). Its renewal is overdue. Check the TLSReady condition: ${DESCRIBE}`,
    runbook: {
      meaning:
        'The operator renews its certificates 30 days before they expire, and members load them without a restart. A certificate that expires within a week was not renewed, or it expires with its CA, whose rotation is stalled.',
      diagnose: [
        'Run `kubectl describe memorycluster <cluster>` and read the `TLSReady` condition.',
        'If `tls.secretName` is set, the operator does not renew the certificate. Check the tool that does, such as cert-manager.',
        'Check that the operator is running (`HoldfastOperatorDown`).',
      ],
      fix: [
        'If `tls.secretName` is set, renew that Secret. Members load it within a minute or two.',
        'If `TLSReady` names an issuer, or something that a CA rotation waits for, fix that.',
        'Otherwise, make sure that the operator is running, and search its log for the name of the cluster.',
      ],
      whenToIgnore: 'If the cluster will be deleted before the certificate expires.',
    },
  },
];
