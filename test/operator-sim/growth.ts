/** Lets the data of an autoscaled cluster grow, and checks when the operator adds and removes shards. */
import { isDeepStrictEqual } from 'node:util';
import { SLOT_COUNT } from '#base/slot.ts';
import { fieldAt, type KubeObject, numberAt } from '#kube/object.ts';
import { data } from './database/member.ts';
import { pick } from './platform/platform.ts';
import { shardsWithData } from './truth.ts';
import type { World } from './world.ts';

export const MAX_SHARDS = 4;
const DEFAULT_MAXMEMORY_BYTES = 192 * 2 ** 20;

const targetOf = (cluster?: KubeObject) =>
  numberAt(cluster, 'status', 'autoscaling', 'targetShards');

/** Returns the number of shards that the data fills to at most 70%. */
export function neededShards(maxmemoryBytes = DEFAULT_MAXMEMORY_BYTES): number {
  return Math.ceil((data.slotBytes * SLOT_COUNT) / (0.7 * maxmemoryBytes));
}

export class Growth {
  readonly #world: World;
  /** The highest count that a spec or a status has asked for. */
  #mostRequested = 2;
  #lowestMaximum = MAX_SHARDS;
  #mostWithData = 0;

  constructor(world: World) {
    this.#world = world;
    world.store.listeners.add((before, after) => {
      if (after?.kind === 'MemoryCluster') this.#checkCluster(before, after);
      this.#checkShards();
    });
  }

  /** The sizes need a step after five minutes, a step at once, and a second step. */
  grow(): void {
    const shards = pick([1.5, 1.8, 2.3]);
    const slotBytes = Math.round((shards * DEFAULT_MAXMEMORY_BYTES) / SLOT_COUNT);
    data.slotBytes = Math.max(data.slotBytes, slotBytes);
    this.#world.log(`the data needs ${neededShards()} shards`);
  }

  #checkCluster(before: KubeObject | undefined, after: KubeObject): void {
    const world = this.#world;
    if (world.isOperatorWriting && !isDeepStrictEqual(before?.spec, after.spec))
      world.violate('O7', 'the operator has changed the spec');
    if (targetOf(after) > this.#mostRequested && fieldAt(after, 'spec', 'paused') === true)
      world.violate('O7', 'a paused cluster got a higher target');
    const minimum = numberAt(after, 'spec', 'numShards');
    const maximum = numberAt(after, 'spec', 'autoscaling', 'maxShards');
    this.#mostRequested = Math.max(this.#mostRequested, minimum, targetOf(after));
    this.#lowestMaximum = Math.min(this.#lowestMaximum, maximum);
  }

  #checkShards(): void {
    const world = this.#world;
    // A removed shard may still have members when another one is added.
    if (this.#lowestMaximum < MAX_SHARDS) return;
    const sets = world.store.list('StatefulSet');
    const names = new Set(sets.map(({ metadata }) => /-\d{4}-/.exec(metadata.name)?.[0]));
    if (names.size > this.#mostRequested)
      world.violate('O2', 'a shard was added before its target was stored');
    const { length } = shardsWithData(world);
    if (length < this.#mostWithData) world.violate('O2', 'autoscaling has emptied a shard');
    this.#mostWithData = length;
  }
}
