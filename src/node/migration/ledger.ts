/**
 * Slots that move, as the log of this shard has them: the same on all members, changed by entries alone, when they are
 * applied. It changes what the shard owns, and has the keys follow.
 *
 * Invariants:
 * - a slot belongs to one undecided or untold move at most;
 * - keys that come from elsewhere lie aside, and are no keys of this shard, until it owns their slots;
 * - of a move that it gave slots away by, the first decision in the log counts.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { invariant, unreachable } from '#base/invariant.ts';
import type { SlotRange } from '#node/cluster/descriptor.ts';
import {
  decodeMoveEntry,
  decodePiece,
  type Import,
  type Outcome,
  type Prepared,
  readSpan,
  type Remainder,
  type Span,
  type Start,
  type Verdict,
  writeSpan,
} from './entries.ts';
import { epochOf, ownsAll, ownsAny, withoutSpan, withSpan } from './spans.ts';

/** The shard's slots, as sessions and gossip see them. */
export interface OwnedSlots {
  /** Ascending and disjoint. */
  readonly ranges: readonly SlotRange[];
  /** The shard takes no slots any more. */
  retired: boolean;
  apply(ranges: readonly SlotRange[]): void;
}

/** The keys of a data member. */
export interface MovingKeys {
  readonly aside: {
    apply(bytes: Uint8Array, start: number, end: number): void;
    take(first: number, last: number): void;
    drop(first: number, last: number): void;
  };
  dropSlots(first: number, last: number): void;
}

/** Slots that go, or went, to another shard. */
export interface Leaving extends Span {
  readonly number: number;
  readonly to: string;
  readonly epoch: number;
  readonly verdict: 'undecided' | 'released' | 'aborted';
}

/** Slots that come from another shard. */
export interface Coming extends Span {
  readonly from: string;
  readonly number: number;
  readonly epoch: number;
  /** So many pieces of its keys are here. */
  readonly pieces: number;
  /** The source's time when all of them were; 0 before. */
  readonly preparedMs: number;
}

const VERDICTS = ['undecided', 'released', 'aborted'] as const;

export class Ledger {
  /** By number. */
  readonly leaving = new Map<number, Leaving>();
  /** By source and number: {@link comingName}. */
  readonly coming = new Map<string, Coming>();
  /** Of the next move that this shard gives slots away by. */
  nextNumber = 1;
  readonly #owned: OwnedSlots;
  readonly #keys: MovingKeys | null;
  /** What has come of pieces that end in the middle of an effect. */
  readonly #parts = new Map<string, ByteWriter>();

  /** @param keys null on a log member. */
  constructor(owned: OwnedSlots, keys: MovingKeys | null) {
    this.#owned = owned;
    this.#keys = keys;
  }

  get retired(): boolean {
    return this.#owned.retired;
  }

  /** Nothing has moved, up to where the log was applied. */
  forget(): void {
    this.leaving.clear();
    this.coming.clear();
    this.#parts.clear();
    this.nextNumber = 1;
    this.#owned.retired = false;
  }

  /** Applies an entry about a move; the time that the shard's must not be behind from now on, or 0. */
  apply(payload: Uint8Array): number {
    const entry = decodeMoveEntry(payload);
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
        this.#goOn(entry);
        return 0;
      default:
        return unreachable(entry);
    }
  }

  /** Applies an entry with a piece of the keys that come. */
  applyPiece(payload: Uint8Array): void {
    const { from, number, piece, isWhole, bytes } = decodePiece(payload);
    const name = comingName(from, number);
    const coming = this.coming.get(name);
    if (coming === undefined || coming.preparedMs !== 0 || piece !== coming.pieces + 1) return;
    this.coming.set(name, { ...coming, pieces: piece });
    const keys = this.#keys;
    if (keys === null) return;
    const parts = this.#parts.get(name);
    if (parts === undefined && isWhole) {
      keys.aside.apply(bytes, 0, bytes.length);
      return;
    }
    const all = parts ?? new ByteWriter(bytes.length * 2);
    all.raw(bytes);
    if (!isWhole) {
      this.#parts.set(name, all);
      return;
    }
    keys.aside.apply(all.bytes, 0, all.length);
    this.#parts.delete(name);
  }

  /** What a snapshot has to say; empty when nothing ever moved. */
  encode(): Uint8Array {
    invariant(this.coming.size === 0, 'there is no snapshot while keys lie aside');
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
      writer.uint8(VERDICTS.indexOf(leaving.verdict));
    }
    return writer.copy();
  }

  /** Takes what {@link encode} gave. */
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
      const verdict = VERDICTS[reader.uint8()];
      this.leaving.set(number, { number, ...span, to, epoch, verdict });
    }
  }

  #start({ number, first, last, to }: Start): void {
    const { ranges } = this.#owned;
    if (number !== this.nextNumber) return;
    this.nextNumber++;
    if (!ownsAll(ranges, first, last) || this.#isLeaving(first, last)) return;
    const epoch = epochOf(ranges, first, last);
    this.leaving.set(number, { number, first, last, to, epoch, verdict: 'undecided' });
  }

  /** Does an undecided move have one of these slots? */
  #isLeaving(first: number, last: number): boolean {
    for (const { verdict, ...other } of this.leaving.values()) {
      if (verdict === 'undecided' && other.first <= last && first <= other.last) return true;
    }
    return false;
  }

  #decide({ op, number }: Verdict): void {
    const leaving = this.leaving.get(number);
    if (leaving === undefined) return;
    if (op === 'forget') {
      if (leaving.verdict !== 'undecided') this.leaving.delete(number);
      return;
    }
    if (leaving.verdict !== 'undecided') return;
    this.leaving.set(number, { ...leaving, verdict: op === 'release' ? 'released' : 'aborted' });
    if (op === 'abort') return;
    const { first, last } = leaving;
    this.#owned.apply(withoutSpan(this.#owned.ranges, first, last));
    this.#keys?.dropSlots(first, last);
  }

  #import({ from, number, first, last, epoch }: Import): void {
    if (this.#owned.retired || ownsAny(this.#owned.ranges, first, last)) return;
    const name = comingName(from, number);
    for (const other of this.coming.values()) {
      if (other.first <= last && first <= other.last) return;
    }
    this.coming.set(name, { from, number, first, last, epoch, pieces: 0, preparedMs: 0 });
  }

  #prepare({ from, number, shardTimeMs }: Prepared): void {
    const name = comingName(from, number);
    const coming = this.coming.get(name);
    if (coming === undefined || coming.preparedMs !== 0) return;
    this.coming.set(name, { ...coming, preparedMs: shardTimeMs });
  }

  /**
   * Of a shard that lost members with a part of its log. Slots whose release is in this log belong to who took them,
   * even if nobody says so yet; what was coming is this shard's if it is nobody else's.
   */
  #goOn({ number, slots }: Remainder): void {
    let owned = [...slots];
    for (const { first, last, verdict } of this.leaving.values()) {
      if (verdict === 'released') owned = withoutSpan(owned, first, last);
    }
    for (const range of this.#owned.ranges) {
      let lost: SlotRange[] = [range];
      for (const { first, last } of owned) lost = withoutSpan(lost, first, last);
      for (const { first, last } of lost) this.#keys?.dropSlots(first, last);
    }
    for (const { first, last } of this.coming.values()) {
      if (ownsAll(owned, first, last)) this.#keys?.aside.take(first, last);
      else this.#keys?.aside.drop(first, last);
    }
    this.coming.clear();
    this.#parts.clear();
    this.nextNumber = number;
    this.#owned.apply(owned);
  }

  #end({ op, from, number }: Outcome): number {
    const name = comingName(from, number);
    const coming = this.coming.get(name);
    if (coming === undefined) return 0;
    const { first, last, epoch, preparedMs } = coming;
    this.#parts.delete(name);
    this.coming.delete(name);
    if (op === 'drop') {
      this.#keys?.aside.drop(first, last);
      return 0;
    }
    invariant(preparedMs !== 0, 'a shard owns slots of which it has all keys');
    this.#keys?.aside.take(first, last);
    this.#owned.apply(withSpan(this.#owned.ranges, { first, last, epoch: epoch + 1 }));
    return preparedMs;
  }
}

/** How a move is called at its target. */
export function comingName(from: string, number: number): string {
  return `${from}/${number}`;
}
