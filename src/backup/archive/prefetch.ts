/** Overlaps the latency of many requests to a store. */

/** Yields the results in the order of the items, with at most `depth` loads in flight. */
export async function* prefetched<Item, Result>(
  items: Iterable<Item>,
  depth: number,
  load: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const pending: Promise<Result>[] = [];
  try {
    for (const item of items) {
      const result = load(item);
      // Prevent an unhandled rejection before the result is awaited.
      result.catch(() => undefined);
      pending.push(result);
      if (pending.length === depth) yield* pending.splice(0, 1);
    }
    yield* pending;
  } finally {
    // The caller may close the store next.
    await Promise.allSettled(pending);
  }
}
