/**
 * Simulates a cluster of several shards. Simulated gossip delivers each primary's shard descriptor to all members after
 * a random delay.
 */
import type { ShardDescriptor } from '#protocol/slots/descriptor.ts';
import { shardName } from '#control/topology/members.ts';
import type { Settings } from '#storage/feed/payload.ts';
import { describe } from '../naming.ts';
import { SimNetwork } from './network.ts';
import { SimShard } from './shard.ts';
import type { ClusterPart, ShardOptions } from './shard-options.ts';
import { World } from './world.ts';

const GOSSIP_MS = 10;
/** The interval at which all descriptors are sent again, for members that have started since. */
const REPEAT_MS = 200;

export class SimCluster {
  readonly world: World;
  readonly network: SimNetwork;
  readonly shards: SimShard[];
  /** The probability that gossip reaches a shard with a long delay. */
  lateChance = 0;
  /** The cluster's current settings, if a workload has changed them. An added shard starts with them. */
  settings: Settings | undefined;
  readonly #lastSent = new Map<string, string>();
  readonly #newest = new Map<string, ShardDescriptor>();
  #version = 0;
  /** The gossip version counter at the time a shard was added. A new shard counts its own versions from the start. */
  readonly #versionsBefore = new Map<SimShard, number>();
  #members = 0;

  /** @param slots the initial slots of each shard. */
  constructor(slots: readonly (readonly (readonly [number, number])[])[], options: ShardOptions) {
    this.world = new World(options.seed);
    this.network = new SimNetwork(this.world);
    this.shards = slots.map((own, at) => this.#form(shardName(at + 1), own, options));
    this.#gossip();
    this.#repeat();
  }

  /** Runs until every shard has a primary that accepts users and knows the other shards. */
  ready(): void {
    for (const shard of this.shards) shard.ready();
    this.pass(200);
  }

  pass(ms: number): void {
    this.world.runUntil(this.world.nowMs + ms);
  }

  /** Removes a shard permanently, and forms a new shard without slots. */
  replace(gone: SimShard, name: string): SimShard {
    for (const node of gone.members) gone.crash(node);
    const shard = this.#form(name, [], gone.options);
    this.shards[this.shards.indexOf(gone)] = shard;
    this.#versionsBefore.set(shard, this.#version - shard.members.length);
    shard.ready(undefined, this.settings);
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
        if (this.#lastSent.get(id) === content) continue;
        this.#lastSent.set(id, content);
        this.#broadcast({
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
    for (const descriptor of this.#newest.values()) this.#broadcast(descriptor);
    this.world.after(REPEAT_MS, () => this.#repeat());
  }

  #broadcast(descriptor: ShardDescriptor): void {
    this.#newest.set(descriptor.shard, descriptor);
    const { world } = this;
    for (const shard of this.shards) {
      const isLate = world.random.chance(this.lateChance);
      const delayMs = world.between(0.1, isLate ? 1000 : 5);
      world.after(delayMs, () => shard.learn(descriptor));
    }
  }
}
