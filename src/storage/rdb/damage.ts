/** The errors that are thrown while a value in RDB format is parsed. */

/** The value is malformed or uses an unsupported part of the format. */
export class DamagedError extends Error {
  readonly code = 'DAMAGED';
}

/** The input ends in the middle of the value. */
export class EndOfInputError extends DamagedError {
  /** The minimum number of additional bytes needed. */
  readonly missingBytes: number;

  constructor(missingBytes: number) {
    super('unexpected end of input');
    this.missingBytes = missingBytes;
  }
}

/** The value would need more memory than the limit for one value. */
export class TooLargeError extends Error {
  readonly code = 'TOO_LARGE';
}

/** The value is valid, but Holdfast cannot store it. The message describes it, such as "a module value". */
export class UnsupportedValueError extends Error {
  readonly code = 'UNSUPPORTED';
}

/** Throws a {@link DamagedError} if `condition` is false. `fault` describes what is wrong. */
export function ensure(condition: boolean, fault: string): asserts condition {
  if (!condition) throw new DamagedError(fault);
}
