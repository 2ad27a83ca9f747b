/**
 * Applies one shard's entries to a keyspace, as a replica would, and leaves exactly the slots that the shard supplies.
 * Nothing expires. After the cut, only the keys of late imports reach the keyspace.
 */
import { BackupJobError } from '#backup/job/errors.ts';
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import { type CheckpointDigest, KIND_CHECKPOINT } from '#storage/feed/payload.ts';
import { ShardTracker, type ShardTrackerOptions } from '#storage/feed/shard-tracker.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { MigratingKeys } from '#protocol/slots/ledger.ts';
import { ownsAll } from '#protocol/slots/spans.ts';
import type { Entry } from '#protocol/log/entry.ts';
import { type Assignment, type LateImport, withoutSlots } from './slot-assignment.ts';

export interface ReplayedShard {
  readonly name: string;
  /** The shard's state before the first entry. */
  readonly initial: Pick<ShardTrackerOptions, 'start' | 'slots'>;
  /** The checkpoint of the base backup, if the shard is in it. */
  readonly base: CheckpointDigest | null;
  readonly cutIndex: number;
  readonly assignment: Assignment;
}

/** Returns the index of the last entry that the replay needs. */
export function lastReplayedIndex({ cutIndex, assignment }: ReplayedShard): number {
  return Math.max(cutIndex, ...assignment.lateImports.map(({ preparedIndex }) => preparedIndex));
}

export class ShardReplayer {
  readonly #shard: ReplayedShard;
  readonly #keyspace: Keyspace;
  readonly #tracker: ShardTracker;
  /** The digests of the keyspace at the checkpoints whose DIGEST entry has not followed yet. */
  readonly #digests = new Map<number, string>();
  /** The last effect that did not fit, unless a later digest has confirmed the keyspace. */
  #conflict: { readonly index: number; readonly reason: string } | null = null;
  /** The late imports that are not adopted yet, newest first. */
  readonly #lateImports: LateImport[];
  #isPastCut = false;

  /** @param keyspace holds the shard's initial content. */
  constructor(shard: ReplayedShard, keyspace: Keyspace) {
    this.#shard = shard;
    this.#keyspace = keyspace;
    this.#lateImports = shard.assignment.lateImports.toSorted(
      (a, b) => b.preparedIndex - a.preparedIndex,
    );
    if (shard.base !== null) this.#digests.set(shard.base.index, shard.base.digest);
    const skipped = (reason: string): void => {
      this.#conflict = { index: this.#tracker.index + 1, reason };
    };
    const effects = (bytes: Uint8Array, start: number, end: number): void => {
      if (start === end || this.#isPastCut) return;
      keyspace.nowMs = this.#tracker.shardTimeMs;
      keyspace.apply(bytes, start, end);
    };
    keyspace.conflicts.listener = ({ reason }) => skipped(reason);
    this.#tracker = new ShardTracker({
      ...shard.initial,
      sink: { effects, skipped },
      keys: this.#migratingKeys(),
      digest: (logged) => this.#compare(logged),
    });
    this.#afterEntry();
  }

  /** The format level that the content of the keyspace may need. */
  get formatLevel(): number {
    return this.#tracker.formatLevel;
  }

  /** Applies the next entry. Throws `Damaged` if it contains a digest that differs from that of the keyspace. */
  apply(entry: Entry): void {
    this.#tracker.apply(entry);
    if (entry.kind === KIND_CHECKPOINT && !this.#isPastCut) {
      this.#digests.set(entry.index, this.#keyspace.digest());
    }
    this.#afterEntry();
  }

  /** Discards unfinished imports. Throws `Damaged` if the keyspace may differ from that of the primary. */
  finish(): void {
    const { index } = this.#tracker;
    if (index < lastReplayedIndex(this.#shard))
      throw this.#damaged(`entry ${index + 1} is missing`);
    if (this.#conflict !== null) {
      const fault = `entry ${this.#conflict.index} cannot be applied (${this.#conflict.reason})`;
      throw this.#damaged(`${fault}, and no later digest confirms the data`);
    }
    this.#keyspace.staged.drop(0, SLOT_COUNT - 1);
  }

  #afterEntry(): void {
    const { index } = this.#tracker;
    if (index < this.#shard.cutIndex) return;
    if (!this.#isPastCut) this.#dropOtherSlots();
    this.#isPastCut = true;
    const pending = this.#lateImports;
    for (let late = pending.at(-1); late && late.preparedIndex <= index; late = pending.at(-1)) {
      for (const [first, last] of late.slots) this.#keyspace.staged.adopt(first, last);
      pending.pop();
    }
  }

  #dropOtherSlots(): void {
    let others: SlotRange[] = [[0, SLOT_COUNT - 1]];
    for (const range of this.#shard.assignment.owned) {
      if (!ownsAll(this.#tracker.slots, ...range)) {
        throw this.#damaged(`it does not own slots ${range.join(' to ')} at the cut`);
      }
      others = withoutSlots(others, range);
    }
    for (const [first, last] of others) this.#keyspace.dropSlots(first, last);
  }

  /** After the cut, an OWN adds no keys and a RELEASE removes none. */
  #migratingKeys(): MigratingKeys {
    const { staged } = this.#keyspace;
    return {
      staged: {
        apply: (bytes, start, end) => staged.apply(bytes, start, end),
        drop: (first, last) => staged.drop(first, last),
        adopt: (first, last) =>
          this.#isPastCut ? staged.drop(first, last) : staged.adopt(first, last),
      },
      dropSlots: (first, last) => {
        if (!this.#isPastCut) this.#keyspace.dropSlots(first, last);
      },
    };
  }

  #compare({ index, digest }: CheckpointDigest): void {
    const own = this.#digests.get(index);
    if (own === undefined) return;
    if (own !== digest) {
      throw this.#damaged(
        `the digest at entry ${index} is ${own}, but the primary logged ${digest}`,
      );
    }
    this.#digests.delete(index);
    if (this.#conflict !== null && this.#conflict.index < index) this.#conflict = null;
  }

  #damaged(fault: string): BackupJobError {
    const fix = 'restore an earlier time, or one after the next base backup';
    return new BackupJobError(
      'Damaged',
      `cannot replay shard ${this.#shard.name}: ${fault}; ${fix}`,
    );
  }
}
