/** Limits the wait for work that cannot be canceled. */

/** Returns the result of `work`, or null if it takes longer than `timeoutMs`. The work continues. */
export async function within<T>(timeoutMs: number, work: Promise<T>): Promise<T | null> {
  const { promise: expired, resolve } = Promise.withResolvers<null>();
  const timer = setTimeout(() => resolve(null), timeoutMs);
  try {
    return await Promise.race([work, expired]);
  } finally {
    clearTimeout(timer);
  }
}
