/** Errors of admin API requests. Error codes that the member returns are passed on unchanged. */

/**
 * Codes that the client assigns. Any other code comes from the member (`NotPrimary`, `Stale`, …).
 *
 * - `Unreachable`: the connection failed or broke. A mutating request may have taken effect.
 * - `DeadlineExceeded`: no complete response in time. A mutating request may have taken effect.
 * - `NotTheMember`: the server did not prove that it is a member of the cluster. Nothing was sent.
 * - `MalformedReply`: the response is not the JSON that this version expects.
 * - `MemberTooOld`: the status has a version below the baseline. `details.hasData` is true if the member has opened the
 *   data of a shard.
 */
export type LinkErrorCode =
  'Unreachable' | 'DeadlineExceeded' | 'NotTheMember' | 'MalformedReply' | 'MemberTooOld';

export class NodeClientError extends Error {
  override readonly name = 'NodeClientError';
  readonly code: string;
  /** HTTP status; 0 if there was no response. */
  readonly status: number;
  /** The rest of the member's error object (for `NotPrimary`: `primary`, a memberId or empty). */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    code: string,
    message: string,
    options: { status?: number; details?: Record<string, unknown>; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.status = options.status ?? 0;
    this.details = options.details ?? {};
  }
}

/** True if the member rejected the request permanently, so that a retry cannot succeed. `Busy` is temporary. */
export function isPermanentRefusal(error: unknown): error is NodeClientError {
  return error instanceof NodeClientError && error.status === 409 && error.code !== 'Busy';
}

/** True if the member could not be reached, so that a later retry may succeed. */
export function isUnreachable(error: unknown): boolean {
  return (
    error instanceof NodeClientError &&
    (error.code === 'Unreachable' || error.code === 'DeadlineExceeded')
  );
}
