/** Gives a simulated member a tier on a disk with random delays. By default, it spills every value after every command. */
import { Prng } from '#base/prng.ts';
import type { MemberPorts } from '#node/shard/options.ts';
import { IS_EAGER, MemoryTierFile } from '#storage/keyspace/testing/memory-file.ts';
import type { SimMember } from './member.ts';
import type { World } from './world.ts';

/** Most requests take up to the first time, and a few up to the second, so that they overtake each other. */
const USUAL_MS = 2;
const SLOW_MS = 40;
const SLOW_CHANCE = 0.05;

interface TieredShard {
  readonly world: World;
  readonly options: { readonly isTiered?: boolean; readonly residentBytes?: number };
  deliver(node: SimMember, generation: number, run: () => void): void;
}

export function simulatedTier(
  shard: TieredShard,
  node: SimMember,
  generation: number,
): MemberPorts['tier'] {
  const { world, options } = shard;
  const { residentBytes } = options;
  if (node.kind === 'log' || !(options.isTiered === true || IS_EAGER)) return undefined;
  const random = new Prng(world.random.uint32());
  const file = new MemoryTierFile(16 * 1024);
  file.schedule = (finish) => {
    const maxMs = random.chance(SLOW_CHANCE) ? SLOW_MS : USUAL_MS;
    world.after(node.tierDelayMs + (maxMs * (1 + random.below(100))) / 100, () =>
      shard.deliver(node, generation, finish),
    );
  };
  if (residentBytes !== undefined) return { file, residentBytes };
  // No simulated member reaches this limit.
  return { file, residentBytes: 2 ** 40, isEager: true };
}
