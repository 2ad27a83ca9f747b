/** Declares the errors that the gateway returns to AWS clients. */

/** An error with its name in the AWS API. Clients retry a 5xx status, so every permanent refusal has a 4xx status. */
export class Fault extends Error {
  override readonly name = 'Fault';
  readonly code: string;
  /** The HTTP status, unless the service's schema declares one for `code`. */
  readonly status: number;

  constructor(code: string, message: string, status = 400) {
    super(message);
    this.code = code;
    this.status = status;
  }
}

export function invalidValue(message: string): Fault {
  return new Fault('InvalidParameterValueException', message);
}

export function invalidCombination(message: string): Fault {
  return new Fault('InvalidParameterCombinationException', message);
}

export function accessDenied(message: string): Fault {
  return new Fault('AccessDeniedException', message, 403);
}

export function throttled(message: string): Fault {
  return new Fault('ThrottlingException', message, 429);
}

export function unavailable(message: string): Fault {
  return new Fault('ServiceUnavailable', message, 503);
}
