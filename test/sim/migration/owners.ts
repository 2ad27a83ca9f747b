/** What must be true of slots at any time, seen from outside, with a view of all shards. */
import type { SlotRange } from '#node/cluster/descriptor.ts';
import type { SimCluster } from '../parts/cluster.ts';
import type { SimShard } from '../parts/shard.ts';

const SLOTS = 16384;

export class Owners {
  readonly #cluster: SimCluster;
  /** By slot the highest epoch that was seen, and the shard that had it. */
  readonly #epochs = new Uint32Array(SLOTS);
  readonly #shards = new Int8Array(SLOTS).fill(-1);
  readonly #seen = new Map<SimShard, readonly SlotRange[]>();
  readonly faults: string[] = [];
  /** How often a shard got other slots. */
  changes = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Looks at who may serve now. */
  look(): void {
    const served: { readonly shard: string; readonly spans: readonly (readonly number[])[] }[] = [];
    for (const [at, shard] of this.#cluster.shards.entries()) {
      for (const place of shard.members) {
        if (place.member?.state !== 'primary' || !place.leased) continue;
        const { ranges, spans } = place.member.ownership;
        served.push({ shard: shard.name, spans });
        if (this.#seen.get(shard) === ranges) continue;
        if (this.#seen.has(shard)) this.changes++;
        this.#seen.set(shard, ranges);
        this.#note(at, ranges);
      }
    }
    for (const one of served) {
      for (const other of served) {
        if (one.shard < other.shard && overlap(one.spans, other.spans)) {
          this.faults.push(`shards ${one.shard} and ${other.shard} serve the same slots`);
        }
      }
    }
  }

  #note(shard: number, ranges: readonly SlotRange[]): void {
    for (const { first, last, epoch } of ranges) {
      for (let slot = first; slot <= last; slot++) {
        const known = this.#epochs[slot];
        const isOther = known === epoch && this.#shards[slot] !== shard;
        if (epoch < known || isOther) {
          this.faults.push(`slot ${slot} is owned at epoch ${epoch} after ${known}`);
          return;
        }
        this.#epochs[slot] = epoch;
        this.#shards[slot] = shard;
      }
    }
  }

  /** When all is settled: slots without an owner or with two, and keys where they do not belong. */
  settled(): string[] {
    const owners = new Uint8Array(SLOTS);
    const wrong: string[] = [];
    for (const { primary, members, name } of this.#cluster.shards) {
      for (const [first, last] of primary?.member?.ownership.spans ?? []) {
        for (let slot = first; slot <= last; slot++) owners[slot]++;
      }
      for (const place of members) {
        const { member } = place;
        if (member === null || place.kind === 'log' || !member.applier.caughtUp) continue;
        const { keyspace, ownership } = member;
        for (let slot = 0; slot < SLOTS; slot++) {
          if (ownership.owns(slot) || keyspace.countKeysInSlot(slot) === 0) continue;
          wrong.push(`${name}/${place.name} has keys of slot ${slot}, which is elsewhere`);
          break;
        }
        if (keyspace.aside.size > 0) wrong.push(`${name}/${place.name} has keys aside`);
      }
    }
    const odd = [...owners.entries()].filter(([, count]) => count !== 1);
    if (odd.length > 0) {
      wrong.push(`${odd.length} slots without one owner: ${JSON.stringify(odd.slice(0, 3))}`);
    }
    return wrong;
  }
}

function overlap(
  some: readonly (readonly number[])[],
  others: readonly (readonly number[])[],
): boolean {
  return some.some(([first, last]) => others.some(([from, to]) => from <= last && first <= to));
}
