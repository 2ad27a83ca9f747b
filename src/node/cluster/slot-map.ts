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
import type {
  AssignedRange,
  MemberDescriptor,
  ShardDescriptor,
} from '#protocol/slots/descriptor.ts';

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
  /** For each slot, the highest epoch that was ever claimed or handed over, and its shard. Null until the first. */
  #latest: { readonly epochs: Float64Array; readonly shards: string[] } | null = null;

  /** Stores `descriptor` if it is newer than the known descriptor of its shard. Returns true if it was stored. */
  apply(descriptor: ShardDescriptor): boolean {
    const known = this.#shards.get(descriptor.shard);
    if (known !== undefined && compareDescriptors(known, descriptor) >= 0) return false;
    this.#shards.set(descriptor.shard, descriptor);
    if (known !== undefined && !isSameSlots(known.slots, descriptor.slots))
      for (const range of known.slots) this.expect(known.shard, range);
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

  /** Records that `shard` has owned these slots or is about to, although its descriptor may not claim them. */
  expect(shard: string, { first, last, epoch }: AssignedRange): void {
    const { epochs, shards } = (this.#latest ??= {
      epochs: new Float64Array(SLOT_COUNT),
      shards: Array<string>(SLOT_COUNT).fill(''),
    });
    for (let slot = first; slot <= last; slot++) {
      if (epoch < epochs[slot]) continue;
      epochs[slot] = epoch;
      shards[slot] = shard;
    }
  }

  /**
   * Returns the shard to which clients are sent for `slot`. Unlike {@link ownerOf}, it has no holes during a migration,
   * when the source no longer claims the slot and the claim of the target has not arrived.
   */
  advertisedOwnerOf(slot: number): ShardDescriptor | null {
    const owner = this.ownerOf(slot);
    const latest = this.#latest;
    if (latest === null || latest.shards[slot] === owner?.shard) return owner;
    const expected = this.#shards.get(latest.shards[slot]);
    if (expected === undefined || expected.members.length === 0) return owner;
    const claim = owner?.slots.find(({ first, last }) => first <= slot && slot <= last);
    return latest.epochs[slot] > (claim?.epoch ?? 0) ? expected : owner;
  }

  /**
   * Returns the slots of each shard as ascending inclusive ranges, by name or by the primary's memberId. It excludes
   * claims that another shard supersedes, and omits a shard whose key is empty.
   */
  rangesBy(
    key: 'shard' | 'primary',
    ownerOf = (slot: number): ShardDescriptor | null => this.ownerOf(slot),
  ): Map<string, [number, number][]> {
    const all = new Map<string, [number, number][]>();
    for (let first = 0, end = 0; first < SLOT_COUNT; first = end) {
      const owner = ownerOf(first);
      while (end < SLOT_COUNT && ownerOf(end) === owner) end++;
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

function isSameSlots(a: readonly AssignedRange[], b: readonly AssignedRange[]): boolean {
  const isSame = ({ first, last, epoch }: AssignedRange, at: number): boolean =>
    first === b[at].first && last === b[at].last && epoch === b[at].epoch;
  return a.length === b.length && a.every(isSame);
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
