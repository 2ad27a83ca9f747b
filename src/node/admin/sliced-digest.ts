/**
 * Computes the digest of a member's keyspace in short steps, for GET /v1/digest. Hashing a large keyspace in one call
 * would stall commands and heartbeats for minutes.
 *
 * Passes refresh the cached digests of changed slots. The digest is read only when a whole pass fits into one step, so
 * that nothing is left to hash. The cache keeps the work of an attempt that gives up.
 */
import { setImmediate as nextIteration } from 'node:timers/promises';
import type { Member } from '#node/shard/member.ts';

/** About a millisecond of hashing. */
const STEP_BYTES = 1 << 20;
/** The step that follows a complete pass is longer, so that it can catch up with moderate writes. */
const FINAL_STEP_BYTES = 16 << 20;
const MAX_PASSES = 3;

type Digested = Pick<Member, 'digest' | 'rebuilding'> & {
  readonly keyspace: Pick<Member['keyspace'], 'startDigestPass'>;
  readonly gate: Pick<Member['gate'], 'isLocked'>;
};
type Result = ReturnType<Member['digest']>;

export class SlicedDigest {
  readonly #member: Digested;
  #running: Promise<Result> | null = null;

  constructor(member: Digested) {
    this.#member = member;
  }

  /** Resolves to null if the keyspace changes too quickly or is not readable. Concurrent callers share one attempt. */
  compute(): Promise<Result> {
    this.#running ??= this.#attempt().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  async #attempt(): Promise<Result> {
    const member = this.#member;
    for (let passes = 0; this.#isReadable; passes++) {
      const pass = member.keyspace.startDigestPass();
      if (pass.step(passes === 0 ? STEP_BYTES : FINAL_STEP_BYTES)) return member.digest();
      if (passes === MAX_PASSES) break;
      do await nextIteration();
      while (this.#isReadable && !pass.step(STEP_BYTES));
    }
    return null;
  }

  /** False while a snapshot is loaded or a long command is suspended. */
  get #isReadable(): boolean {
    return !this.#member.rebuilding && !this.#member.gate.isLocked;
  }
}
