/**
 * Makes the source and the target of a slot migration compute the digest of the migrating keys ahead of time,
 * concurrently and in small steps. One such computation on both shards is a round. The shards compare their digests
 * before the slots change owner, and without a round that comparison would stall clients. The comparison computes
 * whatever a round has left undone. The source also measures its search indexes in a round (slot-export.ts).
 */
import type { Digests, MigrationFrame } from './frames.ts';
import type { Digesting, MigrationHost } from './host.ts';
import { RETRANSMIT_MS } from './timing.ts';

/** Bytes digested in one step, before clients are served again. */
const STEP_BYTES = 256 * 1024;
/** The timeout for the target's first reply. A round is only an optimization, so a lost frame must not delay it. */
const ANSWER_MS = 20;
/** The timeout after the target has reported that it is still digesting. */
const TRUSTED_MS = 1000;

/** Runs one step and schedules the next. Returns true if the digest is complete. */
export function stepDigest(host: MigrationHost, digesting: Digesting): boolean {
  if (digesting.step(STEP_BYTES)) return true;
  host.wake();
  return false;
}

/** One round of digesting on both shards, driven by the source. */
export class DigestRound {
  /** The time of the last known progress on either shard. */
  workedMs = Number.NEGATIVE_INFINITY;
  readonly #host: MigrationHost;
  readonly #own: Digesting;
  readonly #to: string;
  readonly #request: Digests;
  #askedMs = Number.NEGATIVE_INFINITY;
  #awaitedUntilMs = Number.NEGATIVE_INFINITY;
  #isTargetDone = false;

  constructor(host: MigrationHost, own: Digesting, to: string, request: Digests) {
    this.#host = host;
    this.#own = own;
    this.#to = to;
    this.#request = request;
  }

  /** Returns true when neither shard is still digesting. If the digest takes only one step, the target is not asked. */
  run(nowMs: number): boolean {
    if (!stepDigest(this.#host, this.#own)) this.workedMs = nowMs;
    else if (this.#isTargetDone || nowMs > this.#awaitedUntilMs) return true;
    if (nowMs - this.#askedMs >= RETRANSMIT_MS) {
      if (this.#awaitedUntilMs === Number.NEGATIVE_INFINITY)
        this.#awaitedUntilMs = nowMs + ANSWER_MS;
      this.#askedMs = nowMs;
      this.#host.send(this.#to, this.#request);
    }
    return false;
  }

  receive(frame: MigrationFrame, nowMs: number): void {
    if (frame.type !== 'digesting' && frame.type !== 'digested') return;
    const hasAll = frame.pieces >= this.#request.pieces;
    if (frame.type === 'digested') this.#isTargetDone ||= hasAll;
    else this.#awaitedUntilMs = nowMs + TRUSTED_MS;
    // A target that cannot commit the pieces is not making progress.
    if (hasAll) this.workedMs = nowMs;
  }
}
