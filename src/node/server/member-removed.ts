/** Defines the error with which a member that was removed from its shard ends its process. */

/** The removal is not a fault, but the process must restart. */
export class MemberRemovedError extends Error {
  readonly code = 'SET_ASIDE';

  constructor(memberId: string) {
    super(
      `member ${memberId} was removed from its shard; archiving its log and restarting with a new memberId`,
    );
  }
}
