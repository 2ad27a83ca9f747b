/** Several shards in one world, with a gossip that tells everybody, some time, what each primary says of its shard. */
import type { ShardDescriptor } from '#node/cluster/descriptor.ts';
import { shardName } from '#operator/topology/members.ts';
import { SimNetwork } from './network.ts';
import { describe } from '../naming.ts';
import { type ClusterPart, type ShardOptions, SimShard } from './shard.ts';
import { World } from './world.ts';

const GOSSIP_MS = 10;
/** All is said again so often, to whoever has started since. */
const REPEAT_MS = 200;

export class SimCluster {
  readonly world: World;
  readonly network: SimNetwork;
  readonly shards: SimShard[];
  /** Chance that a shard hears of another much later. */
  lateChance = 0;
  readonly #told = new Map<string, string>();
  readonly #newest = new Map<string, ShardDescriptor>();
  #version = 0;
  /** Versions that had been given out when a shard came: it counts its own from the beginning. */
  readonly #versionsBefore = new Map<SimShard, number>();
  #members = 0;

  /** @param slots of each shard at first. */
  constructor(slots: readonly (readonly (readonly [number, number])[])[], options: ShardOptions) {
    this.world = new World(options.seed);
    this.network = new SimNetwork(this.world);
    this.shards = slots.map((own, at) => this.#form(shardName(at + 1), own, options));
    this.#gossip();
    this.#repeat();
  }

  /** Every shard has a primary that admits users, and knows of the others. */
  ready(): void {
    for (const shard of this.shards) shard.ready();
    this.pass(200);
  }

  pass(ms: number): void {
    this.world.runUntil(this.world.nowMs + ms);
  }

  /** A shard is gone for good, and a new one without slots is formed. */
  replace(gone: SimShard, name: string): SimShard {
    for (const place of gone.members) gone.crash(place);
    const shard = this.#form(name, [], gone.options);
    this.shards[this.shards.indexOf(gone)] = shard;
    this.#versionsBefore.set(shard, this.#version - shard.members.length);
    shard.ready();
    return shard;
  }

  #form(name: string, slots: ClusterPart['slots'], options: ShardOptions): SimShard {
    const { world, network } = this;
    const part = { shard: name, slots, world, network, before: this.#members };
    const shard = new SimShard({ ...options, part });
    this.#members += shard.members.length;
    return shard;
  }

  #gossip(): void {
    for (const shard of this.shards) {
      for (const { member, id } of shard.members) {
        if (member === null || member.raft.role !== 'leader' || !member.raft.ownTermCommitted) {
          continue;
        }
        const { term } = member.raft;
        const { ranges: slots, retired } = member.ownership;
        const content = JSON.stringify([term, id, slots, retired]);
        if (this.#told.get(id) === content) continue;
        this.#told.set(id, content);
        this.#tell({
          shard: shard.name,
          term,
          version: ++this.#version - (this.#versionsBefore.get(shard) ?? 0),
          primary: id,
          slots,
          members: retired ? [] : shard.members.map(describe),
        });
      }
    }
    this.world.after(GOSSIP_MS, () => this.#gossip());
  }

  #repeat(): void {
    for (const descriptor of this.#newest.values()) this.#tell(descriptor);
    this.world.after(REPEAT_MS, () => this.#repeat());
  }

  #tell(descriptor: ShardDescriptor): void {
    this.#newest.set(descriptor.shard, descriptor);
    const { world } = this;
    for (const shard of this.shards) {
      const isLate = world.random.chance(this.lateChance);
      const delayMs = world.between(0.1, isLate ? 1000 : 5);
      world.after(delayMs, () => shard.learn(descriptor));
    }
  }
}
