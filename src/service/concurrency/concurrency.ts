/** Limits how much asynchronous work runs at once, and detects work that only waits. */

/** Calls `work` for each item, in order, with at most `limit` calls in progress. */
export async function forEachLimited<T>(
  items: readonly T[],
  limit: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const waiting = items.values();
  const worker = async (): Promise<void> => {
    for (const item of waiting) await work(item);
  };
  await Promise.all(Array.from({ length: Math.min(limit, items.length) }, worker));
}

/** Resolves to false when `promise` settles, or to true if it has not after `limitMs`. Never rejects. */
export function isSlow(promise: Promise<unknown>, limitMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, limitMs, true);
    const onSettled = (): void => {
      clearTimeout(timer);
      resolve(false);
    };
    promise.then(onSettled, onSettled);
  });
}

/** Runs tasks one at a time, in order. A failed task does not affect the later ones. */
export class Sequence {
  #last: Promise<unknown> = Promise.resolve();

  run<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#last.then(task);
    this.#last = result.catch(() => undefined);
    return result;
  }
}
