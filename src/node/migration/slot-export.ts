/**
 * Exports one range of slots to another shard; it runs on the source primary. The export ends with a decision in this
 * shard's log, to give up the slots or to keep them. It does not survive a failover: the next primary aborts it if it
 * is undecided. Its phases:
 *
 *     starting  measure the keys' search index memory, and log the start of the migration
 *     offering  wait for the target to accept
 *     copying   send the keys while clients write to them, and then measure the index memory again
 *     settling  hold writes, send the rest, and send `prepare`, which makes the target verify its copy
 *     deciding  log the decision
 *     over      the decision is applied
 *
 * Writes to a key that has been copied are forwarded after it, so the target always holds a state that those keys had
 * on the source at one point in time. At the end, writes to the slots are held until the decision is applied. Reads are
 * also held once `prepare` is sent, so that no client sees a key expire here and then reappear on a target whose clock
 * is behind.
 *
 * To keep that pause short, both shards compute the digest of the keys before writes are held, and afterwards only for
 * what has changed (digest-round.ts).
 *
 * No data is sent before the batch that produced it is committed.
 */
import { ByteWriter } from '#base/bytes.ts';
import { unreachable } from '#base/invariant.ts';
import type { Steps } from '#base/steps.ts';
import { BASELINE_LEVEL } from '#protocol/log/entry.ts';
import { DigestRound } from './digest-round.ts';
import { encodeMigrationEntry, type Span } from '#protocol/slots/entries.ts';
import type { MigrationFrame } from './frames.ts';
import type { Copy, Digesting, IndexSize, MigrationHost } from './host.ts';
import { Throttle } from './throttle.ts';
import { RETRANSMIT_MS } from './timing.ts';

/** Bytes of keys that are copied at a time. */
const LOAD_BYTES = 256 * 1024;
/** The maximum size of a piece. A load and the key that ends it usually fit, so the target commits it as one entry. */
const MAX_PIECE_BYTES = LOAD_BYTES + 64 * 1024;
/** Pieces are smaller if log entries are, but this size fits the smallest log segment. */
const MIN_PIECE_BYTES = 16 * 1024;
/** Copying pauses while the target has more than this many bytes to commit. */
const WINDOW_BYTES = 2 * 1024 * 1024;
/** The export aborts above this backlog, because clients write faster than the target commits. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;
/** Writes are held once the backlog is at most this size. */
const NEARLY_THERE_BYTES = 256 * 1024;
/** The export aborts if writes are held for longer than this after digesting has finished. */
const LONGEST_HOLD_MS = 2000;
/** The same limit while writes are held to copy a large value that keeps changing. */
const LONGEST_QUIET_MS = 5000;
/** The export aborts if the target does not respond for this long. */
const LONGEST_SILENCE_MS = 10_000;

const SIZE_UNKNOWN = 'the size of the slots is unknown until the search indexes are built';

type Phase = 'starting' | 'offering' | 'copying' | 'settling' | 'deciding' | 'over';

interface SentPiece {
  readonly piece: number;
  readonly endsEffect: boolean;
  /** The piece is sent once this batch is committed. */
  readonly batch: number;
  readonly bytes: Uint8Array;
}

export interface ExportSlice extends Span {
  readonly to: string;
  readonly isScaleIn: boolean;
}

/** The state that the slices of one migration share. */
export class ExportState {
  readonly throttle = new Throttle();
  /** The memory of loads. It is reused, because large discarded buffers cause full garbage collections. */
  readonly loadBuffers: Uint8Array[] = [];
}

export class SlotExport {
  readonly slice: ExportSlice;
  readonly number: number;
  phase: Phase = 'starting';
  /** True while writes to the slots, and writes without a slot, must wait. */
  holds = false;
  /** The reason why the export failed, or '' if it has not failed. */
  failure = '';
  /** Bytes of keys sent, or about to be. */
  bytes = 0;
  /** The time that it took to measure the search indexes. */
  measuredMs = 0;
  readonly #host: MigrationHost;
  /** The running measurement of {@link #indexBytes}, or null. */
  #measuring: Steps<IndexSize> | null;
  #indexBytes = 0;
  /** The log index of the awaited entry, or 0 if it has not been proposed yet. */
  #index = 0;
  #copy: Copy | null = null;
  #isCopied = false;
  readonly #out = new ByteWriter();
  readonly #loadBuffers: Uint8Array[];
  /** The offset up to which the open batch's effects have been passed to the copy. */
  #passed = 0;
  /** Pieces that the target has not committed yet. The first {@link #sent} of them have been sent. */
  #pieces: SentPiece[] = [];
  #sent = 0;
  #waitingBytes = 0;
  #nextPiece = 1;
  readonly #throttle: Throttle;
  #sentMs = Number.NEGATIVE_INFINITY;
  /** The time of the last acknowledgment, or at which the first piece in flight was sent. */
  #takenMs = 0;
  #receivedMs: number;
  #heldMs = 0;
  /** The digest round of the current phase. */
  #round: DigestRound | null = null;
  #isPrepared = false;

  constructor(
    host: MigrationHost,
    slice: ExportSlice,
    nowMs: number,
    shared: ExportState = new ExportState(),
  ) {
    this.#host = host;
    this.#throttle = shared.throttle;
    this.#loadBuffers = shared.loadBuffers;
    this.#throttle.begin();
    this.slice = slice;
    this.number = host.ledger.nextNumber;
    this.#receivedMs = nowMs;
    this.#measuring = host.measureIndexes(slice);
  }

  /** True while the keys may be neither read nor deleted, because the target must keep an identical copy. */
  get holdsAll(): boolean {
    return this.holds && this.#isPrepared;
  }

  get keys(): number {
    return this.#copy?.keys ?? 0;
  }

  /**
   * Forwards the effects produced since the last call. Called before the open batch is closed or more keys are copied.
   */
  pass(): void {
    const copy = this.#copy;
    if (copy === null || this.phase === 'deciding') return;
    const { effects } = this.#host.keys;
    if (effects.length > this.#passed) {
      copy.forward(effects.bytes, this.#passed, effects.length);
      this.#cut();
    }
    this.#passed = effects.length;
  }

  /** Resets the effect offset after the open batch has been closed. */
  batchClosed(): void {
    this.#passed = 0;
  }

  /** Advances the export. Must be called between execution units. */
  run(nowMs: number): void {
    switch (this.phase) {
      case 'starting':
        if (this.#isMeasured(nowMs)) this.#start();
        break;
      case 'offering':
        this.#sendOrRepeat(nowMs, {
          type: 'offer',
          ...this.#name,
          first: this.slice.first,
          last: this.slice.last,
          epoch: this.#host.ledger.leaving.get(this.number)?.epoch ?? 0,
          ...this.#host.codeFor(this.slice.to),
          isScaleIn: this.slice.isScaleIn,
          indexBytes: this.#indexBytes,
        });
        break;
      case 'copying':
        this.pass();
        this.#copyOn(nowMs);
        this.#sendPieces(nowMs);
        this.#holdWhenNear(nowMs);
        break;
      case 'settling':
        this.pass();
        this.#copyOn(nowMs);
        this.#sendPieces(nowMs);
        this.#prepareWhenCaughtUp(nowMs);
        break;
      case 'deciding':
        this.#decide();
        return;
      case 'over':
        return;
      default:
        unreachable(this.phase);
    }
    this.#checkLimits(nowMs);
  }

  /** Handles a frame from the target. */
  receive(frame: MigrationFrame, nowMs: number): void {
    this.#receivedMs = nowMs;
    this.#round?.receive(frame, nowMs);
    if (frame.type === 'refused') {
      this.#abort(frame.reason);
    } else if (frame.type === 'taken') {
      // A primary of 0.3.0 serves below the baseline level until all its members have been reachable at once.
      if (frame.formatLevel < BASELINE_LEVEL)
        this.#abort(`shard ${this.slice.to} has not reached format level ${BASELINE_LEVEL} yet`);
      else if (this.phase === 'offering') this.#begin();
      else this.#taken(frame.pieces);
    } else if (frame.type === 'prepared' && this.phase === 'settling' && this.#isPrepared) {
      this.phase = 'deciding';
      this.#index = 0;
    }
  }

  get #name(): { readonly from: string; readonly number: number } {
    return { from: this.#host.shard, number: this.number };
  }

  /** Advances the measurement of the search indexes. Returns true if the export may start. */
  #isMeasured(nowMs: number): boolean {
    const step = this.#measuring?.next();
    if (step === undefined) return true;
    if (step.done !== true) {
      this.#host.wake();
      return false;
    }
    this.#measuring = null;
    this.measuredMs = nowMs - this.#receivedMs;
    this.#receivedMs = nowMs;
    this.failure = this.#takeSize(step.value);
    if (this.failure !== '') this.phase = 'over';
    return this.failure === '';
  }

  /** Stores the result of a measurement. Returns why the export must wait for a backfill, or ''. */
  #takeSize({ bytes, isComplete }: IndexSize): string {
    this.#indexBytes = bytes;
    return !isComplete && this.slice.isScaleIn ? SIZE_UNKNOWN : '';
  }

  #start(): void {
    const { ledger, appliedIndex } = this.#host;
    const { number, slice } = this;
    if (this.#index === 0) {
      this.#index = this.#host.propose(encodeMigrationEntry({ op: 'start', number, ...slice }));
      return;
    }
    if (appliedIndex < this.#index) return;
    this.phase = ledger.leaving.has(number) ? 'offering' : 'over';
    if (this.phase === 'over') this.failure = 'the shard no longer owns all of the slots';
    else this.#host.wake();
  }

  #begin(): void {
    const { keys } = this.#host;
    const { first, last } = this.slice;
    this.#copy = keys.copySlots(first, last, this.#out);
    this.#passed = keys.effects.length;
    this.phase = 'copying';
  }

  #copyOn(nowMs: number): void {
    const copy = this.#copy;
    if (copy === null || this.#isCopied || this.#waitingBytes > WINDOW_BYTES) return;
    if (copy.isWaiting === true) return;
    // Skip the throttle while writes are held.
    if (!this.holds && !this.#throttle.allows(nowMs, this.#host.commandCount)) return;
    this.#isCopied = copy.step(LOAD_BYTES, false);
    // Clients may have added documents or indexes since the first measurement.
    if (this.#isCopied) this.#measuring = this.#host.measureIndexes(this.slice);
    this.#cut();
    this.#throttle.copied(this.#pieces.at(-1)?.piece ?? 0, nowMs);
    if (copy.needsWritePause && !this.holds) this.#hold(nowMs);
    // The throttle may allow another load.
    this.#host.wake();
  }

  /** Splits the output into pieces and tags them with the newest batch that they may depend on. */
  #cut(): void {
    const out = this.#out;
    const batch = this.#host.newestBatch;
    const size = Math.max(MIN_PIECE_BYTES, Math.min(this.#host.maxEntryBytes, MAX_PIECE_BYTES));
    for (let at = 0; at < out.length; at += size) {
      const end = Math.min(at + size, out.length);
      const bytes = this.#retain(out.bytes.subarray(at, end));
      const endsEffect = end === out.length;
      this.#pieces.push({ piece: this.#nextPiece++, endsEffect, batch, bytes });
      this.#waitingBytes += bytes.length;
      this.bytes += bytes.length;
    }
    out.clear();
  }

  /** Returns a copy of a piece that stays valid while the piece is in {@link #pieces}. */
  #retain(piece: Uint8Array): Uint8Array {
    if (piece.length < LOAD_BYTES) return piece.slice();
    const buffers = this.#loadBuffers;
    const isFree = ({ buffer }: Uint8Array): boolean =>
      !this.#pieces.some(({ bytes }) => bytes.buffer === buffer);
    if (!buffers.some(isFree) && buffers.length < WINDOW_BYTES / LOAD_BYTES)
      buffers.push(new Uint8Array(MAX_PIECE_BYTES));
    const load = buffers.find(isFree);
    if (load === undefined) return piece.slice();
    load.set(piece);
    return load.subarray(0, piece.length);
  }

  #sendPieces(nowMs: number): void {
    const { committedBatch } = this.#host;
    // Retransmit if no piece has been acknowledged for a while.
    if (this.#sent > 0 && nowMs - this.#takenMs > RETRANSMIT_MS) this.#sent = 0;
    while (this.#sent < this.#pieces.length) {
      const { piece, endsEffect, batch, bytes } = this.#pieces[this.#sent];
      if (batch > committedBatch) return;
      const frame: MigrationFrame = { type: 'piece', ...this.#name, piece, endsEffect, bytes };
      if (!this.#host.send(this.slice.to, frame)) return;
      if (this.#sent === 0) this.#takenMs = nowMs;
      this.#sent++;
    }
  }

  #taken(count: number): void {
    let taken = 0;
    while (taken < this.#pieces.length && this.#pieces[taken].piece <= count) {
      this.#waitingBytes -= this.#pieces[taken].bytes.length;
      taken++;
    }
    if (taken > 0) this.#takenMs = this.#receivedMs;
    this.#throttle.taken(count, this.#receivedMs);
    this.#pieces.splice(0, taken);
    this.#sent = Math.max(0, this.#sent - taken);
  }

  #hold(nowMs: number): void {
    this.holds = true;
    this.#heldMs = nowMs;
  }

  #holdWhenNear(nowMs: number): void {
    if (this.phase !== 'copying') return;
    if (!this.#isCopied || !(this.holds || this.#isDigested(nowMs))) return;
    if (this.#waitingBytes > NEARLY_THERE_BYTES) return;
    this.#round = null;
    this.#hold(nowMs);
    this.phase = 'settling';
    // With no piece in flight, nothing else would trigger a run before the next tick.
    this.#host.wake();
    this.#sentMs = Number.NEGATIVE_INFINITY;
  }

  /** Advances the digest round of the current phase. Returns true when it is complete. */
  #isDigested(nowMs: number): boolean {
    this.#round ??= new DigestRound(this.#host, this.#startOwnPass(), this.slice.to, {
      type: 'digest',
      ...this.#name,
      pieces: this.#nextPiece - 1,
    });
    const isDone = this.#round.run(nowMs);
    this.#heldMs = Math.max(this.#heldMs, this.#round.workedMs);
    return isDone && this.phase !== 'deciding';
  }

  /** The second measurement is part of a digest round, whose frames keep both shards from timing out. */
  #startOwnPass(): Digesting {
    const pass = this.#host.keys.startDigestPass(this.slice.first, this.slice.last);
    return { step: (maxBytes) => this.#isMeasuredAgain() && pass.step(maxBytes) };
  }

  #isMeasuredAgain(): boolean {
    const step = this.#measuring?.next();
    if (step === undefined) return true;
    if (step.done !== true) return false;
    this.#measuring = null;
    const reason = this.#takeSize(step.value);
    if (reason !== '') this.#abort(reason);
    return true;
  }

  /** Sends `prepare` once the target has committed all pieces. */
  #prepareWhenCaughtUp(nowMs: number): void {
    if (!(this.#isPrepared || this.#isDigested(nowMs)) || this.#pieces.length > 0) return;
    const { first, last } = this.slice;
    if (nowMs - this.#sentMs < RETRANSMIT_MS && this.#isPrepared) return;
    const indexCatalog = this.#host.committedCatalog();
    if (indexCatalog === null) return;
    if (!this.#isPrepared) this.#sentMs = Number.NEGATIVE_INFINITY;
    this.#isPrepared = true;
    const { keys, shardTimeMs } = this.#host;
    this.#sendOrRepeat(nowMs, {
      type: 'prepare',
      ...this.#name,
      pieces: this.#nextPiece - 1,
      keys: keys.countOf(first, last),
      digest: keys.digestOf(first, last),
      shardTimeMs,
      indexCatalog,
      captures: this.#host.captureSignature,
      indexBytes: this.#indexBytes,
    });
  }

  #decide(): void {
    const { ledger, appliedIndex } = this.#host;
    const { number } = this;
    const leaving = ledger.leaving.get(number);
    if (leaving?.outcome !== 'undecided') {
      this.phase = 'over';
      this.holds = false;
      return;
    }
    if (this.#index !== 0 && appliedIndex < this.#index) return;
    const op = this.failure === '' ? 'release' : 'abort';
    this.#index = this.#host.propose(encodeMigrationEntry({ op, number }));
  }

  #abort(reason: string): void {
    if (this.phase === 'deciding' || this.phase === 'over' || this.phase === 'starting') return;
    this.failure = reason;
    this.phase = 'deciding';
    this.#index = 0;
  }

  #checkLimits(nowMs: number): void {
    if (this.phase === 'starting') return;
    const { to } = this.slice;
    const longestMs = this.phase === 'settling' ? LONGEST_HOLD_MS : LONGEST_QUIET_MS;
    if (this.holds && nowMs - this.#heldMs > longestMs) {
      this.#abort(`timed out waiting for shard ${to} to take over the slots`);
    } else if (this.#waitingBytes > MAX_WAITING_BYTES) {
      this.#abort(`clients write faster than shard ${to} can import`);
    } else if (nowMs - this.#receivedMs > LONGEST_SILENCE_MS) {
      this.#abort(`shard ${to} does not respond`);
    }
  }

  #sendOrRepeat(nowMs: number, frame: MigrationFrame): void {
    if (nowMs - this.#sentMs < RETRANSMIT_MS) return;
    this.#sentMs = nowMs;
    this.#host.send(this.slice.to, frame);
  }
}
