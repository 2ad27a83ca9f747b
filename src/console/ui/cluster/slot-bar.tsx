/** Draws the owners of the 16,384 hash slots as one bar. */
import type { ReactNode } from 'react';
import { parseSlotRange, SLOT_COUNT } from '#base/slot.ts';
import type { ShardView } from '#management/model/cluster.ts';
import classes from './shard-map.module.css';

const COLORS = ['indigo', 'cyan', 'grape', 'lime', 'orange', 'blue', 'pink', 'teal'];

/** A shard keeps its color when others are added or removed. */
export function colorOf({ name }: ShardView): string {
  return `var(--mantine-color-${COLORS.at((Number(name) - 1) % COLORS.length)}-5)`;
}

export function SlotBar({ shards }: { shards: readonly ShardView[] }): ReactNode {
  return (
    <svg
      className={classes.slots}
      viewBox={`0 0 ${SLOT_COUNT} 1`}
      preserveAspectRatio="none"
      role="img"
      aria-label="Hash slots by shard"
    >
      {shards.flatMap((shard) =>
        shard.slots.map((range) => {
          const [first, last] = parseSlotRange(range);
          return (
            <rect
              key={`${shard.name}/${range}`}
              x={first}
              width={last - first + 1}
              height={1}
              fill={colorOf(shard)}
            >
              <title>{`Shard ${shard.name}: slots ${range}`}</title>
            </rect>
          );
        }),
      )}
    </svg>
  );
}
