/** How a courier finds the members of a local cluster, also from another process than the one that runs them. */
import type { BackupTask, ShardAccess } from '#backup/catalog/task.ts';
import { parseMemberName } from '#operator/topology/members.ts';
import { type ClusterFiles, readJson } from './files.ts';
import { LOOPBACK } from './ports.ts';
import { readRecords } from './records.ts';
import type { ClusterState, ServingFacts } from './state.ts';

/** What a backup is of. */
export type BackupSource = ServingFacts & Pick<BackupTask, 'cluster'>;

/** Null when there is no such cluster, or it was never whole. */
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
        // Members that came later are not in the record; whoever makes a backup asks them by name.
        const memberId = record.voters.find((voter) => voter.name === member)?.memberId ?? '';
        return [{ name: member, memberId, kind, host: LOOPBACK, adminPort: ports.admin }];
      }),
    }),
  );
  const { clusterId, serving } = state;
  return { ...serving, cluster: { name, namespace, clusterId, shards, tlsDir: files.courierTls } };
}
