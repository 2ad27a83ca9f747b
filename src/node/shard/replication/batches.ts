/**
 * Implements group commit. The open batch collects effects while earlier batches are being replicated. It is then
 * closed, which means proposed to Raft, and is in flight until it is committed.
 *
 * Batches are numbered from 1 for the life of the process. A reply waits for a batch number, not for a log index,
 * because a batch gets its indexes only when it closes, and a large batch takes several entries.
 *
 * Invariants:
 * - The number increases by one with each closed batch. In-flight batches are ordered by number, index and term.
 * - A batch is committed only when its last entry is committed *in the term that proposed it*. An entry of another term
 *   at that index means that another leader has replaced the batch.
 * - Every effect that this member executed as primary is in the open batch, in flight or committed, unless it is
 *   discarded after a step-down.
 */
import { ByteWriter } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { encodeEffects, FIRST_PART, KIND_EFFECTS, LAST_PART } from '#storage/feed/payload.ts';

/** The part of Raft that {@link Batches} uses. */
export interface Proposer {
  readonly term: number;
  /** Copies `payload`. */
  propose(kind: number, payload: Uint8Array, nowMs: number): number;
}

interface InFlight {
  readonly number: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly term: number;
  readonly bytes: number;
  /** The monotonic time of its first effect. */
  readonly sinceMs: number;
}

/** The number of recent batches whose last index is kept; a power of two. Older batches use a later batch's index. */
const RECENT = 1024;

export class Batches {
  /** The number of the open batch, which receives new effects. */
  openNumber = 1;
  /** Every batch up to this number is committed. */
  committedNumber = 0;
  /** A reply waits for the open batch, so it must be logged even if it has no effects. */
  awaited = false;
  /** Bytes of effects closed and not committed. */
  inFlightBytes = 0;
  /** Monotonic time at which the last batch was closed. */
  closedMs = Number.NEGATIVE_INFINITY;
  readonly #maxEntryBytes: number;
  /** The last index of each recent batch, by its number. */
  readonly #lastIndexes = new Float64Array(RECENT);
  /** The payload that is being proposed. */
  readonly #payload = new ByteWriter();
  #inFlight: InFlight[] = [];
  /** The `sinceMs` of the open batch; infinite if no effects were noted in it. */
  #openSinceMs = Number.POSITIVE_INFINITY;

  /** @param maxEntryBytes the maximum bytes of effects in one entry; larger units are logged in parts. */
  constructor(maxEntryBytes: number) {
    this.#maxEntryBytes = maxEntryBytes;
  }

  /** Returns the number of the newest batch with effects, including the open batch if it is not empty. */
  newestNumber(openBytes: number): number {
    return openBytes > 0 ? this.openNumber : this.openNumber - 1;
  }

  /** The number before the oldest batch in flight. */
  get numberBeforeInFlight(): number {
    return (this.#inFlight[0]?.number ?? this.openNumber) - 1;
  }

  /**
   * Returns the last log index of batch `number`: 0 for batch 0, Infinity for the open batch, and a later index for a
   * very old batch.
   */
  lastIndexOf(number: number): number {
    if (number === 0) return 0;
    if (number >= this.openNumber) return Number.POSITIVE_INFINITY;
    return this.#lastIndexes[Math.max(number, this.openNumber - RECENT) % RECENT];
  }

  /** Records that the open batch has had effects since `nowMs` at the latest. */
  noteEffects(nowMs: number): void {
    if (this.#openSinceMs > nowMs) this.#openSinceMs = nowMs;
  }

  /** Records that the open batch has no effects and that no reply waits for it. */
  noteNoEffects(): void {
    this.awaited = false;
    this.#openSinceMs = Number.POSITIVE_INFINITY;
  }

  /** Monotonic time of the oldest effect noted that is not committed; infinite when there is none. */
  get oldestMs(): number {
    return this.#inFlight[0]?.sinceMs ?? this.#openSinceMs;
  }

  get inFlightCount(): number {
    return this.#inFlight.length;
  }

  /**
   * Proposes the effects as one batch and clears them. Returns false and leaves them untouched if Raft accepts no
   * proposals, because this member is no longer the leader or is transferring leadership.
   */
  close(proposer: Proposer, effects: ByteWriter, shardTimeMs: number, nowMs: number): boolean {
    invariant(effects.length > 0 || this.awaited, 'a proposed batch has effects or is awaited');
    const { term } = proposer;
    const payload = this.#payload;
    const size = effects.length;
    let firstIndex = 0;
    let lastIndex = 0;
    let start = 0;
    do {
      const end = Math.min(start + this.#maxEntryBytes, size);
      const flags = (start === 0 ? FIRST_PART : 0) | (end === size ? LAST_PART : 0);
      payload.clear();
      encodeEffects(payload, shardTimeMs, flags, effects.bytes, start, end);
      const index = proposer.propose(KIND_EFFECTS, payload.written, nowMs);
      if (index === 0) {
        invariant(start === 0, 'Raft must not refuse a proposal between the parts of one batch');
        return false;
      }
      invariant(lastIndex === 0 || index === lastIndex + 1, 'the parts of a batch are contiguous');
      if (firstIndex === 0) firstIndex = index;
      lastIndex = index;
      start = end;
    } while (start < size);
    const sinceMs = Math.min(this.#openSinceMs, nowMs);
    this.#openSinceMs = Number.POSITIVE_INFINITY;
    this.#inFlight.push({
      number: this.openNumber,
      firstIndex,
      lastIndex,
      term,
      bytes: size,
      sinceMs,
    });
    this.inFlightBytes += size;
    this.closedMs = nowMs;
    this.#lastIndexes[this.openNumber % RECENT] = lastIndex;
    this.openNumber++;
    this.awaited = false;
    effects.clear();
    return true;
  }

  /**
   * Classifies a committed entry against the batches in flight. It is `executed` if it belongs to one of them, so its
   * effects are already in the keyspace. It is `lost` if another leader has replaced one of their entries, and
   * otherwise `foreign`.
   *
   * Entries of other kinds can appear between batches. An entry of a later term before a batch also means that the
   * batch is lost, because terms never decrease along the log.
   */
  classify(index: number, term: number): 'executed' | 'lost' | 'foreign' {
    const head = this.#inFlight[0];
    if (head === undefined) return 'foreign';
    if (term > head.term) return 'lost';
    if (index < head.firstIndex) return 'foreign';
    invariant(
      index <= head.lastIndex,
      'committed entries are classified in order, with advance() after each',
    );
    return head.term === term ? 'executed' : 'lost';
  }

  /** Records that the entries up to `index` are committed and `executed`. Returns true if this completes a batch. */
  advance(index: number): boolean {
    let finished = 0;
    for (const batch of this.#inFlight) {
      if (batch.lastIndex > index) break;
      this.inFlightBytes -= batch.bytes;
      this.committedNumber = batch.number;
      finished++;
    }
    if (finished > 0) this.#inFlight.splice(0, finished);
    return finished > 0;
  }

  /** Drops the batches in flight, because the keyspace is rebuilt from the log alone. */
  abandon(): void {
    this.#inFlight = [];
    this.inFlightBytes = 0;
    this.noteNoEffects();
    this.committedNumber = this.openNumber;
    // No reply waits for this batch, but `lastIndexOf` may later use it for older batches.
    this.#lastIndexes[this.openNumber % RECENT] = this.lastIndexOf(this.openNumber - 1);
    this.openNumber++;
  }
}
