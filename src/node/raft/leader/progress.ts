/**
 * Tracks a leader's view of one follower's log, and the flow control for sending to it. Only the methods below change
 * the replication state.
 *
 *   probe ──accepted──► replicate        probe: one append at a time, to find where the logs match
 *     ▲                  │     ▲         replicate: entries are pipelined ahead of their acknowledgments,
 *     └──────rejected────┘     │                    up to a limit of bytes in flight
 *                          accepted
 *   either ──`next` is compacted──► snapshot         snapshot: the leader offers a snapshot instead of entries
 *
 * Invariants: match < next; match never decreases unless the follower lost its log; bytesInFlight is the sum over the
 * appends in flight; appends are counted as in flight only in the replicate state.
 */
import { invariant } from '#base/invariant.ts';

export class Progress {
  readonly id: string;
  voter: boolean;
  state: 'probe' | 'replicate' | 'snapshot' = 'probe';
  /** The highest index up to which the follower's durable log is known to match the leader's. */
  match = 0;
  /** The next index to send. */
  next: number;
  /** The time of the follower's last reply in this term. */
  lastContactMs: number;
  /** The latest send time that the follower has acknowledged. */
  ackedSentMs = -Infinity;
  /** The latest send time that the follower's heartbeat thread has acknowledged. */
  threadHeartbeatSentMs = -Infinity;
  /** The free disk space that the follower last reported, or Infinity before its first report. */
  freeBytes = Infinity;
  /** The commit index last sent to the follower in an append or commit message. */
  sentCommit = 0;
  /** Until this time the follower serves reads, so it is sent each new commit index immediately. */
  readersUntilMs = -Infinity;
  /** In the probe and snapshot states: an append or offer is in flight. Wait for its reply or a heartbeat reply. */
  waiting = false;
  /** In the snapshot state, the index of the offered snapshot. Otherwise 0. */
  offeredIndex = 0;
  /** An empty append is due, to detect whether the appends in flight were lost. */
  emptyAppendDue = false;
  /** No append has carried the commit index by this tick, so it is due in a separate message. */
  commitDue = false;
  /** The follower rejected entries that it had acknowledged. For this term it gets no entries and its match is 0. */
  lostLog = false;
  /** In the replicate state: new entries are collected for a later append (`deferral.ts`). */
  deferred = false;
  /** The bytes of committed entries that may still be sent in this iteration of the host (`catch-up.ts`). */
  catchUpBytes = Infinity;
  bytesInFlight = 0;
  /** The time at which `match` last increased. */
  #matchKnownMs = -Infinity;
  #offeredMs = -Infinity;
  /** Appends in flight: last index and bytes of each, from #inFlightHead on. */
  #inFlight: { readonly lastIndex: number; readonly bytes: number }[] = [];
  #inFlightHead = 0;

  constructor(id: string, voter: boolean, next: number, nowMs: number) {
    this.id = id;
    this.voter = voter;
    this.next = next;
    this.lastContactMs = nowMs;
  }

  /** Records a reply in the current term. */
  contact(nowMs: number, freeBytes: number): void {
    this.lastContactMs = nowMs;
    this.freeBytes = freeBytes;
  }

  /**
   * Records that the follower or its heartbeat thread acknowledged a message sent at `sentMs` in this leader's term.
   */
  acked(sentMs: number): void {
    this.ackedSentMs = Math.max(this.ackedSentMs, sentMs);
    this.lastContactMs = Math.max(this.lastContactMs, sentMs);
  }

  /** Records that the follower needs compacted entries and was offered the snapshot that ends at `index`. */
  offered(index: number, nowMs: number): void {
    invariant(this.match < index, 'an offered snapshot must be ahead of the follower');
    this.#enterState('snapshot', this.next);
    this.waiting = true;
    this.offeredIndex = index;
    this.#offeredMs = nowMs;
  }

  /** Records that the entries up to `lastIndex` were sent in the replicate state. */
  sent(lastIndex: number, bytes: number): void {
    invariant(this.state === 'replicate', 'entries can be pipelined only in the replicate state');
    this.next = lastIndex + 1;
    this.bytesInFlight += bytes;
    this.#inFlight.push({ lastIndex, bytes });
  }

  /** Records that the follower has the leader's log up to `index` on disk. Returns true if `match` increased. */
  accepted(index: number, nowMs: number): boolean {
    if (this.lostLog) return false;
    const advanced = index > this.match;
    if (advanced) {
      this.match = index;
      this.#matchKnownMs = nowMs;
    }
    if (this.state !== 'replicate') {
      // Even a stale reply shows that the logs match up to `match`.
      this.#enterState('replicate', this.match + 1);
    } else if (this.next <= this.match) {
      this.next = this.match + 1;
    }
    this.#release();
    return advanced;
  }

  /**
   * Records that the follower rejected an append after `prevIndex` that was sent at `sentMs`. `agree` is the highest
   * index at which the logs can match. Stale rejections are ignored.
   */
  refused(prevIndex: number, agree: number, sentMs: number): void {
    if (prevIndex <= this.match) {
      // The append was sent after `match` was acknowledged, so a rejection means that the follower lost entries.
      if (this.match > 0 && sentMs > this.#matchKnownMs) this.#markLogLost();
      return;
    }
    if (this.state === 'snapshot') return;
    if (this.state === 'probe' && prevIndex !== this.next - 1) return;
    this.#enterState('probe', Math.max(Math.min(prevIndex, agree + 1), this.match + 1));
  }

  /** Records a reply to the heartbeat of `sentMs`. An append or offer that has no reply yet may have been lost. */
  heartbeatAnswered(sentMs: number): void {
    if (this.state === 'probe') this.waiting = false;
    else if (this.state === 'snapshot') this.waiting = sentMs <= this.#offeredMs;
    else if (this.match < this.next - 1) this.emptyAppendDue = true;
  }

  #enterState(state: 'probe' | 'replicate' | 'snapshot', next: number): void {
    this.state = state;
    this.next = next;
    this.waiting = false;
    this.deferred = false;
    this.offeredIndex = 0;
    this.emptyAppendDue = false;
    this.bytesInFlight = 0;
    this.#inFlight = [];
    this.#inFlightHead = 0;
  }

  #markLogLost(): void {
    this.match = 0;
    this.#enterState('probe', this.next);
    this.lostLog = true;
  }

  /** Removes the appends that `match` covers from the in-flight list. */
  #release(): void {
    const flights = this.#inFlight;
    let head = this.#inFlightHead;
    while (head < flights.length && flights[head].lastIndex <= this.match) {
      this.bytesInFlight -= flights[head].bytes;
      head++;
    }
    if (head === flights.length) {
      flights.length = 0;
      head = 0;
    } else if (head >= 64 && head * 2 >= flights.length) {
      flights.splice(0, head);
      head = 0;
    }
    this.#inFlightHead = head;
  }
}
