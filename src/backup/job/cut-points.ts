/**
 * Chooses the log index (the cut) at which each shard is backed up. Slots may migrate between shards in the meantime.
 * The snapshots must cover each slot exactly once, or the backup would duplicate or miss keys.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { SlotRange } from '#base/slot.ts';
import { slotCoverageError } from '#protocol/backup/manifest.ts';
import { BackupJobError } from './errors.ts';
import type { SourceState, ShardSource } from './shard-source.ts';

export interface Cut {
  readonly source: ShardSource;
  readonly index: number;
  /** The slots in the snapshot. */
  slots: readonly SlotRange[];
}

export interface CutTimeouts {
  /** How long to wait for slot migrations to stop. */
  readonly restMs: number;
  /** How long to retry checkpoints while the snapshots do not cover each slot once. */
  readonly fitMs: number;
}

const DEFAULT_TIMEOUTS: CutTimeouts = { restMs: 60_000, fitMs: 180_000 };
const POLL_INTERVAL_MS = 500;

/**
 * @param includesSlotless also cuts the shards that own no slots. A scale-in may remove their members at any time.
 * @param before cuts from an earlier, inconsistent round. A cut is reused if its shard still owns the same slots.
 */
export async function cutShards(
  sources: readonly ShardSource[],
  includesSlotless: boolean,
  before: readonly Cut[] = [],
  { restMs, fitMs }: CutTimeouts = DEFAULT_TIMEOUTS,
): Promise<readonly Cut[]> {
  const deadlineMs = performance.now() + fitMs;
  for (let cuts = before; ; await sleep(POLL_INTERVAL_MS)) {
    const states = await statesAfterMigrations(sources, restMs);
    const all = sources.map((source, i) => ({ source, slots: states[i].slots }));
    // An unreachable shard has no slots either, and is awaited unless the others own all of them.
    const needsAll = includesSlotless || coverageErrorOf(all) !== '';
    const needed = all.filter(({ slots }) => needsAll || slots.length > 0);
    cuts = await Promise.all(
      needed.map(async ({ source, slots }) => {
        const cut = cuts.find((one) => one.source === source);
        if (cut !== undefined && String(cut.slots) === String(slots)) return cut;
        const index = await source.cut();
        return { source, index, slots: await source.slotsAt(index) };
      }),
    );
    const wrong = coverageErrorOf(cuts);
    if (wrong === '') return cuts;
    if (performance.now() > deadlineMs) {
      const why = `the shards' snapshots did not cover every slot exactly once within ${fitMs / 1000} s`;
      const hint = 'check for a running slot migration or a shard that has lost its slots';
      throw new BackupJobError('SlotsMove', `backup failed because ${why}: ${wrong}; ${hint}`);
    }
  }
}

function coverageErrorOf(shards: readonly Omit<Cut, 'index'>[]): string {
  return slotCoverageError(shards.map(({ source, slots }) => ({ shard: source.name, slots })));
}

async function statesAfterMigrations(
  sources: readonly ShardSource[],
  restMs: number,
): Promise<readonly SourceState[]> {
  const deadlineMs = performance.now() + restMs;
  for (;;) {
    const states = await Promise.all(sources.map((source) => source.observe()));
    if (!states.some(({ isMigrating }) => isMigrating) || performance.now() > deadlineMs)
      return states;
    await sleep(POLL_INTERVAL_MS);
  }
}
