/**
 * Defines the Raft hard state (term, vote and a hint of the commit index), which a member keeps across a crash in
 * addition to its log. A message that depends on the term or vote is not sent until they are durable (rule R7 in
 * ./SPEC.md).
 */

export type { Membership } from './membership.ts';

/** The latest term that this member has seen, and its vote in that term. */
export interface HardState {
  /** The latest term seen, or 0 before the first election. Never decreases. */
  readonly term: number;
  /** The member that this member voted for in `term`, or '' if it has not voted. */
  readonly vote: string;
  /**
   * The commit hint: all entries up to this index were committed and locally durable when it was written. It may lag
   * far behind; the member learns the actual commit index from the leader.
   */
  readonly commit: number;
}
