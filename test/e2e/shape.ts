/** Checks a cluster's shards and slots after resharding. */
import { expect } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import type { Namespace } from './cluster.ts';

/** Waits until the cluster has exactly `count` shards of three members, with the slots divided evenly among them. */
export async function expectShards(
  namespace: Namespace,
  cluster: string,
  count: number,
): Promise<void> {
  await eventually(`${count} shards`, 60_000, async () => {
    const { status } = await namespace.cluster(cluster);
    const sizes = status.shards.map(({ slots }) => sum(slots.map(sizeOf)));
    expect(sizes).toHaveLength(count);
    expect(sum(sizes)).toBe(16_384);
    expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
    const sets = await namespace.list('statefulsets', `holdfast.dev/cluster=${cluster}`);
    expect(sets).toHaveLength(3 * count);
    return true;
  });
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0);
}

/** Returns the number of slots in a range such as `0-5460`. */
function sizeOf(range: string): number {
  const [first, last = first] = range.split('-').map(Number);
  return last - first + 1;
}
