/** The error type of management operations. Each front end maps the codes to its own exit or status codes. */

export type ManagementErrorCode =
  /** An argument names no suitable shard or member, or is empty. */
  | 'invalid-argument'
  /** The object to create fails validation. */
  | 'invalid-spec'
  /** A restore has no spec to copy, so the caller must name an ACL or a cluster to copy. */
  | 'acl-required'
  | 'not-found'
  /** The cluster exists only in other namespaces. */
  | 'wrong-namespace'
  /** The required data cannot be read. */
  | 'unavailable'
  | 'already-exists'
  /** The state of the object does not allow the operation. */
  | 'invalid-state'
  /** The operation reported no result in time. It may still complete. */
  | 'timeout'
  | 'failed';

/** An expected failure. The message is written for users and mentions no flag of any front end. */
export class ManagementError extends Error {
  override readonly name = 'ManagementError';
  readonly code: ManagementErrorCode;
  /** The cluster whose status explains the failure, or '' if the message is sufficient. */
  readonly cluster: string;

  constructor(code: ManagementErrorCode, message: string, cluster = '') {
    super(message);
    this.code = code;
    this.cluster = cluster;
  }
}
