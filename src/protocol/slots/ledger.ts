/**
 * Holds the replicated state of a shard's slot migrations. It changes only when log entries are applied or a snapshot
 * is loaded, so it is the same on all members. It updates the shard's slots and adds or removes their keys.
 *
 * Invariants:
 * - A slot is in at most one unfinished migration. A migration is unfinished until the source has decided to give up or
 *   keep the slots, and the target has acknowledged that.
 * - Imported keys are staged (stored outside the keyspace, invisible to clients) until the shard owns their slots.
 * - If the source's log has several decisions for one migration, the first is final.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { invariant, unreachable } from '#base/invariant.ts';
import type { AssignedRange } from '#protocol/slots/descriptor.ts';
import {
  decodeMigrationEntry,
  decodePiece,
  type Import,
  type Outcome,
  type Prepared,
  readSpan,
  type Remainder,
  type Span,
  type Start,
  type Decision,
  writeSpan,
} from './entries.ts';
import { epochOf, ownsAll, ownsAny, withoutSpan, withSpan } from './spans.ts';

/** The shard's slots, as sessions and gossip see them. */
export interface OwnedSlots {
  /** Ascending and disjoint. */
  readonly ranges: readonly AssignedRange[];
  /** True if the shard no longer accepts slots. */
  retired: boolean;
  apply(ranges: readonly AssignedRange[]): void;
}

/** The keys of a data member. */
export interface MigratingKeys {
  readonly staged: {
    apply(bytes: Uint8Array, start: number, end: number): void;
    adopt(first: number, last: number): void;
    drop(first: number, last: number): void;
  };
  dropSlots(first: number, last: number): void;
}

/** An export of slots to another shard, in progress or decided. */
export interface ExportRecord extends Span {
  readonly number: number;
  readonly to: string;
  readonly epoch: number;
  readonly outcome: 'undecided' | 'released' | 'aborted';
}

/** An import of slots from another shard. */
export interface ImportRecord extends Span {
  readonly from: string;
  readonly number: number;
  readonly epoch: number;
  /** The number of pieces applied. */
  readonly pieces: number;
  /** The source's shard time when the import was prepared, or 0 before that. */
  readonly preparedMs: number;
}

const OUTCOMES = ['undecided', 'released', 'aborted'] as const;

export class Ledger {
  /** By number. */
  readonly leaving = new Map<number, ExportRecord>();
  /** By source and number: {@link importKey}. */
  readonly coming = new Map<string, ImportRecord>();
  /** The number of this shard's next export. */
  nextNumber = 1;
  readonly #owned: OwnedSlots;
  readonly #keys: MigratingKeys | null;
  /** Buffered pieces that end in the middle of an effect. */
  readonly #parts = new Map<string, ByteWriter>();

  /** @param keys null on a log member. */
  constructor(owned: OwnedSlots, keys: MigratingKeys | null) {
    this.#owned = owned;
    this.#keys = keys;
  }

  get retired(): boolean {
    return this.#owned.retired;
  }

  /** Resets the ledger to the state without any migrations. */
  forget(): void {
    this.leaving.clear();
    this.coming.clear();
    this.#parts.clear();
    this.nextNumber = 1;
    this.#owned.retired = false;
  }

  /** Applies a migration entry. Returns a new lower bound for the shard time, or 0. */
  apply(payload: Uint8Array): number {
    const entry = decodeMigrationEntry(payload);
    switch (entry.op) {
      case 'start':
        this.#start(entry);
        return 0;
      case 'release':
      case 'abort':
      case 'forget':
        this.#decide(entry);
        return 0;
      case 'import':
        this.#import(entry);
        return 0;
      case 'prepared':
        this.#prepare(entry);
        return 0;
      case 'own':
      case 'drop':
        return this.#end(entry);
      case 'retire':
        this.#owned.retired = this.#owned.ranges.length === 0 && this.coming.size === 0;
        return 0;
      case 'remainder':
        this.#applyRecovery(entry);
        return 0;
      default:
        return unreachable(entry);
    }
  }

  /** Applies an entry that contains a piece of imported keys. */
  applyPiece(payload: Uint8Array): void {
    const { from, number, piece, endsEffect, bytes } = decodePiece(payload);
    const name = importKey(from, number);
    const coming = this.coming.get(name);
    if (coming === undefined || coming.preparedMs !== 0 || piece !== coming.pieces + 1) return;
    this.coming.set(name, { ...coming, pieces: piece });
    const keys = this.#keys;
    if (keys === null) return;
    const parts = this.#parts.get(name);
    if (parts === undefined && endsEffect) {
      keys.staged.apply(bytes, 0, bytes.length);
      return;
    }
    const all = parts ?? new ByteWriter(bytes.length * 2);
    all.raw(bytes);
    if (!endsEffect) {
      this.#parts.set(name, all);
      return;
    }
    keys.staged.apply(all.bytes, 0, all.length);
    this.#parts.delete(name);
  }

  /** Encodes the state for a snapshot. The result is empty if the shard has never exported slots and is not retired. */
  encode(): Uint8Array {
    invariant(this.coming.size === 0, 'no snapshot is created while keys are staged');
    if (this.nextNumber === 1 && !this.#owned.retired) return new Uint8Array(0);
    const writer = new ByteWriter(64);
    writer.uint53(this.nextNumber);
    writer.uint8(this.#owned.retired ? 1 : 0);
    writer.uint32(this.leaving.size);
    for (const leaving of this.leaving.values()) {
      writer.uint53(leaving.number);
      writeSpan(writer, leaving);
      writer.string(leaving.to);
      writer.uint53(leaving.epoch);
      writer.uint8(OUTCOMES.indexOf(leaving.outcome));
    }
    return writer.copy();
  }

  /** Restores the state from the result of {@link encode}. */
  load(bytes: Uint8Array): void {
    this.forget();
    if (bytes.length === 0) return;
    const reader = new ByteReader(bytes);
    this.nextNumber = reader.uint53();
    this.#owned.retired = reader.uint8() === 1;
    for (let left = reader.uint32(); left > 0; left--) {
      const number = reader.uint53();
      const span = readSpan(reader);
      const to = reader.string();
      const epoch = reader.uint53();
      const outcome = OUTCOMES[reader.uint8()];
      this.leaving.set(number, { number, ...span, to, epoch, outcome });
    }
  }

  #start({ number, first, last, to }: Start): void {
    const { ranges } = this.#owned;
    if (number !== this.nextNumber) return;
    this.nextNumber++;
    if (!ownsAll(ranges, first, last) || this.#isExporting(first, last)) return;
    const epoch = epochOf(ranges, first, last);
    this.leaving.set(number, { number, first, last, to, epoch, outcome: 'undecided' });
  }

  /** Returns true if an undecided export includes any of these slots. */
  #isExporting(first: number, last: number): boolean {
    for (const { outcome, ...other } of this.leaving.values()) {
      if (outcome === 'undecided' && other.first <= last && first <= other.last) return true;
    }
    return false;
  }

  #decide({ op, number }: Decision): void {
    const leaving = this.leaving.get(number);
    if (leaving === undefined) return;
    if (op === 'forget') {
      if (leaving.outcome !== 'undecided') this.leaving.delete(number);
      return;
    }
    if (leaving.outcome !== 'undecided') return;
    this.leaving.set(number, { ...leaving, outcome: op === 'release' ? 'released' : 'aborted' });
    if (op === 'abort') return;
    const { first, last } = leaving;
    this.#owned.apply(withoutSpan(this.#owned.ranges, first, last));
    this.#keys?.dropSlots(first, last);
  }

  #import({ from, number, first, last, epoch }: Import): void {
    if (this.#owned.retired || ownsAny(this.#owned.ranges, first, last)) return;
    const name = importKey(from, number);
    for (const other of this.coming.values()) {
      if (other.first <= last && first <= other.last) return;
    }
    this.coming.set(name, { from, number, first, last, epoch, pieces: 0, preparedMs: 0 });
  }

  #prepare({ from, number, shardTimeMs }: Prepared): void {
    const name = importKey(from, number);
    const coming = this.coming.get(name);
    if (coming === undefined || coming.preparedMs !== 0) return;
    this.coming.set(name, { ...coming, preparedMs: shardTimeMs });
  }

  /**
   * Applies a forced recovery, in which part of the log may have been lost. Slots released in this log belong to their
   * target, even if it does not claim them yet. An import is kept if no other shard owns its slots.
   */
  #applyRecovery({ number, slots }: Remainder): void {
    let owned = [...slots];
    for (const { first, last, outcome } of this.leaving.values()) {
      if (outcome === 'released') owned = withoutSpan(owned, first, last);
    }
    for (const range of this.#owned.ranges) {
      let lost: AssignedRange[] = [range];
      for (const { first, last } of owned) lost = withoutSpan(lost, first, last);
      for (const { first, last } of lost) this.#keys?.dropSlots(first, last);
    }
    for (const { first, last } of this.coming.values()) {
      if (ownsAll(owned, first, last)) this.#keys?.staged.adopt(first, last);
      else this.#keys?.staged.drop(first, last);
    }
    this.coming.clear();
    this.#parts.clear();
    this.nextNumber = number;
    this.#owned.apply(owned);
  }

  #end({ op, from, number }: Outcome): number {
    const name = importKey(from, number);
    const coming = this.coming.get(name);
    if (coming === undefined) return 0;
    const { first, last, epoch, preparedMs } = coming;
    this.#parts.delete(name);
    this.coming.delete(name);
    if (op === 'drop') {
      this.#keys?.staged.drop(first, last);
      return 0;
    }
    invariant(preparedMs !== 0, 'an import is prepared before the shard owns its slots');
    this.#keys?.staged.adopt(first, last);
    this.#owned.apply(withSpan(this.#owned.ranges, { first, last, epoch: epoch + 1 }));
    return preparedMs;
  }
}

/** Returns the key that identifies a migration at its target. */
export function importKey(from: string, number: number): string {
  return `${from}/${number}`;
}
