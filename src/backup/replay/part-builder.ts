/** Builds the part of one shard: loads its base, replays its ranges and stores the keyspace. */
import { scanRanges } from '#backup/archive/listing.ts';
import type { Part, PartMemory } from '#protocol/backup/manifest.ts';
import type { SnapshotStatistics } from '#backup/convert/statistics.ts';
import type { Progress } from '#backup/job/progress.ts';
import { readPart } from '#backup/job/stored-backups.ts';
import type { Store } from '#backup/store/store.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Catalog } from '#engine/search/catalog/catalog.ts';
import { PROCESS_UNIT } from '#storage/process-unit.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import type { PlannedShard } from './cuts.ts';
import { writePart } from './part-writer.ts';
import type { Plan } from './plan.ts';
import type { ReplayMemory } from './replay-memory.ts';
import type { ShardLog } from './shard-log.ts';
import { lastReplayedIndex, type ReplayedShard, ShardReplayer } from './shard-replayer.ts';
import { suppliedSlots } from './slot-assignment.ts';

const NOTHING = new Uint8Array(0);

export interface BuiltPart {
  readonly part: Part;
  readonly statistics: SnapshotStatistics;
}

export class PartBuilder {
  readonly #plan: Plan;
  readonly #log: ShardLog;
  readonly #shard: ReplayedShard;
  readonly #lastIndex: number;
  readonly #memory: ReplayMemory;
  readonly #progress: Progress;
  #rangeBytes = 0;

  constructor(
    plan: Plan,
    { log, assignment }: PlannedShard,
    memory: ReplayMemory,
    progress: Progress,
  ) {
    const { name, initial, cutIndex, part } = log;
    this.#plan = plan;
    this.#log = log;
    this.#shard = { name, initial, base: part, cutIndex, assignment };
    this.#lastIndex = lastReplayedIndex(this.#shard);
    this.#memory = memory;
    this.#progress = progress;
  }

  /** Adds the bytes that {@link build} will read to the total of the progress reports. */
  async measure(): Promise<void> {
    const { archive } = this.#plan;
    const { chain, baseIndex, part } = this.#log;
    for await (const { sizeBytes } of scanRanges(archive, chain, baseIndex + 1, this.#lastIndex))
      this.#rangeBytes += sizeBytes;
    this.#progress.expect(this.#rangeBytes + (part?.sizeBytes ?? 0));
  }

  /** The keyspace must be empty. */
  async build(store: Store, object: string): Promise<BuiltPart> {
    const { keyspace } = this.#memory;
    await this.#loadBase();
    const estimateMemory = memoryEstimator(keyspace, this.#log.part);
    const replayer = new ShardReplayer(this.#shard, keyspace);
    await this.#replayRanges(replayer);
    replayer.finish();
    this.#memory.freeze();
    const head = this.#head(replayer.formatLevel);
    const { statistics, ...written } = await writePart(store, object, keyspace, head, (bytes) =>
      this.#progress.scanned(bytes),
    );
    const { shard, index, term, shardTimeMs } = head;
    const slots = suppliedSlots(this.#shard.assignment);
    const memory = estimateMemory();
    return {
      statistics,
      part: { shard, slots, object, ...written, index, term, shardTimeMs, ...memory },
    };
  }

  async #loadBase(): Promise<void> {
    const { part, name } = this.#log;
    if (part === null) return;
    // Version 0.1.0 could store a key twice. The loader keeps both values, as it does in a member.
    this.#memory.keyspace.conflicts.listener = () => undefined;
    await readPart(
      this.#plan.archive.store,
      part,
      new SnapshotReader(this.#memory.keyspace),
      (bytes) => {
        this.#memory.afterLoading(name);
        return Promise.resolve(this.#progress.done(bytes));
      },
    );
  }

  async #replayRanges(replayer: ShardReplayer): Promise<void> {
    const { chain, baseIndex, name } = this.#log;
    const lastIndex = this.#lastIndex;
    if (lastIndex === baseIndex) return;
    let unreportedBytes = this.#rangeBytes;
    for await (const { header, entries } of this.#plan.archive.ranges(chain, baseIndex + 1)) {
      for (const frame = new FrameCursor(entries); frame.next() && frame.index <= lastIndex;) {
        if (frame.index <= baseIndex) continue;
        replayer.apply(frame);
        this.#memory.afterEntry(name);
      }
      this.#memory.reclaim();
      countTransientBytes(entries.length);
      if (header.last.index >= lastIndex) break;
      const doneBytes = Math.min(unreportedBytes, entries.length);
      unreportedBytes -= doneBytes;
      this.#progress.done(doneBytes);
    }
    this.#progress.done(unreportedBytes);
  }

  /** A restore takes the slots from the manifest, and the members and settings from the new cluster. */
  #head(formatLevel: number): SnapshotHead {
    const { libraries, scripts, indexCatalog } = this.#memory.keyspace;
    return {
      clusterId: this.#plan.archive.clusterId,
      shard: this.#log.name,
      index: this.#log.cutIndex,
      term: this.#log.cutTerm,
      configIndex: 0,
      membership: { voters: [], learners: [] },
      shardTimeMs: this.#plan.timeMs,
      settings: NOTHING,
      ownership: NOTHING,
      migrations: NOTHING,
      formatLevel,
      libraries: libraries.all,
      scripts: scripts.all,
      indexCatalog: indexCatalog.all,
    };
  }
}

/**
 * Returns a function that estimates a member's memory usage for the keyspace. A replay builds no search indexes, so
 * their size comes from the base, and shrinks with the keys. It never grows, because an overestimate blocks a restore.
 * @param keyspace holds the content of `base`.
 */
function memoryEstimator(keyspace: Keyspace, base: Part | null): () => PartMemory {
  const hasIndexes = (): boolean => new Catalog(keyspace.indexCatalog.all).indexes.length > 0;
  const baseBytes = Math.max(1, keyspace.memoryBytes);
  const indexBytes =
    base !== null && hasIndexes()
      ? (base.searchIndexBytes ?? Math.max(0, base.memoryBytes - baseBytes))
      : 0;
  return () => {
    const share = hasIndexes() ? Math.min(1, keyspace.memoryBytes / baseBytes) : 0;
    const searchIndexBytes = Math.round(share * indexBytes);
    return {
      memoryBytes: keyspace.memoryBytes + searchIndexBytes,
      ...(searchIndexBytes > 0 && { searchIndexBytes }),
      addressUnit: PROCESS_UNIT,
    };
  };
}
