/**
 * Runs the requests about following. It holds each result, including a refusal, until the state that the request saw
 * is committed and the lease is valid, also with `durability: async`.
 */
import { InvariantError } from '#base/invariant.ts';
import { FollowingRefusal } from '#storage/following/refusals.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { FollowingHost } from '#node/shard/clients/serving-view.ts';
import { FollowingOperations } from './operations.ts';

export type Operation<T> = (operations: FollowingOperations) => T;

interface PendingResult {
  readonly batch: number;
  readonly term: number;
  readonly settle: (refusal: FollowingRefusal | null) => void;
}

export class FollowingRequests {
  readonly #member: MemberState;
  readonly #operations: FollowingOperations;
  readonly #wake: () => void;
  readonly #pending: PendingResult[] = [];

  constructor(member: MemberState, host: FollowingHost, wake: () => void) {
    this.#member = member;
    this.#operations = new FollowingOperations(member, host);
    this.#wake = wake;
  }

  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  run<T>(operation: Operation<T>, done: (result: T | FollowingRefusal) => void): void {
    const { state, keyspace, raft } = this.#member;
    if (state !== 'primary') {
      done(new FollowingRefusal('NotPrimary', 'this member is not the primary'));
      return;
    }
    const result = this.#attempt(operation);
    // A refused unit may have started a reload, after which its reason would be replaced by `OutcomeUnknown`.
    if (this.#member.parking) {
      done(result);
      return;
    }
    this.#pending.push({
      batch: keyspace.following.uncommittedBatch,
      term: raft.term,
      settle: (refusal) => done(refusal ?? result),
    });
    this.#wake();
  }

  /** Call after each update of the member's role. */
  poll(): void {
    const member = this.#member;
    if (this.#operations.continueDigest()) this.#wake();
    while (this.#pending.length > 0) {
      const { batch, term, settle } = this.#pending[0];
      const isPrimary = member.state === 'primary' && member.raft.term === term;
      if (isPrimary && (batch > member.batches.committedNumber || !member.leaseHolds())) return;
      this.#pending.shift();
      settle(
        isPrimary
          ? null
          : new FollowingRefusal('OutcomeUnknown', 'this member is no longer the primary'),
      );
    }
  }

  #attempt<T>(operation: Operation<T>): T | FollowingRefusal {
    if (this.#member.parking)
      return new FollowingRefusal('Busy', 'a switchover or reload is in progress; retry');
    try {
      return operation(this.#operations);
    } catch (error) {
      if (error instanceof FollowingRefusal) return error;
      // The unit may be half applied, so the member must stop before it logs the open batch.
      throw new InvariantError(`a following request failed: ${String(error)}`);
    }
  }
}
