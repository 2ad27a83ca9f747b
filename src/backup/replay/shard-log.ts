/** Reads as much of one chain as a plan needs: the range headers after the base, and the range with the cut. */
import type { Archive } from '#backup/archive/archive.ts';
import type { Part, SlotRange } from '#backup/catalog/manifest.ts';
import { readHead } from '#backup/job/restore-source.ts';
import { damaged } from '#backup/job/stored-backups.ts';
import type { Base, Chain, RangeHeader } from '#backup/timeline/chain.ts';
import { isBoundTo } from '#backup/timeline/windows.ts';
import { FrameCursor } from '#node/feed/frames.ts';
import { ShardTracker } from '#node/feed/shard-tracker.ts';
import type { SnapshotHead } from '#node/snapshot/format.ts';
import { MigrationLog, type Release } from './migration-log.ts';
import type { ReplayedShard } from './shard-replayer.ts';
import type { CutShard } from './slot-assignment.ts';

/** A cut precedes the first entry that exceeds either limit. */
export interface CutLimits {
  readonly timeMs: number;
  readonly index: number;
}

export class ShardLog implements CutShard {
  readonly name: string;
  readonly chain: Chain;
  /** Null for a shard that was added after the base backup. */
  readonly part: Part | null;
  readonly baseIndex: number;
  readonly baseSlots: readonly SlotRange[];
  readonly initial: ReplayedShard['initial'];
  readonly migrations: MigrationLog;
  cutIndex: number;
  cutTerm: number;
  /** The time of the last effects entry inside the cut; 0 if there is none. */
  cutTimeMs: number;
  readonly #archive: Archive;
  /** {@link migrations} includes the entries up to this index. */
  #readIndex: number;

  static async open(archive: Archive, base: Base, chain: Chain): Promise<ShardLog> {
    const part = base.manifest.parts.find(({ shard }) => shard === chain.shard);
    if (part === undefined || !isBoundTo(base, chain))
      return new ShardLog(archive, chain, null, null);
    const head = await readHead(archive.store, part);
    if (head.index !== part.index || head.shard !== part.shard) {
      throw damaged(archive.store, part, 'its shard or log index does not match the manifest');
    }
    return new ShardLog(archive, chain, part, head);
  }

  private constructor(
    archive: Archive,
    chain: Chain,
    part: Part | null,
    head: SnapshotHead | null,
  ) {
    this.#archive = archive;
    this.name = chain.shard;
    this.chain = chain;
    this.part = part;
    this.baseIndex = part?.index ?? 0;
    this.baseSlots = part?.slots ?? [];
    this.cutIndex = this.baseIndex;
    this.cutTerm = part?.term ?? 0;
    this.cutTimeMs = part?.shardTimeMs ?? 0;
    this.#readIndex = this.baseIndex;
    const slots = this.baseSlots.map(([first, last]) => ({ first, last, epoch: 1 }));
    this.initial = head === null ? {} : { start: head, slots };
    this.migrations = new MigrationLog(new ShardTracker(this.initial).ledger);
  }

  /** Finds the cut, which is never before the base. Rejects with `Damaged` if a range is missing on the way. */
  async cut(limits: CutLimits): Promise<void> {
    for await (const header of this.#unreadHeaders()) {
      if (header.timeMs > limits.timeMs || header.last.index >= limits.index) {
        await this.#cutInRange(header.after.index + 1, limits);
        break;
      }
      this.cutIndex = header.last.index;
      this.cutTerm = header.last.term;
      this.cutTimeMs = header.timeMs;
    }
  }

  /** Reads past the cut until the migration is prepared. Returns false if the chain ends first. */
  async readUntilPrepared(from: string, release: Release): Promise<boolean> {
    for await (const { migrations } of this.#unreadHeaders()) {
      if (migrations.length > 0 && this.migrations.importOf(from, release) !== undefined)
        return true;
    }
    return false;
  }

  async *#unreadHeaders(): AsyncGenerator<RangeHeader> {
    for await (const header of this.#archive.headers(this.chain, this.#readIndex + 1)) {
      for (const migration of header.migrations) {
        if (migration.index > this.#readIndex) this.migrations.apply(migration);
      }
      this.#readIndex = header.last.index;
      yield header;
    }
  }

  async #cutInRange(firstIndex: number, limits: CutLimits): Promise<void> {
    const frame = new FrameCursor((await this.#archive.readRange(this.chain, firstIndex)).entries);
    while (frame.next() && frame.index <= limits.index) {
      if (frame.index <= this.baseIndex) continue;
      if (frame.timeMs > limits.timeMs) return;
      this.cutIndex = frame.index;
      this.cutTerm = frame.term;
      this.cutTimeMs = Math.max(this.cutTimeMs, frame.timeMs);
    }
  }
}
