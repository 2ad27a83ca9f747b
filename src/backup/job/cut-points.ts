/**
 * At which index of its log each shard is cut. Slots may go from one shard to another meanwhile, with their keys: the
 * snapshots have to have each slot once, or the backup has some keys twice, or lacks them.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { slotsAmiss, type SlotRange } from '#backup/catalog/manifest.ts';
import { CourierError } from './errors.ts';
import type { ShardFacts, ShardSource } from './shard-source.ts';

export interface Cut {
  readonly source: ShardSource;
  readonly index: number;
  /** Those of the snapshot. */
  slots: readonly SlotRange[];
}

export interface Patience {
  /** So long it waits until no slot moves. */
  readonly restMs: number;
  /** So long shards are cut anew that do not fit. */
  readonly fitMs: number;
}

const PATIENCE: Patience = { restMs: 60_000, fitMs: 180_000 };
const LOOK_AGAIN_MS = 500;

/** @param before cuts that do not fit together: those stay whose shards have the same slots as then */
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
      const why = `the shards' snapshots did not fit together for ${fitMs / 1000} s`;
      const hint = 'do slots move, or has a shard lost its own?';
      throw new CourierError('SlotsMove', `no backup was made, since ${why}: ${wrong}; ${hint}`);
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
