/** Finds an item of a list by name. Looking up every shard of a cluster takes linear time in total. */

interface Named {
  readonly name: string;
}

const positions = new WeakMap<readonly Named[], ReadonlyMap<string, number>>();

/** The names must be unique, and the list must never change, because its index is kept. */
export function findNamed<T extends Named>(
  items: readonly T[] | undefined,
  name: string,
): T | undefined {
  if (items === undefined) return undefined;
  const index = positions.get(items) ?? new Map(items.map((item, at) => [item.name, at]));
  positions.set(items, index);
  const at = index.get(name);
  return at === undefined ? undefined : items[at];
}
