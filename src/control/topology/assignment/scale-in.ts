/**
 * Checks that each remaining shard can hold the slots that a scale-in assigns to it. A target shard accepts a whole slot
 * until it is full, so without this check it could evict keys or run out of memory. The functions are pure.
 */
import { type SlotTransfer, slotsToMigrate } from './balance.ts';
import { type Fill, totalBytes, usableBytes, whyTooUneven } from '#control/topology/capacity.ts';
import type { AssignedSizes } from './slot-assignment.ts';

type Transfers = ReadonlyMap<string, readonly SlotTransfer[]>;

export interface ScaleInCheck {
  /** The reason why no slots may migrate; '' if they may. */
  readonly blocker: string;
  /** True if a new measurement could remove the blocker. */
  readonly isOutdated: boolean;
}

/** A smaller change of the data does not outdate a measurement. */
const OUTDATED_SHARE = 0.02;

/**
 * @param primaries the status of each shard's primary, by shard name.
 * @param isRunning true while primaries migrate slots. Their memory usage then counts some keys twice, so only the
 *   measured sizes are checked.
 */
export function checkScaleIn(
  primaries: ReadonlyMap<string, Fill>,
  transfers: Transfers,
  sizes: AssignedSizes,
  isRunning: boolean,
): ScaleInCheck {
  const fills = [...primaries.values()];
  const whyTooFull = (largestBytes: number, grownBytes: number): string =>
    whyTooUneven(fills, {
      dataBytes: largestBytes + grownBytes,
      ineligibleBytes: isRunning ? 0 : mostIneligible(primaries, transfers, sizes, grownBytes),
    });
  const grownBytes = totalBytes(fills) - sizes.memoryBytes;
  const blocker = whyTooFull(sizes.largestBytes, 0);
  if (blocker !== '') {
    const hasChanged = Math.abs(grownBytes) > sizes.memoryBytes * OUTDATED_SHARE;
    return { blocker, isOutdated: hasChanged || slotsToMigrate(transfers) !== sizes.slotsToGo };
  }
  // A migration can pause for long, and any shard may get all newer data.
  const fullestBytes = Math.max(sizes.largestBytes, ...fills.map((one) => one.memoryBytes));
  const isOutdated =
    !isRunning &&
    grownBytes > usableBytes(fills) * OUTDATED_SHARE &&
    whyTooFull(fullestBytes, grownBytes) !== '';
  return {
    blocker: isOutdated ? 'waiting for new slot sizes, because the data grew' : '',
    isOutdated,
  };
}

/**
 * Returns an upper bound for the data that cannot spill on any target shard. That data is not measured by slot, so a
 * target may get all of it from each of its sources, up to the size of the slots that it receives.
 */
function mostIneligible(
  primaries: ReadonlyMap<string, Fill>,
  transfers: Transfers,
  { incomingBytes }: AssignedSizes,
  grownBytes: number,
): number {
  const ineligibleOf = (shard: string): number => primaries.get(shard)?.ineligibleBytes ?? 0;
  const offered = new Map<string, number>();
  for (const [source, targets] of transfers) {
    for (const { shard } of targets)
      offered.set(shard, (offered.get(shard) ?? 0) + ineligibleOf(source));
  }
  let most = 0;
  for (const [shard, bytes] of offered) {
    const gained = Math.min(bytes, (incomingBytes[shard] ?? 0) + grownBytes);
    if (gained > 0) most = Math.max(most, ineligibleOf(shard) + gained);
  }
  return most;
}
