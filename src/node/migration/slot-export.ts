/**
 * One range of slots on its way to another shard, at the primary that sends it. It ends with a verdict in this shard's
 * log, and with this primary: the next one finds what is undecided, and keeps the slots.
 *
 *     starting → offering → copying → settling → deciding → over
 *
 * Keys are copied while clients write to them. What they write to a key that was copied already is sent behind it; so
 * what has arrived there is at any time what these keys were here at one moment. In the end writes to the slots are
 * held back until the verdict is applied, and reads too once the target was asked whether it has the same: a key whose
 * time ends then is gone for nobody who has not the later time of the other shard.
 *
 * Both ends digest the keys before writes are held back, and after that what has changed meanwhile (digest-round.ts).
 *
 * Nothing leaves before the batch is committed that it is from.
 */
import { ByteWriter } from '#base/bytes.ts';
import { unreachable } from '#base/invariant.ts';
import { DigestRound } from './digest-round.ts';
import { encodeMoveEntry, type Span } from './entries.ts';
import type { MoveFrame } from './frames.ts';
import type { Copy, MoveHost } from './host.ts';
import { Throttle } from './throttle.ts';
import { SAID_AGAIN_MS } from './timing.ts';

/** Bytes of keys that are copied at a time. */
const LOAD_BYTES = 256 * 1024;
/** Longest piece. */
const PIECE_BYTES = 128 * 1024;
/** Nothing is copied while the target has more than this to commit. */
const WINDOW_BYTES = 2 * 1024 * 1024;
/** Clients write faster than that is taken there. */
const MOST_WAITING_BYTES = 64 * 1024 * 1024;
/** Writes are held back when no more than this is on its way. */
const NEARLY_THERE_BYTES = 256 * 1024;
/** They are held back for no longer before it is given up, counted from when the keys are digested. */
const LONGEST_HOLD_MS = 2000;
/** The same while a large value is copied that changes all the time. */
const LONGEST_QUIET_MS = 5000;
/** The target does not answer. */
const LONGEST_SILENCE_MS = 10_000;

type Phase = 'starting' | 'offering' | 'copying' | 'settling' | 'deciding' | 'over';

interface SentPiece {
  readonly piece: number;
  readonly isWhole: boolean;
  /** It leaves when this batch is committed. */
  readonly batch: number;
  readonly bytes: Uint8Array;
}

export interface Order extends Span {
  readonly to: string;
}

export class Departure {
  readonly order: Order;
  readonly number: number;
  phase: Phase = 'starting';
  /** Writes to the slots wait, and those that name none. */
  holds = false;
  /** Why the slots stay; '' while it is not known, or they do not. */
  failure = '';
  /** Bytes of keys sent, or about to be. */
  bytes = 0;
  readonly #host: MoveHost;
  /** The entry that is waited for; 0: it is not proposed yet. */
  #index = 0;
  #copy: Copy | null = null;
  #isCopied = false;
  readonly #out = new ByteWriter();
  /** Effects of the open batch up to here have been looked at. */
  #passed = 0;
  /** What the target has not committed yet, the first {@link #sent} of it sent. */
  #pieces: SentPiece[] = [];
  #sent = 0;
  #waitingBytes = 0;
  #nextPiece = 1;
  readonly #throttle = new Throttle();
  #saidMs = Number.NEGATIVE_INFINITY;
  /** When pieces were taken last, or the first was sent of those that are on their way. */
  #takenMs = 0;
  #heardMs: number;
  #heldMs = 0;
  /** That of this phase. */
  #round: DigestRound | null = null;
  #isPrepared = false;

  constructor(host: MoveHost, order: Order, nowMs: number) {
    this.#host = host;
    this.order = order;
    this.number = host.ledger.nextNumber;
    this.#heardMs = nowMs;
  }

  /** Nobody may look at the keys any more, nor delete them: the target has them as they are now. */
  get holdsAll(): boolean {
    return this.holds && this.#isPrepared;
  }

  get keys(): number {
    return this.#copy?.keys ?? 0;
  }

  /** Effects were made since the last call, and the open batch is about to be closed, or keys to be copied. */
  pass(): void {
    const copy = this.#copy;
    if (copy === null || this.phase === 'deciding') return;
    const { effects } = this.#host.keys;
    if (effects.length > this.#passed) {
      copy.pass(effects.bytes, this.#passed, effects.length);
      this.#cut();
    }
    this.#passed = effects.length;
  }

  /** The open batch was closed: effects are counted from 0 again. */
  batchClosed(): void {
    this.#passed = 0;
  }

  /** Does what can be done now; between units, never while one runs. */
  run(nowMs: number): void {
    switch (this.phase) {
      case 'starting':
        this.#start();
        break;
      case 'offering':
        this.#say(nowMs, {
          type: 'offer',
          ...this.#name,
          first: this.order.first,
          last: this.order.last,
          epoch: this.#host.ledger.leaving.get(this.number)?.epoch ?? 0,
          libraries: this.#host.librariesFor(this.order.to),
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
        this.#prepareWhenLevel(nowMs);
        break;
      case 'deciding':
        this.#decide();
        return;
      case 'over':
        return;
      default:
        unreachable(this.phase);
    }
    this.#judge(nowMs);
  }

  /** The target has said something about this move. */
  heard(frame: MoveFrame, nowMs: number): void {
    this.#heardMs = nowMs;
    this.#round?.heard(frame, nowMs);
    if (frame.type === 'refused') {
      this.#giveUp(frame.reason);
    } else if (frame.type === 'taken') {
      if (this.phase === 'offering') this.#begin();
      else this.#taken(frame.pieces);
    } else if (frame.type === 'prepared' && this.phase === 'settling' && this.#isPrepared) {
      this.phase = 'deciding';
      this.#index = 0;
    }
  }

  get #name(): { readonly from: string; readonly number: number } {
    return { from: this.#host.shard, number: this.number };
  }

  #start(): void {
    const { ledger, appliedIndex } = this.#host;
    const { number, order } = this;
    if (this.#index === 0) {
      this.#index = this.#host.propose(encodeMoveEntry({ op: 'start', number, ...order }));
      return;
    }
    if (appliedIndex < this.#index) return;
    this.phase = ledger.leaving.has(number) ? 'offering' : 'over';
    if (this.phase === 'over') this.failure = 'the slots are not all here any more';
  }

  #begin(): void {
    const { keys } = this.#host;
    const { first, last } = this.order;
    this.#copy = keys.copySlots(first, last, this.#out);
    this.#passed = keys.effects.length;
    this.phase = 'copying';
  }

  #copyOn(nowMs: number): void {
    const copy = this.#copy;
    if (copy === null || this.#isCopied || this.#waitingBytes > WINDOW_BYTES) return;
    // while writes wait for it, the sooner the better
    if (!this.holds && !this.#throttle.allows(nowMs)) return;
    this.#isCopied = copy.step(LOAD_BYTES);
    this.#cut();
    this.#throttle.copied(this.#pieces.at(-1)?.piece ?? 0, nowMs);
    if (copy.wantsQuiet && !this.holds) this.#hold(nowMs);
  }

  /** Makes pieces of what has been written; they leave with the newest batch that they may be from. */
  #cut(): void {
    const out = this.#out;
    const batch = this.#host.newestBatch;
    for (let at = 0; at < out.length; at += PIECE_BYTES) {
      const end = Math.min(at + PIECE_BYTES, out.length);
      const bytes = out.bytes.slice(at, end);
      const isWhole = end === out.length;
      this.#pieces.push({ piece: this.#nextPiece++, isWhole, batch, bytes });
      this.#waitingBytes += bytes.length;
      this.bytes += bytes.length;
    }
    out.clear();
  }

  #sendPieces(nowMs: number): void {
    const { committedBatch } = this.#host;
    // nothing was taken for a while: what was sent may be lost
    if (this.#sent > 0 && nowMs - this.#takenMs > SAID_AGAIN_MS) this.#sent = 0;
    while (this.#sent < this.#pieces.length) {
      const { piece, isWhole, batch, bytes } = this.#pieces[this.#sent];
      if (batch > committedBatch) return;
      const frame: MoveFrame = { type: 'piece', ...this.#name, piece, isWhole, bytes };
      if (!this.#host.send(this.order.to, frame)) return;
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
    if (taken > 0) this.#takenMs = this.#heardMs;
    this.#throttle.taken(count, this.#heardMs);
    this.#pieces.splice(0, taken);
    this.#sent = Math.max(0, this.#sent - taken);
  }

  #hold(nowMs: number): void {
    this.holds = true;
    this.#heldMs = nowMs;
  }

  #holdWhenNear(nowMs: number): void {
    if (!this.#isCopied || !(this.holds || this.#isDigested(nowMs))) return;
    if (this.#waitingBytes > NEARLY_THERE_BYTES) return;
    this.#round = null;
    this.#hold(nowMs);
    this.phase = 'settling';
    // when no piece is on its way, nothing else comes before the next tick
    this.#host.wake();
    this.#saidMs = Number.NEGATIVE_INFINITY;
  }

  /** Goes on with the round of this phase. */
  #isDigested(nowMs: number): boolean {
    const { first, last, to } = this.order;
    this.#round ??= new DigestRound(this.#host, this.#host.keys.digestAhead(first, last), to, {
      type: 'digest',
      ...this.#name,
      pieces: this.#nextPiece - 1,
    });
    const isDone = this.#round.run(nowMs);
    this.#heldMs = Math.max(this.#heldMs, this.#round.workedMs);
    return isDone;
  }

  /** All is there: asks whether it is the same. */
  #prepareWhenLevel(nowMs: number): void {
    if (!(this.#isPrepared || this.#isDigested(nowMs)) || this.#pieces.length > 0) return;
    const { first, last } = this.order;
    if (nowMs - this.#saidMs < SAID_AGAIN_MS && this.#isPrepared) return;
    if (!this.#isPrepared) this.#saidMs = Number.NEGATIVE_INFINITY;
    this.#isPrepared = true;
    const { keys, shardTimeMs } = this.#host;
    this.#say(nowMs, {
      type: 'prepare',
      ...this.#name,
      pieces: this.#nextPiece - 1,
      keys: keys.countOf(first, last),
      digest: keys.digestOf(first, last),
      shardTimeMs,
    });
  }

  #decide(): void {
    const { ledger, appliedIndex } = this.#host;
    const { number } = this;
    const leaving = ledger.leaving.get(number);
    if (leaving?.verdict !== 'undecided') {
      this.phase = 'over';
      this.holds = false;
      return;
    }
    if (this.#index !== 0 && appliedIndex < this.#index) return;
    const op = this.failure === '' ? 'release' : 'abort';
    this.#index = this.#host.propose(encodeMoveEntry({ op, number }));
  }

  #giveUp(reason: string): void {
    if (this.phase === 'deciding' || this.phase === 'over' || this.phase === 'starting') return;
    this.failure = reason;
    this.phase = 'deciding';
    this.#index = 0;
  }

  #judge(nowMs: number): void {
    if (this.phase === 'starting') return;
    const { to } = this.order;
    const longestMs = this.phase === 'settling' ? LONGEST_HOLD_MS : LONGEST_QUIET_MS;
    if (this.holds && nowMs - this.#heldMs > longestMs) {
      this.#giveUp(`shard ${to} took too long to take over`);
    } else if (this.#waitingBytes > MOST_WAITING_BYTES) {
      this.#giveUp(`clients write faster than shard ${to} can follow`);
    } else if (nowMs - this.#heardMs > LONGEST_SILENCE_MS) {
      this.#giveUp(`shard ${to} does not answer`);
    }
  }

  #say(nowMs: number, frame: MoveFrame): void {
    if (nowMs - this.#saidMs < SAID_AGAIN_MS) return;
    this.#saidMs = nowMs;
    this.#host.send(this.order.to, frame);
  }
}
