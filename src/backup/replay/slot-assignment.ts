/**
 * Decides which shard supplies each slot of a replay. The cuts of two shards can disagree about a migration, because
 * their clocks differ. Only the source's cut counts: a slot starts at its owner in the base backup, and follows each
 * RELEASE that is inside the cut of its own shard. Every slot therefore has exactly one supplier.
 */
import type { SlotRange } from '#base/slot.ts';
import type { MigrationLog, PreparedImport, Release } from './migration-log.ts';

export interface CutShard {
  /** Several shards have the same name if it was reused after a retirement. */
  readonly name: string;
  readonly baseSlots: readonly SlotRange[];
  /** The last entry that the replay includes. */
  readonly cutIndex: number;
  readonly migrations: MigrationLog;
}

/** Slots that their source released inside its cut, and that the target owned only after its own cut. */
export interface LateImport {
  readonly preparedIndex: number;
  readonly slots: readonly SlotRange[];
}

export interface Assignment {
  /** The supplied slots that the shard owns at its cut. */
  readonly owned: SlotRange[];
  readonly lateImports: LateImport[];
  /** True for the source of a late import. Its target may lack the function libraries and the index catalog. */
  suppliesDefinitions: boolean;
}

/** A RELEASE for which no shard has a PREPARED entry. */
export interface MissingImport<Shard> {
  readonly source: Shard;
  readonly release: Release;
}

/** Slots that a shard owned in the base backup, or received in one migration. */
interface Holding {
  readonly shard: number;
  readonly slots: readonly SlotRange[];
  readonly imported: (PreparedImport & { readonly source: number }) | null;
}

/** Returns one assignment for each shard. */
export function assignSlots<Shard extends CutShard>(
  shards: readonly Shard[],
): Assignment[] | MissingImport<Shard> {
  const assignments = shards.map(
    (): Assignment => ({ owned: [], lateImports: [], suppliesDefinitions: false }),
  );
  const pending = shards.map(
    ({ baseSlots }, shard): Holding => ({ shard, slots: baseSlots, imported: null }),
  );
  for (let holding = pending.pop(); holding !== undefined; holding = pending.pop()) {
    const { shard, imported } = holding;
    const { migrations, cutIndex } = shards[shard];
    let { slots } = holding;
    for (const release of migrations.releases) {
      if (release.index > cutIndex || slots.length === 0) break;
      if (imported !== null && release.index < imported.ownIndex) continue;
      const released = clip(slots, release.first, release.last);
      if (released.length === 0) continue;
      const target = findTarget(shards, shard, release);
      if (target === null) return { source: shards[shard], release };
      pending.push({ ...target, slots: released });
      slots = withoutSlots(slots, [release.first, release.last]);
    }
    if (imported === null || imported.ownIndex <= cutIndex) {
      assignments[shard].owned.push(...slots);
    } else {
      assignments[shard].lateImports.push({ preparedIndex: imported.preparedIndex, slots });
      assignments[imported.source].suppliesDefinitions = true;
    }
  }
  return assignments;
}

function findTarget(
  shards: readonly CutShard[],
  source: number,
  release: Release,
): Omit<Holding, 'slots'> | null {
  for (const [shard, { name, migrations }] of shards.entries()) {
    if (name !== release.to) continue;
    const prepared = migrations.importOf(shards[source].name, release);
    if (prepared !== undefined) return { shard, imported: { ...prepared, source } };
  }
  return null;
}

/** Returns all slots that a shard supplies, as few ascending ranges. */
export function suppliedSlots({ owned, lateImports }: Assignment): SlotRange[] {
  const all = [...owned, ...lateImports.flatMap(({ slots }) => slots)];
  const merged: [number, number][] = [];
  for (const [first, last] of all.toSorted(([a], [b]) => a - b)) {
    const previous = merged.at(-1);
    if (previous?.[1] === first - 1) previous[1] = last;
    else merged.push([first, last]);
  }
  return merged;
}

export function withoutSlots(slots: readonly SlotRange[], [first, last]: SlotRange): SlotRange[] {
  return [...clip(slots, 0, first - 1), ...clip(slots, last + 1, Infinity)];
}

function clip(slots: readonly SlotRange[], from: number, to: number): SlotRange[] {
  return slots
    .filter(([first, last]) => first <= to && from <= last)
    .map(([first, last]) => [Math.max(first, from), Math.min(last, to)]);
}
