/** Defines why a shard refuses a request about following. A refused request has changed nothing. */

/** The HTTP status of each code. After 503, the caller repeats the request. */
export const REFUSAL_STATUS = {
  NotPrimary: 409,
  /** The shard is promoted, or is in another epoch. */
  NotFollowing: 409,
  Stopped: 409,
  /** The stream is at another offset. The caller reads the state and resumes from there. */
  WrongPosition: 409,
  /** The unit is malformed or does not fit the data. */
  UnitRefused: 409,
  /** The unit or its effects exceed the member's limit. Smaller units may succeed. */
  TooLarge: 413,
  Busy: 503,
  OutOfMemory: 503,
  DiskFull: 503,
  OlderMembers: 503,
  SlotsMoving: 503,
  /** The primary stepped down. Only with this code, the request may have taken effect. */
  OutcomeUnknown: 503,
} as const;

export type RefusalCode = keyof typeof REFUSAL_STATUS;

export class FollowingRefusal extends Error {
  override readonly name = 'FollowingRefusal';
  readonly code: RefusalCode;

  constructor(code: RefusalCode, message: string) {
    super(message);
    this.code = code;
  }
}
