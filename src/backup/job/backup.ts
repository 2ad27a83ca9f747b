/**
 * Takes a backup: uploads a snapshot of each shard that owns slots to the backup location, then writes the manifest,
 * which marks the backup as complete. The job requests a checkpoint from all shards before it transfers any, so that
 * the snapshots are from nearly the same time and together contain each slot exactly once. It then transfers a few
 * shards at a time.
 */
import { createHash, randomBytes } from 'node:crypto';
import { NodeClientError } from '#clients/admin/errors.ts';
import {
  type ArchiveBinding,
  type Manifest,
  type Part,
  slotCoverageError,
} from '#protocol/backup/manifest.ts';
import { manifestName, partName } from '#protocol/backup/names.ts';
import type { BackupTask, ShardAccess } from '#protocol/backup/task.ts';
import { SnapshotStatistics } from '#backup/convert/statistics.ts';
import { type SizedFile, withoutSettings } from '#backup/convert/without-settings.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import { invariant } from '#base/invariant.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { type Cut, cutShards } from './cut-points.ts';
import { BackupJobError } from './errors.ts';
import { sumStatistics } from './manifest-statistics.ts';
import { clientsOf } from './members.ts';
import { Progress, type Reporter } from './progress.ts';
import { ShardSource, type SourceClient, type SourceFile } from './shard-source.ts';
import { completeBackup, findManifest, sweep } from './stored-backups.ts';

/** The number of shards that are transferred concurrently. */
const CONCURRENT_SHARDS = 3;
/** Attempts for each shard. A member may fail during the transfer, or the store may be unreachable for a while. */
const ATTEMPTS = 5;
/**
 * The maximum number of checkpoint rounds. A snapshot may be deleted before it is read, and the next one may have other
 * slots.
 */
const ROUNDS = 3;

interface Transferred {
  readonly part: Part;
  readonly statistics: SnapshotStatistics;
}

/**
 * Reports the manifest at the end, even if an earlier run of the same task wrote it.
 * @param open returns the clients for a shard's members.
 * @param bind makes this a base backup of a log archive. If it rejects, no manifest is written.
 */
export async function backUp(
  task: BackupTask,
  store: Store,
  emit: Reporter,
  open: (shard: ShardAccess) => readonly SourceClient[] = (shard) => clientsOf(task.cluster, shard),
  bind?: (parts: readonly Part[]) => Promise<ArchiveBinding>,
): Promise<void> {
  const { cluster, backup } = task;
  const object = manifestName(cluster.name, cluster.clusterId, backup);
  const before = await findManifest(store, object);
  if (before !== null) {
    emit({ type: 'backup', object, manifest: before });
    return;
  }
  const startedAt = new Date().toISOString();
  const sources = cluster.shards.map((shard) => new ShardSource(shard, open(shard)));
  try {
    const transferred = await transferShards(sources, store, object, emit, bind !== undefined);
    const unbound = manifestOf(task, transferred, startedAt, store.keyId);
    const manifest =
      bind === undefined ? unbound : { ...unbound, archive: await bind(unbound.parts) };
    emit({ type: 'backup', object, manifest: await completeBackup(store, object, manifest) });
    // A failed cleanup of other runs' leftovers must not fail this backup.
    await sweep(store, object, Date.now()).catch(() => undefined);
  } finally {
    for (const source of sources) source.close();
  }
}

/** Transfers the shards. Together, the parts cover each slot once. */
async function transferShards(
  sources: readonly ShardSource[],
  store: Store,
  object: string,
  emit: Reporter,
  includesSlotless: boolean,
): Promise<readonly Transferred[]> {
  const transferred = new Map<Cut, Transferred>();
  let cuts = await cutShards(sources);
  for (let round = 1; ; round++) {
    const runId = randomBytes(6).toString('hex');
    // Later rounds report no progress, which keeps slot migration paused until the end. One more round is then enough.
    const progress = new Progress(round === 1 ? emit : () => undefined);
    const waiting = cuts.filter(
      (cut) => (includesSlotless || cut.slots.length > 0) && !transferred.has(cut),
    );
    const carry = async (): Promise<void> => {
      for (let cut = waiting.shift(); cut !== undefined; cut = waiting.shift()) {
        const name = partName(object, runId, cut.source.name);
        const result = await transferShard(cut.source, cut.index, store, name, progress);
        transferred.set(cut, result);
        // A newer snapshot may have replaced the original one.
        cut.slots = result.part.slots;
      }
    };
    await Promise.all(Array.from({ length: CONCURRENT_SHARDS }, carry));
    const all = cuts.flatMap((cut) => transferred.get(cut) ?? []);
    const wrong = slotCoverageError(all.map(({ part }) => part));
    if (wrong === '') return all;
    if (round === ROUNDS) {
      const why = 'slots migrated during the transfer and the original snapshots were deleted';
      throw new BackupJobError('SlotsMove', `backup failed because ${why}: ${wrong}`);
    }
    emit({ type: 'progress', doneBytes: 0, totalBytes: 0 });
    cuts = await cutShards(sources, cuts);
  }
}

async function transferShard(
  source: ShardSource,
  cut: number,
  store: Store,
  object: string,
  progress: Progress,
): Promise<Transferred> {
  for (let attempt = 1; ; attempt++) {
    const file = await source.find(cut);
    const { memoryBytes } = await source.observe();
    progress.expect(file.sizeBytes);
    const reading = new SnapshotTransfer(source, file, progress);
    try {
      const { sizeBytes, bytes } = await reading.open();
      await store.create(object, sizeBytes, bytes);
      return {
        statistics: reading.statistics,
        part: {
          shard: source.name,
          object,
          sizeBytes,
          ...reading.result(),
          memoryBytes,
        },
      };
    } catch (error) {
      progress.expect(-file.sizeBytes);
      progress.done(-reading.readBytes);
      const isTransient =
        error instanceof NodeClientError ||
        (error instanceof StoreError && error.code === 'Unreachable');
      if (!isTransient || attempt === ATTEMPTS) throw error;
    }
  }
}

/** Streams a snapshot file to the store, removing its settings and verifying it on the way. */
class SnapshotTransfer {
  readonly statistics = new SnapshotStatistics();
  readBytes = 0;
  readonly #source: ShardSource;
  readonly #file: SourceFile;
  readonly #progress: Progress;
  readonly #reader = new SnapshotReader(null, null, this.statistics);
  readonly #hash = createHash('sha256');

  constructor(source: ShardSource, file: SourceFile, progress: Progress) {
    this.#source = source;
    this.#file = file;
    this.#progress = progress;
  }

  async open(): Promise<SizedFile> {
    const file = await withoutSettings({ sizeBytes: this.#file.sizeBytes, bytes: this.#read() });
    return { sizeBytes: file.sizeBytes, bytes: this.#checked(file.bytes) };
  }

  async *#read(): AsyncIterable<Uint8Array> {
    for await (const piece of this.#source.read(this.#file)) {
      yield piece;
      countTransientBytes(piece.length);
      this.readBytes += piece.length;
      this.#progress.done(piece.length);
    }
  }

  async *#checked(bytes: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const piece of bytes) {
      this.#reader.push(piece);
      this.#hash.update(piece);
      yield piece;
    }
    // Verify the end of the file before the store commits the object.
    this.#reader.end();
  }

  result(): Omit<Part, 'shard' | 'object' | 'sizeBytes' | 'memoryBytes'> {
    const { records, digest } = this.#reader.end();
    const { head } = this.#reader;
    invariant(head !== null, 'a complete snapshot file has a header');
    const { index, term, shardTimeMs } = head;
    const slots = this.#source.slotsIn(head);
    return { slots, sha256: this.#hash.digest('hex'), index, term, shardTimeMs, records, digest };
  }
}

function manifestOf(
  task: BackupTask,
  transferred: readonly Transferred[],
  startedAt: string,
  keyId: string,
): Manifest {
  const { cluster, backup, source, engineVersion, clusterMode, durability } = task;
  const { name, namespace, clusterId } = cluster;
  return {
    version: 1,
    backup,
    source,
    cluster: { name, namespace, clusterId, engineVersion, clusterMode, durability },
    startedAt,
    completedAt: new Date().toISOString(),
    keyId,
    parts: transferred.map(({ part }) => part),
    ...sumStatistics(transferred.map(({ statistics }) => statistics)),
  };
}
