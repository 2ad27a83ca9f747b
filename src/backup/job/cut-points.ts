/**
 * Chooses the log index (the cut) at which each shard is backed up. Slots may migrate between shards in the meantime.
 * The snapshots must cover each slot exactly once, or the backup would duplicate or miss keys.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { slotsAmiss, type SlotRange } from '#backup/catalog/manifest.ts';
import { CourierError } from './errors.ts';
import type { ShardFacts, ShardSource } from './shard-source.ts';

export interface Cut {
  readonly source: ShardSource;
  readonly index: number;
  /** The slots in the snapshot. */
  slots: readonly SlotRange[];
}

export interface Patience {
  /** How long to wait for slot migrations to stop. */
  readonly restMs: number;
  /** How long to retry checkpoints while the snapshots do not cover each slot once. */
  readonly fitMs: number;
}

const PATIENCE: Patience = { restMs: 60_000, fitMs: 180_000 };
const LOOK_AGAIN_MS = 500;

/** @param before cuts from an earlier, inconsistent round. A cut is reused if its shard still owns the same slots. */
export async function cutShards(
  sources: readonly ShardSource[],
  before: readonly Cut[] = [],
  { restMs, fitMs }: Patience = PATIENCE,
): Promise<readonly Cut[]> {
  const deadlineMs = performance.now() + fitMs;
  for (let cuts = before; ; await sleep(LOOK_AGAIN_MS)) {
    const facts = await factsAtRest(sources, restMs);
    cuts = await Promise.all(
      sources.map(async (source, i) => {
        const cut = cuts.at(i);
        if (cut !== undefined && String(cut.slots) === String(facts[i].slots)) return cut;
        const index = await source.cut();
        return { source, index, slots: await source.slotsAt(index) };
      }),
    );
    const wrong = slotsAmiss(cuts.map(({ source, slots }) => ({ shard: source.name, slots })));
    if (wrong === '') return cuts;
    if (performance.now() > deadlineMs) {
      const why = `the shards' snapshots did not cover every slot exactly once within ${fitMs / 1000} s`;
      const hint = 'check for a running slot migration or a shard that has lost its slots';
      throw new CourierError('SlotsMove', `backup failed because ${why}: ${wrong}; ${hint}`);
    }
  }
}

async function factsAtRest(
  sources: readonly ShardSource[],
  restMs: number,
): Promise<readonly ShardFacts[]> {
  const deadlineMs = performance.now() + restMs;
  for (;;) {
    const facts = await Promise.all(sources.map((source) => source.facts()));
    if (!facts.some(({ isMoving }) => isMoving) || performance.now() > deadlineMs) return facts;
    await sleep(LOOK_AGAIN_MS);
  }
}
