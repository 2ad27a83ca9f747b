/** Builds the series that the alerts read, with the values of a healthy cluster. */

export type Labels = Readonly<Record<string, string>>;

export const SYSTEM = 'holdfast-system';
export const DAY_SECONDS = 86_400;
export const GB = 1e9;

/** Returns the series of one shard with a primary, a replica and a log member, and the operator's series for it. */
export function healthy(namespace: string): Record<string, { labels: Labels; value: string }> {
  const shard = { namespace, memorycluster: 'shop', shard: '0001' };
  const series: Record<string, { labels: Labels; value: string }> = {};
  const add = (key: string, labels: Labels, value: number | string): void => {
    series[key] = { labels, value: String(value) };
  };
  for (const [member, role] of [
    ['001', 'primary'],
    ['002', 'replica'],
    ['l01', 'log'],
  ]) {
    const leads = member === '001' ? 1 : 0;
    const isData = member === 'l01' ? 0 : 1;
    const labels = { ...shard, member: `shop-0001-${member}`, instance: `${member}:9121` };
    add(`role ${member}`, { ...labels, role: 'primary' }, leads);
    add(`role ${member} ${role}`, { ...labels, role: 'log' }, 1 - isData);
    add(`lease_valid ${member}`, labels, leads);
    add(`raft_term ${member}`, labels, 3);
    add(`voters ${member}`, labels, 3 * leads);
    add(`voters_in_touch ${member}`, labels, 3 * leads);
    add(`errors_total ${member}`, { ...labels, code: 'OOM' }, 0);
    add(`log_room_bytes ${member}`, labels, 10 * GB);
    add(`log_disk_size_bytes ${member}`, labels, 20 * GB);
    add(`memory_used_bytes ${member}`, labels, GB * isData);
    add(`maxmemory_bytes ${member}`, labels, 4 * GB * isData);
    add(`eviction_enabled ${member}`, labels, 0);
    add(`info ${member}`, { ...labels, version: '1', member_id: `${member}a` }, 1);
    add(`snapshot_index ${member}`, labels, 7);
    add(`log_append_bytes_total ${member}`, labels, 50 * GB);
    add(`log_append_entries_total ${member}`, labels, 1000);
    add(`log_sync_duration_seconds_count ${member}`, labels, 1000);
    add(`snapshot_mismatches_total ${member}`, labels, 0);
    add(`apply_conflicts_total ${member}`, labels, 0);
    add(`process_start_time_seconds ${member}`, labels, 100);
    add(
      `tls_not_after_timestamp_seconds ${member}`,
      { ...labels, listener: 'client' },
      90 * DAY_SECONDS,
    );
  }
  const cluster = { namespace, memorycluster: 'shop' };
  add('operator_memorycluster_shard_serving', shard, 1);
  for (const domain of ['zone', 'node']) {
    add(`operator_memorycluster_shard_concentrated ${domain}`, { ...shard, domain }, 0);
  }
  add('operator_memorycluster_backup_healthy', cluster, 1);
  add('operator_memorycluster_restartable', cluster, 1);
  add('operator_memorycluster_scaling_limited', cluster, 0);
  add('operator_is_leader', { namespace: SYSTEM, pod: namespace }, namespace === 'app' ? 1 : 0);
  return series;
}
