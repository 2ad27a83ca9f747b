/**
 * Follows a shard's log outside a member. It connects the shared decoder to a migration ledger of its own, and tracks
 * the shard's time, slots and open migrations.
 */
import type { AssignedRange } from '#protocol/slots/descriptor.ts';
import { Ledger, type MigratingKeys, type OwnedSlots } from '#protocol/slots/ledger.ts';
import type { Entry } from '#protocol/log/entry.ts';
import { type DecoderStart, type EffectsSink, EntryDecoder } from './decoder.ts';
import { FeedError } from './errors.ts';
import type { CheckpointDigest } from './payload.ts';

export interface ShardTrackerOptions {
  /** The snapshot that the entries follow. If absent, they start at index 1. */
  readonly start?: DecoderStart;
  /** The shard's slots until the snapshot or an entry sets them. The default is none. */
  readonly slots?: readonly AssignedRange[];
  /** If absent, the parts of a unit are not buffered. */
  readonly sink?: EffectsSink;
  /** Receives imported keys and drops exported ones. A `Keyspace` implements it. */
  readonly keys?: MigratingKeys;
  /** Receives the primary's digest of the keyspace at an earlier checkpoint entry. */
  readonly digest?: (digest: CheckpointDigest) => void;
}

export class ShardTracker {
  /** The index of the last applied entry. */
  index = 0;
  formatLevel = 0;
  /** Ascending and disjoint. */
  slots: readonly AssignedRange[];
  readonly ledger: Ledger;
  readonly #decoder: EntryDecoder;
  readonly #sink: EffectsSink | null;

  constructor({ start, slots = [], sink, keys, digest }: ShardTrackerOptions = {}) {
    this.slots = slots;
    this.#sink = sink ?? null;
    const ledger = new Ledger(ownedSlotsOf(this), keys ?? null);
    this.ledger = ledger;
    this.#decoder = new EntryDecoder({
      ownership: (logged) => {
        this.slots = logged ?? slots;
      },
      migrationState: (state) => (state === null ? ledger.forget() : ledger.load(state)),
      migrationEntry: (payload) => ledger.apply(payload),
      migrationPiece: (payload) => ledger.applyPiece(payload),
      formatLevel: (level) => {
        this.formatLevel = level;
      },
      digest: (logged) => digest?.(logged),
    });
    if (start === undefined) return;
    this.#decoder.begin(start);
    this.index = start.index;
  }

  /** Milliseconds since the Unix epoch. During a call of the sink, it includes the current entry. */
  get shardTimeMs(): number {
    return this.#decoder.shardTimeMs;
  }

  /** Applies the next entry. Throws {@link FeedError} at a gap or an unknown format level, and then changes nothing. */
  apply(entry: Entry): void {
    if (entry.index !== this.index + 1) {
      throw new FeedError('FEED_DAMAGED', `entry ${entry.index} follows entry ${this.index}`);
    }
    this.#decoder.decode(entry, this.#sink);
    this.index = entry.index;
  }
}

function ownedSlotsOf(tracker: ShardTracker): OwnedSlots {
  return {
    retired: false,
    get ranges(): readonly AssignedRange[] {
      return tracker.slots;
    },
    apply: (ranges) => {
      tracker.slots = ranges;
    },
  };
}
