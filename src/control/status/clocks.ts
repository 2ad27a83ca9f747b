/** Reports the members whose clock differs from their shard's time. Pure. */
import { truncatedList } from '#api/truncated-list.ts';
import type { ClusterIntent } from './facts.ts';

const MAX_SKEW_MS = 1000;

interface TimedShard {
  readonly members: readonly {
    readonly name: string;
    readonly status: { readonly clockSkewMs?: number } | null;
  }[];
}

/** Returns the condition `ClockSkewed`, or nothing if all clocks agree. */
export function clockSkewed(shards: readonly TimedShard[]): ClusterIntent[] {
  const skewed = shards
    .flatMap(({ members }) => members)
    .flatMap(({ name, status }) => {
      const skewMs = status?.clockSkewMs ?? 0;
      return Math.abs(skewMs) > MAX_SKEW_MS
        ? [`${name} is ${skewMs > 0 ? 'ahead' : 'behind'}`]
        : [];
    });
  if (skewed.length === 0) return [];
  const message = `clocks differ from the shard time: ${truncatedList(skewed)}`;
  return [{ type: 'ClockSkewed', status: 'True', reason: 'ClocksDiffer', message }];
}
