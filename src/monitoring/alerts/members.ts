/**
 * Alerts about shards and their members.
 *
 * They go by shard or member, whatever pods and addresses these have at the time. What is not there at present (a
 * cluster that is suspended or deleted, a shard that is not formed yet) raises none, and neither does what nobody
 * writes to.
 *
 * A range keeps an expression true for its length after the cause is gone. So that `for` does not run out on that
 * alone, an alert with ranges either needs one of at most half its `for`, or fires at once.
 */
import type { Alert } from './alert.ts';

/** `cluster`: some collect the metrics of several Kubernetes clusters, and tell them apart by this label. */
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
  '`kubectl get pods -o wide -l holdfast.dev/cluster=<cluster>`: which members do not run, and on which nodes?';
const SEE_CONDITIONS =
  '`kubectl describe memorycluster <cluster>`: the conditions `Stalled` and `MembersReachable` say what is in the way, and [CONDITIONS.md](CONDITIONS.md) what helps.';

const serving = `holdfast_role{role="primary"} * ignoring (role) holdfast_lease_valid`;
const voters = `max by (${SHARD}) (holdfast_voters)`;
const inTouch = `max by (${SHARD}) (holdfast_voters_in_touch)`;
const room = 'holdfast_log_room_bytes';
const used = 'holdfast_memory_used_bytes';
const limit = `max by (${SHARD}) (holdfast_maxmemory_bytes)`;
const restarts = (range: string): string =>
  `sum by (${MEMBER}) (changes(process_start_time_seconds{memorycluster!=""}[${range}]))`;

// What is gone in 4 hours shrinks by 6 % in a quarter of an hour. A third of that counts as going on; it is read off
// the extremes, which snapshots and expiry do not disturb as they do a slope.
const diskStillFills = `min by (${MEMBER}) (min_over_time(${room}[15m])) < 0.98 * min by (${MEMBER}) (min_over_time(${room}[15m] offset 15m))`;
const memoryStillFills = `${limit} - max by (${SHARD}) (max_over_time(${used}[15m])) < 0.98 * (${limit} - max by (${SHARD}) (max_over_time(${used}[15m] offset 15m)))`;

// A snapshot is due after 64 MiB of entries, or half the memory: by amount, never by age. No metric has that, and
// the bytes of the log may be many times as much, since each sync adds up to 600 of header and padding. So it is
// bounded from below: by the bytes without those, and for small writes by the 32 bytes that each entry counts at least.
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
    description: `Reads and writes of its keys fail. The shard chooses a primary by itself as soon as a majority of its members run. See which ones do not: ${PODS}`,
    runbook: {
      means:
        'No member of the shard serves clients. It needs a majority of its members, and one of them must hold data. Nothing that was acknowledged is lost, but for the last second with `durability: async`.',
      look: [
        SEE_PODS,
        SEE_CONDITIONS,
        '`kubectl logs <pod> --tail=50` of a member that runs: does it miss the others, or is it still reading its data?',
      ],
      act: [
        'Nodes that are gone: bring them back, or make room elsewhere for pods that wait.',
        'Pods that run and do not reach each other: look for a network policy that was changed, or a partition between zones.',
        'All pods run, and one logs that it reads its data: wait. That takes some minutes for 10 GB.',
        '**Do not delete volumes (PVCs).** With a majority of them the data is gone.',
      ],
      leave:
        'If clients are served all the same, Prometheus does not reach the primary: see `up` of its pod.',
    },
  },
  {
    name: 'HoldfastMajorityAtRisk',
    severity: 'critical',
    for: '15m',
    expression: `${inTouch} < ${voters}
and ${inTouch} <= floor(${voters} / 2) + 1`,
    summary: `${SHARD_NAME} stops when it loses one more member`,
    description: `{{ $value }} members are left, just the majority that writes need. Clients feel nothing yet. See which one is missing, and why: ${PODS}`,
    runbook: {
      means:
        'A member of the shard has been missing for a quarter of an hour. Without another one there is no majority, and the shard serves nobody (`HoldfastNoPrimary`).',
      look: [SEE_PODS, SEE_CONDITIONS],
      act: [
        'A pod that waits (`Pending`): give it what the scheduler misses, as `kubectl describe pod` says.',
        'A pod whose node is gone for good: half an hour after `kubectl get nodes` does not list that any more, the member gets a new volume by itself. To have it at once, delete the pod, and its claim if the volume was on that node.',
        'Until then drain no node and restart no member of this cluster.',
      ],
      leave: 'While a member fetches its data anew the alert goes on; it ends by itself.',
    },
  },
  {
    name: 'HoldfastWritesRefused',
    severity: 'critical',
    for: '5m',
    expression: `sum by (${SHARD}, code) (rate(holdfast_errors_total{code=~"OOM|NOREPLICAS"}[2m])) > 0`,
    summary: `${SHARD_NAME} refuses writes`,
    description:
      'Clients get {{ $labels.code }}, while reads and deletes go on. OOM: the memory is full (holdfast_database_memory_usage_percentage near 100), or the disks are (holdfast_log_room_bytes near 0). NOREPLICAS: no majority of the disks has taken a write for a second.',
    runbook: {
      means:
        'Commands that need memory are answered with an error, so data of your programs is not stored. That has gone on for more than three minutes, without a pause of two.',
      look: [
        '`holdfast_database_memory_usage_percentage` near 100: the memory is full.',
        '`holdfast_log_room_bytes` near 0: the disks are full. The primary and a majority of the members need room.',
        'Clients get `NOREPLICAS`: with `durability: async`, nothing has been committed for a second. See `HoldfastMajorityAtRisk`, and how long the disks take (`holdfast_log_sync_duration_seconds`).',
      ],
      act: [
        'Memory: delete keys, or raise `resources` or `nodeType` of the cluster. For a cache set `maxmemory-policy`, so that old keys make room.',
        'Disk: raise `storage.size`, if the StorageClass can expand volumes.',
        'More shards (`numShards`) share out both, but moving slots takes a while.',
      ],
      leave:
        'Never: it ends within two minutes when writes are taken again, or when nobody tries any more.',
    },
  },
  {
    name: 'HoldfastDiskFullSoon',
    severity: 'critical',
    for: '30m',
    expression: `(
  min by (${MEMBER}) (${room}) < 0.9 * min by (${MEMBER}) (min_over_time(${room}[1d] offset 1h))
  and min by (${MEMBER}) (predict_linear(${room}[1h], 4 * 3600)) <= 0
  and ${diskStillFills}
)
or min by (${MEMBER}) (${room} and holdfast_log_disk_size_bytes > 0) == 0`,
    summary: `The disk of ${MEMBER_NAME} is full within 4 hours`,
    description:
      '{{ $value | humanize1024 }}B are left until it takes no writes, less than ever in the last day. When a majority of the shard is that short, writes are refused. Raise spec.storage.size of {{ $labels.memorycluster }} if its StorageClass can expand volumes.',
    runbook: {
      means:
        'The volume fills at a pace that leaves nothing in 4 hours, or is full already. It holds two images of the memory, and the log since the older one. So room comes and goes; the alert looks only at what has never been as little within a day.',
      look: [
        '`holdfast_log_size_bytes` grows without end: no snapshot is made. The log of the member says why (`kubectl logs <pod> | grep snapshot`).',
        '`holdfast_memory_used_bytes` grows: the images grow with it. See the condition `StorageFits`.',
        'Neither: something else writes to the disk.',
      ],
      act: [
        'Raise `storage.size` (and `transactionLog.storage.size`, where it is set): volumes are expanded while members run, if the StorageClass can do that.',
        'If not, delete keys. The disk gets its room back with the next two snapshots.',
      ],
      leave:
        'A large import that will end before: the alert ends within a quarter of an hour after it.',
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
    summary: `The memory of shard {{ $labels.shard }} of {{ $labels.namespace }}/{{ $labels.memorycluster }} is full within 4 hours`,
    description:
      '{{ $value | humanize1024 }}B are taken by keys and values, more than ever in the last day. When it is full, writes are refused. Raise spec.resources or spec.nodeType of {{ $labels.memorycluster }}, or delete keys.',
    runbook: {
      means:
        'Keys and values grow at a pace that reaches `maxmemory` in 4 hours, or are nearly there. The `maxmemory-policy` is `noeviction`: nothing is deleted to make room, and writes will be refused.',
      look: [
        '`holdfast_keys` and `holdfast_keys_with_expiry`: are there more keys, and should they expire?',
        '`redis-cli --bigkeys`: is it one key that grows, such as a list that nobody reads any more?',
      ],
      act: [
        'Raise `resources` or `nodeType`: members are restarted one by one with more.',
        'More shards (`numShards`), where keys are spread over slots.',
        'For a cache set `maxmemory-policy` in `parameters`.',
      ],
      leave: 'An import that will end before: the alert ends within a quarter of an hour after it.',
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
    summary: `${MEMBER_NAME} gets no new snapshot while its log grows`,
    description:
      'At least {{ $value | humanize1024 }}B were logged since its last one. Nothing is lost, but its disk fills and its next start takes longer. See why: kubectl -n {{ $labels.namespace }} logs {{ $labels.member }}-0 | grep snapshot',
    runbook: {
      means:
        'A member drops old log only when it has new snapshots on its own disk; these are not backups. One is due after 64 MiB of log, or half the memory in use if that is more; fast writers put it off by some seconds. This member has logged twice that within an hour or a day, got none, and is still written to.',
      look: [
        '`kubectl logs <pod> | grep snapshot`: `snapshot discarded` has the reason.',
        '`holdfast_snapshot_index` of the other members: if it stands still on all, look at the primary, which says when snapshots are made.',
        '`holdfast_log_disk_free_bytes` below `holdfast_snapshot_size_bytes`: there may be no room for the next file.',
      ],
      act: [
        'No room: raise `storage.size` (and `transactionLog.storage.size`, where it is set).',
        'All members: have the primary hand over, `kubectl holdfast failover <cluster> 0001` with the name of the shard.',
        'One member: `kubectl holdfast restart <cluster> <member>`. If its disk fails, `kubectl holdfast rebuild <cluster> <member>`.',
      ],
      leave:
        'A member that was away for long and has caught up: it waits for the next snapshot of its shard. The alert ends with that, or half an hour after the last write.',
    },
  },
  {
    name: 'HoldfastMemberUnstable',
    severity: 'warning',
    for: '1m',
    // between two starts a member tells nothing, so there it is enough that its shard exists
    expression: `(
  ${restarts('1h')} > 4
  and ${restarts('15m')} > 0
  and on (${SHARD}) holdfast_info
)
or (
  count by (${MEMBER}) (count by (${MEMBER}, member_id) (last_over_time(holdfast_info{member_id!=""}[1d]))) > 2
  and on (${MEMBER}) holdfast_info
)`,
    summary: `${MEMBER_NAME} is restarted or replaced again and again`,
    description:
      'It ran anew more than 4 times within an hour, or lost its disk twice within a day. The shard serves without it, with less to fall back on. Why it ended: kubectl -n {{ $labels.namespace }} logs {{ $labels.member }}-0 --previous --tail=20',
    runbook: {
      means:
        'A member that starts again and again is no help to its shard. One that loses its disk each time has to fetch all data anew.',
      look: [
        '`kubectl describe pod <member>-0`: `OOMKilled` means that the memory limit is too low for what else runs in the pod.',
        '`kubectl logs <member>-0 --previous`: the last line says why it ended.',
        'A new disk each time: the volume is on a node that is replaced, or somebody deletes the claims.',
      ],
      act: [
        'Do what the last line of its log says. A disk that fails wants another volume: delete claim and pod, and the operator makes a new member.',
        'If members do it since an upgrade, set `image` of the clusters that still run to the version of before. Members do not go back ([UPGRADING.md](UPGRADING.md)).',
      ],
      leave:
        'While you restart members by hand. It ends a quarter of an hour after the last restart, or a day after the first of the two disks was lost.',
    },
  },
  {
    name: 'HoldfastMemberDiffers',
    severity: 'warning',
    for: '1m',
    expression: `max by (${MEMBER}) (holdfast_snapshot_mismatches_total) > 0`,
    summary: `${MEMBER_NAME} has other data than its primary`,
    description:
      'Its digest differed from the digest of the primary at the same log entry. It reloads the data from a snapshot of the primary by itself. If HoldfastApplyConflict is not firing, suspect faulty memory on its node.',
    runbook: {
      means:
        'Members compare digests at every snapshot. A member whose digest differs fetches a snapshot that matches the primary, reloads it and replays the log. The cause is a skipped effect (`HoldfastApplyConflict`), faulty memory or a bug.',
      look: [
        'Check that `holdfast_keyspace_repairs_total` of the member has increased, which means that it has reloaded.',
        'If the alert names every replica of a shard, suspect the node of the primary.',
        '`kubectl get pod <member>-0 -o wide` shows the node. Check whether other pods on it fail.',
      ],
      act: [
        'If a node is faulty, drain it. Move the primary first with `kubectl holdfast failover`.',
        'Restart the member to reset the counter and end the alert.',
      ],
      leave: 'Never. The member repairs its data, but the cause remains.',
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
      means:
        'The member skipped an effect instead of stopping, and asked the primary for a digest comparison. A correct primary never logs such an effect. Version d464de7 could, for a script without declared keys inside `MULTI`, or for `GEORADIUS` with a repeated `STORE`.',
      look: [
        'The log line `committed data does not fit the keyspace` has the key, the log index and the reason.',
        'If a snapshot had the key twice, the second value is kept as `{<key>}:duplicate:1`, or as `<key>:duplicate:<number>` if the name contains braces. The log line has the suffix.',
      ],
      act: [
        'Check the value of each logged key and correct it from your application or from a backup.',
        'If every member runs the current version, report the log lines as a bug.',
        'Restart the member after its next snapshot to reset the counter and end the alert.',
      ],
      leave: 'After you have checked the logged keys.',
    },
  },
  {
    name: 'HoldfastCertificateEnds',
    severity: 'warning',
    for: '1h',
    expression: `min by (cluster, namespace, memorycluster, listener) (holdfast_tls_not_after_timestamp_seconds > 0) - time() < 7 * 86400`,
    summary: `A certificate of {{ $labels.namespace }}/{{ $labels.memorycluster }} ends in {{ $value | humanizeDuration }}`,
    description: `Then nobody can connect to the listener {{ $labels.listener }} any more: client is for your programs, peer for the links between members. It should have been renewed long ago. See what the condition TLSReady says: ${DESCRIBE}`,
    runbook: {
      means:
        'The operator renews its certificates when half of their time is over, and members take new ones without a restart. One that ends in a week was not renewed.',
      look: [
        '`kubectl describe memorycluster <cluster>`: what does `TLSReady` say?',
        'With `tls.secretName` the certificate is yours: see who renews that Secret, such as cert-manager.',
        'Does the operator run (`HoldfastOperatorDown`)?',
      ],
      act: [
        'Renew the Secret of `tls.secretName`. Members read it within a minute or two.',
        'Else get the operator to run, and see its log for the name of the cluster.',
      ],
      leave: 'If the cluster is deleted before.',
    },
  },
];
