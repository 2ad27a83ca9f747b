/**
 * Holds this node's view of slot ownership, computed from the newest descriptor (gossiped slots, primary and members)
 * of every shard.
 *
 * Merging is commutative, associative and idempotent, so gossip may deliver descriptors in any order and any number of
 * times. For each shard, the descriptor with the higher (term, version) wins. The owner of a slot is the shard that
 * claims it at the highest epoch.
 *
 * The map supplies redirects and CLUSTER replies, and it can be out of date. It does not decide which slots a member
 * serves; the member's own log does.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import { descriptorBytes } from '#protocol/slots/descriptor.ts';
import type { MemberDescriptor, ShardDescriptor } from '#protocol/slots/descriptor.ts';

export interface Coverage {
  /** Slots that have an owner. */
  readonly owned: number;
  /** Slots whose owner has a primary. */
  readonly served: number;
  /** All 16384 are served. */
  readonly complete: boolean;
}

export class SlotMap {
  /** Increases with each change. */
  revision = 0;
  readonly #shards = new Map<string, ShardDescriptor>();
  /** The shard that owns each slot, or null if no owner is known. */
  #owners: (ShardDescriptor | null)[] | null = null;
  #coverage: Coverage | null = null;

  /** Stores `descriptor` if it is newer than the known descriptor of its shard. Returns true if it was stored. */
  apply(descriptor: ShardDescriptor): boolean {
    const known = this.#shards.get(descriptor.shard);
    if (known !== undefined && compareDescriptors(known, descriptor) >= 0) return false;
    this.#shards.set(descriptor.shard, descriptor);
    this.revision++;
    this.#owners = null;
    this.#coverage = null;
    return true;
  }

  /** Returns the newest descriptor of `shard`, even if the shard has been removed. */
  shard(shard: string): ShardDescriptor | undefined {
    return this.#shards.get(shard);
  }

  /** Returns all descriptors sorted by name, including those of removed shards. */
  descriptors(): ShardDescriptor[] {
    return [...this.#shards.values()].sort((a, b) => compareText(a.shard, b.shard));
  }

  /** Returns the existing shards sorted by name. */
  shards(): ShardDescriptor[] {
    return this.descriptors().filter((descriptor) => descriptor.members.length > 0);
  }

  /** Returns the shard that owns `slot` (0 to 16383), or null if no owner is known. */
  ownerOf(slot: number): ShardDescriptor | null {
    this.#owners ??= this.#computeOwners();
    return this.#owners[slot];
  }

  /**
   * Returns the slots that `shard` owns as ascending inclusive ranges, excluding claims that another shard supersedes.
   */
  rangesOf(shard: string): (readonly [number, number])[] {
    return this.rangesBy('shard').get(shard) ?? [];
  }

  /** Like {@link rangesOf}, for all shards, by name or by the primary's memberId. Omits a shard if that is empty. */
  rangesBy(key: 'shard' | 'primary'): Map<string, [number, number][]> {
    const all = new Map<string, [number, number][]>();
    for (let first = 0, end = 0; first < SLOT_COUNT; first = end) {
      const owner = this.ownerOf(first);
      while (end < SLOT_COUNT && this.ownerOf(end) === owner) end++;
      if (owner === null || owner[key] === '') continue;
      const ranges = all.get(owner[key]) ?? [];
      ranges.push([first, end - 1]);
      all.set(owner[key], ranges);
    }
    return all;
  }

  /** Whether all slots are owned and served; computed once for each change of the map. */
  coverage(): Coverage {
    if (this.#coverage !== null) return this.#coverage;
    let owned = 0;
    let served = 0;
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const owner = this.ownerOf(slot);
      if (owner === null) continue;
      owned++;
      if (owner.primary !== '') served++;
    }
    this.#coverage = { owned, served, complete: served === SLOT_COUNT };
    return this.#coverage;
  }

  /** The highest epoch of any slot: CLUSTER INFO's cluster_current_epoch. */
  currentEpoch(): number {
    let epoch = 0;
    for (const { slots } of this.#shards.values()) {
      for (const range of slots) epoch = Math.max(epoch, range.epoch);
    }
    return epoch;
  }

  #computeOwners(): (ShardDescriptor | null)[] {
    const owners = Array<ShardDescriptor | null>(SLOT_COUNT).fill(null);
    // The last claim written wins: the highest epoch and, among equal epochs, the first name.
    const claims = this.descriptors()
      .reverse()
      .flatMap((descriptor) => descriptor.slots.map((range) => ({ descriptor, range })))
      .sort((a, b) => a.range.epoch - b.range.epoch);
    for (const { descriptor, range } of claims)
      owners.fill(descriptor, range.first, range.last + 1);
    return owners;
  }
}

/** The primary of `descriptor`, or null when it has none. */
export function primaryOf(descriptor: ShardDescriptor): MemberDescriptor | null {
  return descriptor.members.find(({ memberId }) => memberId === descriptor.primary) ?? null;
}

/**
 * Returns a negative number if `a` is older than `b`. Only one primary writes in a term, so equal (term, version)
 * implies equal content. If that is ever violated, the encoded bytes break the tie identically on all nodes.
 */
export function compareDescriptors(a: ShardDescriptor, b: ShardDescriptor): number {
  if (a.term !== b.term) return a.term - b.term;
  if (a.version !== b.version) return a.version - b.version;
  if (a === b) return 0;
  return compareBytes(descriptorBytes(a), descriptorBytes(b));
}

function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at++) if (a[at] !== b[at]) return a[at] - b[at];
  return a.length - b.length;
}

function compareText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
