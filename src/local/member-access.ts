/**
 * Reads the member addresses that a backup job needs from a local cluster's files, so that it works from any process.
 */
import type { BackupTask, CheckTask, ShardAccess } from '#protocol/backup/task.ts';
import { parseMemberName, shardNames } from '#control/topology/members.ts';
import { equalSlotRanges } from '#control/topology/slots.ts';
import { type ClusterFiles, readJson } from './files.ts';
import { LOOPBACK } from './ports.ts';
import { readRecords } from './records.ts';
import type { ClusterState, ServingConfig } from './state.ts';

/** The cluster to back up. */
export type BackupSource = ServingConfig & Pick<BackupTask, 'cluster'>;

/** Returns the shards of a cluster that is not formed yet. */
export function newShardsOf(numShards: number): CheckTask['shards'] {
  const ranges = equalSlotRanges(numShards);
  return shardNames(numShards).map((name, at) => ({ name, slots: [ranges[at]] }));
}

/** Returns null if the cluster does not exist or was never formed. */
export function sourceOf(
  files: ClusterFiles,
  { name, namespace }: { readonly name: string; readonly namespace: string },
): BackupSource | null {
  const state = readJson(files.state) as ClusterState | null;
  const records = readRecords(files);
  if (state?.serving === undefined || records.length === 0) return null;
  const shards = records.map(
    (record): ShardAccess => ({
      name: record.shard,
      slots: record.slots,
      members: Object.entries(state.ports).flatMap(([member, ports]) => {
        const { shard, kind = 'data' } = parseMemberName(member) ?? {};
        if (shard !== record.shard) return [];
        // Members that joined later are not in the record. A backup job does not need their memberId.
        const memberId = record.voters.find((voter) => voter.name === member)?.memberId ?? '';
        return [{ name: member, memberId, kind, host: LOOPBACK, adminPort: ports.admin }];
      }),
    }),
  );
  const { clusterId, serving } = state;
  return {
    ...serving,
    cluster: { name, namespace, clusterId, shards, tlsDir: files.backupJobTls },
  };
}
