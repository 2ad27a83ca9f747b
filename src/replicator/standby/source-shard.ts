/** Tracks the slots and open migrations of a source shard, in a form that a position can store. */
import type { AssignedRange } from '#protocol/slots/descriptor.ts';
import type { EffectsSink } from '#storage/feed/decoder.ts';
import { KIND_MIGRATION } from '#storage/feed/payload.ts';
import { ShardTracker } from '#storage/feed/shard-tracker.ts';
import {
  decodeMigrationEntry,
  encodeMigrationEntry,
  type MigrationEntry,
} from '#protocol/slots/entries.ts';
import { type ExportRecord, importKey, type ImportRecord } from '#protocol/slots/ledger.ts';
import { ownsAll, withoutSpan, withSpan } from '#protocol/slots/spans.ts';
import type { Entry } from '#protocol/log/entry.ts';

export interface ShardState {
  readonly formatLevel: number;
  readonly slots: readonly AssignedRange[];
  /** The slots that the shard has released since the first position, with the epoch of their last export. */
  readonly released: readonly AssignedRange[];
  readonly exports: readonly ExportRecord[];
  readonly imports: readonly ImportRecord[];
  readonly nextNumber: number;
  readonly isRetired: boolean;
}

export function stateOf({ formatLevel, slots, ledger }: ShardTracker): ShardState {
  return {
    formatLevel,
    slots,
    released: [],
    exports: [...ledger.leaving.values()],
    imports: [...ledger.coming.values()],
    nextNumber: ledger.nextNumber,
    isRetired: ledger.retired,
  };
}

/** A reused shard name repeats migration numbers, so the epoch of the slots identifies the export. */
export function hasReleased(
  { released }: ShardState,
  { first, last, epoch }: ImportRecord,
): boolean {
  const atEpoch = released.filter((range) => range.epoch === epoch);
  return ownsAll(atEpoch, first, last);
}

export class SourceShard {
  readonly tracker: ShardTracker;
  #released: readonly AssignedRange[];

  /** @param index the last entry that `state` includes. */
  constructor(state: ShardState, index: number, sink?: EffectsSink) {
    this.tracker = new ShardTracker({ slots: state.slots, ...(sink && { sink }) });
    this.tracker.index = index;
    this.tracker.formatLevel = state.formatLevel;
    this.#released = state.released;
    const { ledger } = this.tracker;
    ledger.nextNumber = state.nextNumber;
    for (const one of state.exports) ledger.leaving.set(one.number, one);
    for (const one of state.imports) ledger.coming.set(importKey(one.from, one.number), one);
    if (state.isRetired) this.applyMigration({ op: 'retire' });
  }

  get state(): ShardState {
    return { ...stateOf(this.tracker), released: this.#released };
  }

  /** Returns the import that the entry would complete, if it is an effective OWN. */
  importOwnedBy(entry: Entry): ImportRecord | undefined {
    if (entry.kind !== KIND_MIGRATION) return undefined;
    const migration = decodeMigrationEntry(entry.payload);
    if (migration.op !== 'own') return undefined;
    return this.tracker.ledger.coming.get(importKey(migration.from, migration.number));
  }

  /** Returns the export that the entry would complete, if it is an effective RELEASE. */
  exportReleasedBy(entry: Entry): ExportRecord | undefined {
    if (entry.kind !== KIND_MIGRATION) return undefined;
    return this.#releasedBy(decodeMigrationEntry(entry.payload));
  }

  apply(entry: Entry): void {
    if (entry.kind === KIND_MIGRATION) this.#recordRelease(decodeMigrationEntry(entry.payload));
    this.tracker.apply(entry);
  }

  /** Applies a migration from a range header, without advancing the index. */
  applyMigration(migration: MigrationEntry): void {
    this.#recordRelease(migration);
    this.tracker.ledger.apply(encodeMigrationEntry(migration));
  }

  #releasedBy(migration: MigrationEntry): ExportRecord | undefined {
    if (migration.op !== 'release') return undefined;
    const leaving = this.tracker.ledger.leaving.get(migration.number);
    return leaving?.outcome === 'undecided' ? leaving : undefined;
  }

  #recordRelease(migration: MigrationEntry): void {
    const leaving = this.#releasedBy(migration);
    if (leaving === undefined) return;
    const { first, last, epoch } = leaving;
    this.#released = withSpan(withoutSpan(this.#released, first, last), { first, last, epoch });
  }
}
