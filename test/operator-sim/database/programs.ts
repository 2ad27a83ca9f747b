/** Models the programs beside the members: backup jobs, the archiver and the replicator. */
import { SLOT_COUNT } from '#base/slot.ts';
import { keyFingerprint } from '#protocol/auth/key-fingerprint.ts';
import type { ClusterAccess, Task } from '#protocol/backup/task.ts';
import type { ReplicatorConfig } from '#protocol/replicator/config.ts';
import { timestamp } from '../kubernetes/store.ts';
import { count, type Disk, FOLLOWED, type Shard } from './shard.ts';

export interface Database {
  readonly shards: readonly Shard[];
  readonly disks: ReadonlyMap<string, Disk>;
  /** The manifests in the object store, by name. */
  readonly backups: Map<string, object>;
}

/**
 * Returns the job's last report, or null while it cannot finish.
 * @param key the first line of its key file
 */
export function runTask(database: Database, task: Task, key: string | undefined): object | null {
  const { backups, shards } = database;
  const [keyId = '', hex = ''] = key?.split(' ') ?? [];
  const stored = (object: string) => {
    const parts = [{ shard: '0001', index: 1, sizeBytes: 1, records: 1, shardTimeMs: Date.now() }];
    const manifest = backups.get(object) ?? {
      parts,
      keyId,
      ...(keyId && { keyFingerprint: keyFingerprint(keyId, Buffer.from(hex, 'hex')) }),
      startedAt: timestamp(),
      completedAt: timestamp(),
    };
    backups.set(object, manifest);
    return { type: 'backup', object, manifest };
  };
  switch (task.task) {
    case 'backup': {
      const { name, clusterId, shards: named } = task.cluster;
      const read = shards.filter(
        ({ record, hasPrimary }) => hasPrimary && named.some((one) => one.name === record.shard),
      );
      const isWhole = count(read.flatMap(({ log }) => log.slots)) === SLOT_COUNT;
      return isWhole ? stored(`${name}/${clusterId}/${task.backup}/manifest.json`) : null;
    }
    case 'copy':
      return stored(`copies/${task.backup}/manifest.json`);
    case 'restore': {
      const seeds = upload(database, task.cluster, task.manifest);
      return seeds && { type: 'restored', seeds, leftOut: [] };
    }
    case 'remove':
      backups.delete(task.manifest);
      return { type: 'removed' };
    case 'verify':
      return { type: 'verified', records: 1, sizeBytes: 1 };
    default:
      return null;
  }
}

/** Gives each member its shard's initial snapshot. Returns null if a member does not accept it. */
function upload({ disks }: Database, { shards }: ClusterAccess, digest: string): object[] | null {
  for (const { members } of shards) {
    const voters = members.map(({ memberId }) => memberId);
    const targets = [...disks.values()].filter(
      (disk) => disk.isOpen && disk.shard === null && voters.includes(disk.memberId),
    );
    if (targets.length < voters.length) return null;
    for (const disk of targets) disk.seed = { digest, records: 1, voters };
  }
  return shards.map(({ name }) => ({ shard: name, digest, records: 1 }));
}

export function serveReplicator(
  database: Database,
  { stage, epoch, cluster, promotion }: ReplicatorConfig,
  path: string,
): object {
  const origin = { clusterId: cluster.clusterId, epoch };
  if (path !== '/status')
    return { ...origin, result: 'ready', token: 'token', request: promotion?.request ?? '' };
  const seeds = stage === 'seed' ? upload(database, cluster, FOLLOWED) : null;
  const phase = {
    check: 'checked',
    seed: seeds ? 'seeded' : 'seeding',
    follow: 'following',
    demote: 'demoting',
  }[stage];
  const progress = { findings: [], doneBytes: 0, totalBytes: 0, streams: [], lagMs: 0 };
  return { ...origin, ...progress, phase, seeds: seeds ?? [], error: null, stopReason: null };
}

export function serveArchiver(
  { shards }: Database,
  { cluster }: { cluster: ClusterAccess },
): object {
  return {
    clusterId: cluster.clusterId,
    windows: [{ fromMs: 0, toMs: Date.now() }],
    gaps: [],
    lagMs: 0,
    shards: shards.map(({ record, log }) => ({
      name: record.shard,
      state: log.retired ? 'closed' : 'archiving',
      timeMs: Date.now(),
    })),
    base: 'base.json',
    error: null,
  };
}
