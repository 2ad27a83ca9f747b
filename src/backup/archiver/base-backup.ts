/** Takes one base backup. Its manifest is written only after the chains are proven to contain every part. */
import type { Archive } from '#backup/archive/archive.ts';
import { findCheckpoint, lineageOf } from '#backup/archive/binding.ts';
import type { ArchiverConfig } from '#protocol/backup/archiver.ts';
import type { ArchiveBinding, Part } from '#protocol/backup/manifest.ts';
import { manifestName } from '#protocol/backup/names.ts';
import type { BackupTask, Report, ShardAccess } from '#protocol/backup/task.ts';
import { backUp } from '#backup/job/backup.ts';
import { clientsOf } from '#backup/job/members.ts';
import type { SourceClient } from '#backup/job/shard-source.ts';
import { removeBackup } from '#backup/job/stored-backups.ts';
import { baseName } from '#backup/timeline/names.ts';
import { ArchiverError } from './errors.ts';
import type { ShardArchiver } from './shard-archiver.ts';

export class BaseBackup {
  readonly name = baseName(Date.now());
  /** Slots must not migrate while this is true. */
  awaitsCheckpoints = true;
  readonly #archive: Archive;
  readonly #shards: ReadonlyMap<string, ShardArchiver>;
  readonly #highest: Readonly<Record<string, number>>;
  readonly #canceling = new AbortController();

  /** @param shards the shards that are not retired. Each must be archived to its highest chain. */
  constructor(
    archive: Archive,
    shards: readonly ShardArchiver[],
    highest: Readonly<Record<string, number>>,
  ) {
    this.#archive = archive;
    this.#shards = new Map(shards.map((shard) => [shard.name, shard]));
    this.#highest = { ...highest };
  }

  /** Returns false if the backup was canceled. */
  async take(config: ArchiverConfig): Promise<boolean> {
    const { store } = this.#archive;
    const { signal } = this.#canceling;
    const shards = config.cluster.shards.filter(({ name }) => this.#shards.has(name));
    const cluster = { ...config.cluster, shards };
    const task: BackupTask = {
      ...config,
      cluster,
      task: 'backup',
      backup: this.name,
      source: 'automated',
    };
    const open = (shard: ShardAccess): SourceClient[] =>
      clientsOf(cluster, shard).map((client) => cancelable(client, signal));
    const emit = (report: Report): void => {
      if (report.type === 'progress') this.awaitsCheckpoints = report.totalBytes === 0;
    };
    try {
      await backUp(task, store, emit, open, (parts) => this.#bind(parts, config));
      return true;
    } catch (error) {
      const wasCanceled = signal.aborted;
      // Stop the transfers of the other shards. A later backup sweeps the parts that cannot be deleted now.
      this.cancel();
      await removeBackup(store, manifestName(cluster.name, cluster.clusterId, this.name)).catch(
        () => undefined,
      );
      if (wasCanceled) return false;
      throw error;
    }
  }

  cancel(): void {
    this.awaitsCheckpoints = false;
    this.#canceling.abort();
  }

  async #bind(
    parts: readonly Part[],
    { restoredFrom = '' }: ArchiverConfig,
  ): Promise<ArchiveBinding> {
    const { signal } = this.#canceling;
    this.awaitsCheckpoints = false;
    // A member serves a snapshot only after its digest is committed, so this stores all digests.
    await Promise.all([...this.#shards.values()].map((shard) => shard.flush(signal)));
    const chains: Record<string, number> = {};
    let timeMs = 0;
    for (const part of parts) {
      signal.throwIfAborted();
      const chain = this.#shards.get(part.shard)?.chain;
      const number = this.#highest[part.shard];
      const foundMs =
        chain?.number === number ? await findCheckpoint(this.#archive, chain, part) : null;
      if (foundMs === null) {
        const why = `the archived log of shard ${part.shard} does not contain its snapshot at index ${part.index}`;
        throw new ArchiverError(
          'BaseNotInChain',
          `the base backup will be repeated, because ${why}`,
        );
      }
      chains[part.shard] = number;
      timeMs = Math.max(timeMs, foundMs);
    }
    const lineage = await lineageOf(this.#archive, parts, restoredFrom);
    return { chains, highest: this.#highest, timeMs, lineage };
  }
}

/** Every wait and transfer of a backup repeats one of the two guarded requests. */
function cancelable(client: SourceClient, signal: AbortSignal): SourceClient {
  return {
    status: async () => {
      signal.throwIfAborted();
      return await client.status();
    },
    snapshotPiece: async (...request) => {
      signal.throwIfAborted();
      return await client.snapshotPiece(...request);
    },
    checkpoint: () => client.checkpoint(),
    snapshots: (index) => client.snapshots(index),
    close: () => client.close(),
  };
}
