/**
 * Checks slot ownership across all simulated shards: no two shards serve a slot at once, and a slot's epoch never
 * decreases.
 */
import type { AssignedRange } from '#protocol/slots/descriptor.ts';
import type { SimCluster } from '../parts/cluster.ts';
import type { SimShard } from '../parts/shard.ts';

const SLOTS = 16384;

export class Owners {
  readonly #cluster: SimCluster;
  /** The highest epoch seen for each slot, and the shard that owned the slot at that epoch. */
  readonly #epochs = new Uint32Array(SLOTS);
  readonly #shards = new Int8Array(SLOTS).fill(-1);
  readonly #seen = new Map<SimShard, readonly AssignedRange[]>();
  readonly faults: string[] = [];
  /** The number of times that a shard's slots changed. */
  changes = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Checks the slots of all primaries that hold a lease now. */
  check(): void {
    const served: { readonly shard: string; readonly spans: readonly (readonly number[])[] }[] = [];
    for (const [at, shard] of this.#cluster.shards.entries()) {
      for (const node of shard.members) {
        if (node.member?.state !== 'primary' || !node.leased) continue;
        const { ranges, spans } = node.member.ownership;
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

  #note(shard: number, ranges: readonly AssignedRange[]): void {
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

  /** Reports slots without exactly one owner, and keys on the wrong shard. Call it after all migrations have ended. */
  settled(): string[] {
    const owners = new Uint8Array(SLOTS);
    const wrong: string[] = [];
    for (const { primary, members, name } of this.#cluster.shards) {
      for (const [first, last] of primary?.member?.ownership.spans ?? []) {
        for (let slot = first; slot <= last; slot++) owners[slot]++;
      }
      for (const node of members) {
        const { member } = node;
        if (member === null || node.kind === 'log' || !member.applier.caughtUp) continue;
        const { keyspace, ownership } = member;
        for (let slot = 0; slot < SLOTS; slot++) {
          if (ownership.owns(slot) || keyspace.countKeysInSlot(slot) === 0) continue;
          wrong.push(`${name}/${node.name} has keys of slot ${slot}, which it does not own`);
          break;
        }
        if (keyspace.staged.size > 0) wrong.push(`${name}/${node.name} still has staged keys`);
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
