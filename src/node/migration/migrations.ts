/**
 * Drives slot migrations on a shard's primary. The admin API sets a goal, which lists the slots that go to each other
 * shard. They are exported in slices (small ranges of consecutive slots), one slice at a time (slot-export.ts);
 * slot-imports.ts handles incoming slots.
 *
 * Only the state in the log is durable (ledger.ts). The state here, including the goal, is lost on a failover. The next
 * primary continues from the log: it aborts the exports that are still undecided, and sends each export's outcome to
 * its target.
 */
import { generationOf } from '#base/generation.ts';
import type { MigrationGoal, MigrationStatus } from '#protocol/admin/wire.ts';
import { encodeMigrationEntry, type Span } from '#protocol/slots/entries.ts';
import { decodeFrame } from './frames.ts';
import type { MigrationHost } from './host.ts';
import type { ExportRecord } from '#protocol/slots/ledger.ts';
import { ExportState, SlotExport, type ExportSlice } from './slot-export.ts';
import { SlotImports } from './slot-imports.ts';
import { RETRANSMIT_MS } from './timing.ts';

/** The maximum size of a slice in keys and in slots. A slot is never split. */
const SLICE_KEYS = 5000;
const SLICE_SLOTS = 512;
/** The delay before retrying after a failure. It includes a multiple of the time that measuring the slice took. */
const PAUSE_MS = 1000;
const MEASURING_PAUSE_FACTOR = 4;
/** The longest time that redirects are delayed while the new owner has not announced its ownership. */
const LONGEST_WAIT_MS = 2000;
/** A migration is assumed to continue with another slice for this long after a slice has ended. */
const BETWEEN_SLICES_MS = 1000;

/** The delivery state of a decision that the target must acknowledge. */
interface DecisionDelivery {
  sentMs: number;
  /** The log index of the `forget` (or `abort`) entry proposed for the migration, or 0 if there is none. */
  forgetIndex: number;
}

/** Released slots for which clients are not redirected yet. */
interface ReleasedSpan extends Span {
  readonly to: string;
  readonly sinceMs: number;
}

export class Migrations {
  /** True if a migration has work to do or is waiting. Checked before each command. */
  active = false;
  readonly #host: MigrationHost;
  readonly #slotImports: SlotImports;
  #goal: readonly MigrationGoal[] = [];
  #slotExport: SlotExport | null = null;
  #exportState = new ExportState();
  readonly #deliveries = new Map<number, DecisionDelivery>();
  #released: ReleasedSpan[] = [];
  #failure: { readonly reason: string; readonly atMs: number } | null = null;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  /** The last time at which a slice was being imported or exported. */
  #migratedMs = Number.NEGATIVE_INFINITY;

  constructor(host: MigrationHost) {
    this.#host = host;
    this.#slotImports = new SlotImports(host);
  }

  /** Replaces the goal. Slots that this shard does not own are ignored. */
  setGoal(goal: readonly MigrationGoal[]): void {
    this.#goal = goal;
    this.active = true;
  }

  /** Discards all volatile state when this member gains or loses leadership. */
  forget(): void {
    this.#goal = [];
    this.#slotExport = null;
    this.#exportState = new ExportState();
    this.#deliveries.clear();
    this.#released = [];
    this.#slotImports.forget();
    this.active = true;
    this.#host.retryWaiters();
  }

  /** True if no checkpoint may be proposed, because keys are staged or about to be. */
  get holdsCheckpoint(): boolean {
    return this.#host.ledger.coming.size > 0 || this.#slotImports.hasPendingProposal;
  }

  isMigrating(nowMs: number): boolean {
    return nowMs - this.#migratedMs < BETWEEN_SLICES_MS;
  }

  /** Returns true if a command on `slot` (-1 for no slot) must wait. Call it only while {@link active}. */
  parks(slot: number, isWrite: boolean): boolean {
    const slotExport = this.#slotExport;
    if (slotExport?.holds === true && (isWrite || slotExport.holdsAll)) {
      const { first, last } = slotExport.slice;
      if (slot < 0 || (slot >= first && slot <= last)) return true;
    }
    if (slot < 0) return isWrite && this.#isAboutToOwn;
    if (this.#released.some(({ first, last }) => slot >= first && slot <= last)) return true;
    for (const { first, last, preparedMs } of this.#host.ledger.coming.values()) {
      if (preparedMs !== 0 && slot >= first && slot <= last) return true;
    }
    return false;
  }

  /** True while no key may expire or be evicted. */
  get keepsKeys(): boolean {
    return this.#slotExport?.holdsAll === true || this.#slotImports.overflows;
  }

  /** See {@link SlotImports.holdsExcess}. */
  get holdsExcess(): boolean {
    return this.active && this.#slotImports.holdsExcess;
  }

  /** True if staged keys may join the keyspace at any moment. FLUSHALL must wait until they have. */
  get #isAboutToOwn(): boolean {
    for (const { preparedMs } of this.#host.ledger.coming.values())
      if (preparedMs !== 0) return true;
    return false;
  }

  /** Called just before the open batch is closed. */
  pass(): void {
    this.#slotExport?.pass();
  }

  batchClosed(): void {
    this.#slotExport?.batchClosed();
  }

  /** Handles a frame from the primary of another shard. Throws `TruncatedError`. */
  receive(fromMemberId: string, bytes: Uint8Array, nowMs: number): void {
    const frame = decodeFrame(bytes);
    if (frame === null) return;
    this.active = true;
    if (frame.from !== this.#host.shard) {
      this.#slotImports.receive(frame, nowMs);
    } else if (frame.type === 'ask') {
      this.#asked(fromMemberId, frame.number);
    } else if (frame.type === 'ended') {
      this.#ended(frame.number);
    } else if (frame.number === this.#slotExport?.number) {
      this.#slotExport.receive(frame, nowMs);
    }
  }

  /** Advances all migrations. Called between execution units while this member is the primary. */
  run(nowMs: number): void {
    const { ledger } = this.#host;
    if (ledger.coming.size > 0 || this.#slotExport !== null) this.#migratedMs = nowMs;
    this.#slotImports.run(nowMs);
    for (const leaving of ledger.leaving.values()) this.#follow(leaving, nowMs);
    for (const number of this.#deliveries.keys()) {
      if (!ledger.leaving.has(number)) this.#deliveries.delete(number);
    }
    const slotExport = this.#slotExport;
    if (slotExport !== null) {
      const { holds } = slotExport;
      slotExport.run(nowMs);
      if (slotExport.phase === 'over') this.#exportEnded(slotExport, nowMs);
      if (holds && !slotExport.holds) this.#host.retryWaiters();
    }
    this.#startRedirects(nowMs);
    if (this.#slotExport === null) this.#startNext(nowMs);
    this.active =
      this.#slotExport !== null ||
      this.#released.length > 0 ||
      this.#goal.length > 0 ||
      this.#slotImports.isBusy ||
      ledger.leaving.size > 0 ||
      ledger.coming.size > 0;
  }

  status(nowMs: number): MigrationStatus {
    const slotExport = this.#slotExport;
    const { ledger } = this.#host;
    let slotsToGo = 0;
    for (const { slots } of this.#goal) {
      for (const [first, last] of slots) {
        for (let slot = first; slot <= last; slot++) if (this.#host.owns(slot)) slotsToGo++;
      }
    }
    let importing = 0;
    for (const { first, last } of ledger.coming.values()) importing += last - first + 1;
    return {
      slotsToGo,
      importing,
      moving:
        slotExport === null
          ? null
          : {
              slots: [slotExport.slice.first, slotExport.slice.last],
              to: slotExport.slice.to,
              keys: slotExport.keys,
              bytes: slotExport.bytes,
              state: slotExport.holds ? 'deciding' : 'copying',
            },
      lastFailure:
        this.#failure === null
          ? null
          : { reason: this.#failure.reason, agoMs: Math.round(nowMs - this.#failure.atMs) },
    };
  }

  /** Aborts an undecided export that this primary did not start, or sends a decided export's outcome to its target. */
  #follow({ number, first, last, to, outcome }: ExportRecord, nowMs: number): void {
    if (outcome === 'undecided') {
      if (number === this.#slotExport?.number) return;
      this.#abandon(number);
      return;
    }
    let delivery = this.#deliveries.get(number);
    if (delivery === undefined) {
      delivery = { sentMs: Number.NEGATIVE_INFINITY, forgetIndex: 0 };
      this.#deliveries.set(number, delivery);
      if (outcome === 'released') this.#released.push({ first, last, to, sinceMs: nowMs });
    }
    if (delivery.forgetIndex > this.#host.appliedIndex) return;
    if (nowMs - delivery.sentMs < RETRANSMIT_MS) return;
    delivery.sentMs = nowMs;
    const released = outcome === 'released';
    this.#host.send(to, { type: 'decision', from: this.#host.shard, number, released });
  }

  /** Aborts an export that an earlier primary started. */
  #abandon(number: number): void {
    const delivery = this.#deliveries.get(number);
    if (delivery !== undefined && delivery.forgetIndex > this.#host.appliedIndex) return;
    const index = this.#host.propose(encodeMigrationEntry({ op: 'abort', number }));
    if (index !== 0)
      this.#deliveries.set(number, { sentMs: Number.NEGATIVE_INFINITY, forgetIndex: index });
  }

  #asked(asker: string, number: number): void {
    const { ledger, shard } = this.#host;
    const delivery = this.#deliveries.get(number);
    if (ledger.leaving.has(number)) {
      if (delivery !== undefined) delivery.sentMs = Number.NEGATIVE_INFINITY;
      return;
    }
    if (number >= ledger.nextNumber || !this.#host.isConfirmedLeader()) return;
    // Members lost in a forced recovery may have started a migration that this log does not know.
    const isLost = generationOf(number) < generationOf(ledger.nextNumber);
    if (isLost)
      this.#host.answer(asker, { type: 'decision', from: shard, number, released: false });
    else this.#host.answer(asker, { type: 'over', from: shard, number });
  }

  #ended(number: number): void {
    const delivery = this.#deliveries.get(number);
    const leaving = this.#host.ledger.leaving.get(number);
    if (delivery === undefined || leaving === undefined || leaving.outcome === 'undecided') return;
    if (delivery.forgetIndex > this.#host.appliedIndex) return;
    delivery.forgetIndex = this.#host.propose(encodeMigrationEntry({ op: 'forget', number }));
  }

  #exportEnded(slotExport: SlotExport, nowMs: number): void {
    this.#slotExport = null;
    const { failure, measuredMs } = slotExport;
    // A failed slice is retried first, so a success ends the failure.
    this.#failure = failure === '' ? null : { reason: failure, atMs: nowMs };
    if (failure !== '') this.#retryAtMs = nowMs + PAUSE_MS + measuredMs * MEASURING_PAUSE_FACTOR;
  }

  /** Starts redirecting clients once the new owner has announced its ownership, or after a timeout. */
  #startRedirects(nowMs: number): void {
    const still: ReleasedSpan[] = [];
    const arrived: ReleasedSpan[] = [];
    for (const gone of this.#released) {
      const isKnown = this.#host.ownerOf(gone.first) === gone.to;
      if (isKnown || nowMs - gone.sinceMs > LONGEST_WAIT_MS) arrived.push(gone);
      else still.push(gone);
    }
    if (arrived.length === 0) return;
    this.#released = still;
    for (const { first, last } of arrived) this.#host.moved(first, last);
    this.#host.retryWaiters();
  }

  #startNext(nowMs: number): void {
    const { isFollowing, checkpointIsDue } = this.#host;
    if (this.#goal.length === 0 || isFollowing || checkpointIsDue || this.#host.holdsSlots) return;
    if (nowMs < this.#retryAtMs) return;
    const order = this.#nextSlice();
    if (order === null) {
      this.#goal = [];
      this.#exportState = new ExportState();
      return;
    }
    this.#slotExport = new SlotExport(this.#host, order, nowMs, this.#exportState);
    this.#host.wake();
  }

  #nextSlice(): ExportSlice | null {
    const host = this.#host;
    const { keys } = host;
    for (const { shard: to, slots, isScaleIn = false } of this.#goal) {
      for (const [from, until] of slots) {
        let first = from;
        while (first <= until && !host.owns(first)) first++;
        if (first > until) continue;
        let last = first;
        let count = keys.countKeysInSlot(first);
        while (last < until && last - first + 1 < SLICE_SLOTS && host.owns(last + 1)) {
          count += keys.countKeysInSlot(last + 1);
          if (count > SLICE_KEYS) break;
          last++;
        }
        return { first, last, to, isScaleIn };
      }
    }
    return null;
  }
}
