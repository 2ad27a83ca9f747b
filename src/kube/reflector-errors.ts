/** Classifies a Reflector's errors: whether it must list again or only watch again, and after what delay. */
import type { Backoff } from '#service/retry/backoff.ts';
import { ApiError, isForbidden } from './errors.ts';

function rootOf(error: unknown): unknown {
  return error instanceof Error && error.cause !== undefined ? error.cause : error;
}

/** True if the resourceVersion is no longer usable: HTTP 410 or 400, or an `Expired` watch event. */
export function isExpired(error: unknown): boolean {
  const root = rootOf(error);
  if (root instanceof ApiError) return root.status === 410 || root.status === 400;
  return (root as { code?: unknown } | null)?.code === 'Expired';
}

/** True if the list or the watch was refused for lack of permission. */
export function isDenied(error: unknown): boolean {
  return isForbidden(rootOf(error));
}

/** Returns the delay before the next attempt, honoring the server's Retry-After. */
export function backoffFor(error: unknown, backoff: Backoff): number {
  const root = rootOf(error);
  return backoff.nextMs(root instanceof ApiError ? root.retryAfterMs : 0);
}
