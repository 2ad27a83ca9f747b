/**
 * Errors of Kubernetes API requests. Each has a stable `code`: the reason in the server's Status (`NotFound`,
 * `Conflict`, `AlreadyExists`, `Expired`…), or a code defined here.
 */
import { listAt, stringAt } from './object.ts';

/** The API server answered with an error. `code` is its reason; `status` the HTTP status. */
export class ApiError extends Error {
  readonly code: string;
  readonly status: number;
  /** From `Retry-After`; 0 if the header is absent. */
  readonly retryAfterMs: number;
  /** The object that the error is about, from `details.name` of the Status; '' if it names none. */
  readonly objectName: string;

  constructor(status: number, code: string, message: string, retryAfterMs = 0, objectName = '') {
    super(message);
    this.name = 'ApiError';
    this.status = status;
    this.code = code;
    this.retryAfterMs = retryAfterMs;
    this.objectName = objectName;
  }
}

/** A request timed out (`DeadlineExceeded`), or a watch received no data for too long (`WatchSilent`). */
export class DeadlineError extends Error {
  readonly code: string;

  constructor(code: 'DeadlineExceeded' | 'WatchSilent', message: string) {
    super(message);
    this.name = 'DeadlineError';
    this.code = code;
  }
}

/** An object with that name exists and has another owner. The operator never overwrites it. */
export class NameTakenError extends Error {
  readonly code = 'NameTaken';
  readonly kind: string;
  readonly objectName: string;

  constructor(kind: string, objectName: string) {
    super(`${kind} ${objectName} exists and does not belong to this object`);
    this.name = 'NameTakenError';
    this.kind = kind;
    this.objectName = objectName;
  }
}

/** The object belongs to a deleted owner with the same name and awaits garbage collection. Retry later. */
export class LeftoverError extends Error {
  readonly code = 'Leftover';

  constructor(kind: string, objectName: string) {
    super(
      `${kind} ${objectName} is left over from a deleted owner with the same name and awaits garbage collection`,
    );
    this.name = 'LeftoverError';
  }
}

/** Returns the stable code of any thrown value: its `code` if that is a string, otherwise its name. */
export function errorCode(error: unknown): string {
  if (typeof error === 'object' && error !== null) {
    const { code, name } = error as { code?: unknown; name?: unknown };
    if (typeof code === 'string' && code !== '') return code;
    if (typeof name === 'string' && name !== '') return name;
  }
  return 'Unknown';
}

/** The message of anything thrown. */
export function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** True if the object does not exist. */
export function isNotFound(error: unknown): boolean {
  return error instanceof ApiError && error.status === 404;
}

/** True if RBAC or admission denies the request. */
export function isForbidden(error: unknown): boolean {
  return error instanceof ApiError && error.status === 403;
}

/** True if another writer was first: the resourceVersion is stale or the name exists. */
export function isConflict(error: unknown): boolean {
  return error instanceof ApiError && error.status === 409;
}

/** HTTP statuses that concern one object. The others concern the connection, authentication or rate limits. */
const REFUSALS: ReadonlySet<number> = new Set([400, 403, 404, 405, 413, 415, 422, 500]);

/** True if the server rejected this particular object. Other objects may still be accepted. */
export function isRefusal(error: unknown): error is ApiError {
  return error instanceof ApiError && REFUSALS.has(error.status);
}

const REASONS: Readonly<Record<number, string>> = {
  400: 'BadRequest',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'NotFound',
  409: 'Conflict',
  410: 'Expired',
  413: 'RequestEntityTooLarge',
  415: 'UnsupportedMediaType',
  422: 'Invalid',
  429: 'TooManyRequests',
  500: 'InternalError',
  503: 'ServiceUnavailable',
  504: 'Timeout',
};

/**
 * A write carries a uid as a precondition. If another object has taken the name, the server reports an invalid change
 * of that field, although the writer only has to read again.
 */
function isAboutUid(status: unknown): boolean {
  return listAt(status, 'details', 'causes').some(
    (cause) => stringAt(cause, 'field') === 'metadata.uid',
  );
}

/** Builds the error for a response with HTTP status `status`, whose body may be a Kubernetes Status. */
export function apiErrorFrom(status: number, body: string, retryAfter: string): ApiError {
  let reason = REASONS[status] ?? `Http${status}`;
  let message = body.slice(0, 500);
  let objectName = '';
  try {
    const parsed = JSON.parse(body) as { reason?: unknown; message?: unknown; code?: unknown };
    if (typeof parsed.reason === 'string' && parsed.reason !== '') reason = parsed.reason;
    if (typeof parsed.message === 'string') message = parsed.message;
    objectName = stringAt(parsed, 'details', 'name');
    if (status === 422 && isAboutUid(parsed))
      return new ApiError(409, 'Conflict', message, 0, objectName);
  } catch {
    // The body is not a Status, for example a proxy's error page. The HTTP status is enough.
  }
  const seconds = Number(retryAfter);
  const retryAfterMs = Number.isFinite(seconds) && seconds > 0 ? seconds * 1000 : 0;
  return new ApiError(status, reason, message === '' ? reason : message, retryAfterMs, objectName);
}
