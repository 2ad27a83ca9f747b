/** Serves the operations on snapshots. As in MemoryDB, deleting a snapshot deletes its backup. */
import type * as aws from '@aws-sdk/client-memorydb';
import type { Snapshot } from '#api/kinds.ts';
import { ANNOTATIONS, FINALIZERS } from '#api/names.ts';
import { roundBytes } from '#api/schema/quantity.ts';
import { invalidValue } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { checkBackup } from '#management/backup.ts';
import { arnOf } from './arn.ts';
import { backupLocation, otherBucket } from './cluster-spec.ts';
import { clusterState, configurationOf, tieringOf } from './cluster-view.ts';
import {
  create,
  getLive,
  getWritable,
  isDeleting,
  list,
  nameOf,
  remove,
  stateFault,
  update,
} from './objects.ts';
import { jsonAnnotation } from './tag-annotation.ts';
import { refuseUnsupported } from './unsupported.ts';

/** The values of the `Source` filter. MemoryDB documents one pair and returns the other. */
const SOURCES: ReadonlyMap<string, string> = new Map([
  ['manual', 'manual'],
  ['user', 'manual'],
  ['automated', 'automated'],
  ['system', 'automated'],
]);

export const SNAPSHOT_OPERATIONS = {
  async CreateSnapshot(
    input: Checked<aws.CreateSnapshotRequest>,
    call: Call,
  ): Promise<aws.CreateSnapshotResponse> {
    refuseUnsupported(input);
    const cluster = await getLive(call, 'MemoryCluster', input.ClusterName);
    if (clusterState(cluster) === 'create-failed') throw stateFault(cluster, 'failed to start');
    checkBackup({ ...cluster });
    backupLocation(call, cluster.spec.backups);
    const snapshot = await create(call, 'Snapshot', {
      name: input.SnapshotName,
      spec: { clusterName: nameOf(cluster), deletionPolicy: 'Delete' },
      tags: input.Tags,
      annotations: {
        [ANNOTATIONS.awsConfiguration]: JSON.stringify({
          ...configurationOf(call, cluster),
          DataTiering: tieringOf(call, cluster),
        }),
      },
    });
    return { Snapshot: describe(call, snapshot) };
  },

  /** With `TargetBucket`, the copy is also exported as an RDB file, and stays in the bucket after DeleteSnapshot. */
  async CopySnapshot(
    input: Checked<aws.CopySnapshotRequest>,
    call: Call,
  ): Promise<aws.CopySnapshotResponse> {
    refuseUnsupported(input);
    const source = await getLive(call, 'Snapshot', input.SourceSnapshotName);
    if (snapshotState(source) !== 'available') throw stateFault(source, 'is not complete');
    const target =
      input.TargetBucket === undefined
        ? { backups: backupLocation(call, source.status?.backups), deletionPolicy: 'Delete' }
        : {
            // An export is for Redis, which cannot decrypt it.
            backups: {
              ...otherBucket(call, 'TargetBucket', input.TargetBucket),
              encryption: { plaintext: true },
            },
            rdb: true,
          };
    const described = describe(call, source);
    const configuration = { ...described.ClusterConfiguration, DataTiering: described.DataTiering };
    const copy = await create(call, 'Snapshot', {
      name: input.TargetSnapshotName,
      spec: { copyOf: nameOf(source), ...target },
      tags: input.Tags,
      annotations: { [ANNOTATIONS.awsConfiguration]: JSON.stringify(configuration) },
    });
    return { Snapshot: describe(call, copy) };
  },

  async DeleteSnapshot(
    input: Checked<aws.DeleteSnapshotRequest>,
    call: Call,
  ): Promise<aws.DeleteSnapshotResponse> {
    const snapshot = await getWritable(call, 'Snapshot', input.SnapshotName);
    const name = nameOf(snapshot);
    const restores = (await list(call, 'MemoryCluster')).filter(
      (one) =>
        [one.spec.snapshotName, one.spec.restoreFrom?.snapshotName].includes(name) &&
        clusterState(one) === 'creating',
    );
    const copies = (await list(call, 'Snapshot')).filter(
      (one) => one.spec.copyOf === name && snapshotState(one) === 'creating',
    );
    const readers = [...restores, ...copies].map(nameOf);
    if (readers.length > 0)
      throw stateFault(snapshot, `is being read to create ${readers.join(', ')}`);
    if (snapshot.status?.source === 'final') {
      await update(call, 'Snapshot', name, () => ({
        spec: { deletionPolicy: 'Delete' },
        finalizer: FINALIZERS.objectStore,
      }));
    }
    return { Snapshot: describe(call, await remove(call, snapshot)) };
  },

  async DescribeSnapshots(
    input: Checked<aws.DescribeSnapshotsRequest>,
    call: Call,
  ): Promise<aws.DescribeSnapshotsResponse> {
    const { ClusterName, SnapshotName, Source, ShowDetail } = input;
    if (Source && !SOURCES.has(Source)) throw invalidValue('Source must be manual or automated');
    const matching = (await list(call, 'Snapshot', SnapshotName))
      .map((snapshot) => describe(call, snapshot, ShowDetail))
      .filter((one) => !Source || one.Source === SOURCES.get(Source))
      .filter(
        (one) => !ClusterName || one.ClusterConfiguration?.Name === ClusterName.toLowerCase(),
      );
    const [Snapshots, NextToken] = page(matching, ({ Name = '' }) => Name, input);
    return { Snapshots, NextToken };
  },
};

export function snapshotState(snapshot: Snapshot): string {
  if (isDeleting(snapshot)) return 'deleting';
  const phase = snapshot.status?.phase ?? 'pending';
  return phase === 'pending' ? 'creating' : phase;
}

function describe(call: Call, snapshot: Snapshot, withShards = false): aws.Snapshot {
  const { metadata, spec, status } = snapshot;
  const { DataTiering, ...recorded }: aws.ClusterConfiguration & Pick<aws.Snapshot, 'DataTiering'> =
    jsonAnnotation(metadata, ANNOTATIONS.awsConfiguration);
  const shards = status?.shards.map(({ name, sizeBytes }) => ({
    Name: name,
    Size: roundBytes(sizeBytes),
    SnapshotCreationTime: status.startedAt === undefined ? undefined : new Date(status.startedAt),
  }));
  return {
    Name: metadata.name,
    Status: snapshotState(snapshot),
    Source: status?.source === 'automated' ? 'automated' : 'manual',
    ARN: arnOf(call, snapshot),
    ClusterConfiguration: {
      ...recorded,
      Name: status?.clusterName || spec.clusterName || recorded.Name,
      NumShards: shards?.length || recorded.NumShards,
      Shards: withShards ? shards : undefined,
    },
    DataTiering: DataTiering ?? (status?.dataTiering === true ? 'true' : 'false'),
  };
}
