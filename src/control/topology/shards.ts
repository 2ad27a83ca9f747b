/**
 * Plans which shards a cluster keeps, adds and removes. The functions are pure.
 *
 * While a new cluster is only partly formed, it keeps its original shard count, even if the spec changes, until every
 * slot is in a bootstrap record. After that, new shards are formed without slots, and slots migrate to them. The name
 * of a removed shard is not reused, because its bootstrap record is kept. A shard whose volumes exist is kept even if
 * its record is lost.
 */
import type { BootstrapRecord } from '#protocol/admin/wire.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { countSlots } from './assignment/balance.ts';
import { shardName, shardNames, shardNumber } from './members.ts';
import { equalSlotRanges, type SlotRange } from './slots.ts';

export interface PlannedShard {
  readonly name: string;
  /** The shard's initial slots; null for none. */
  readonly slots: SlotRange | null;
  /** True if the shard is to be emptied and removed. */
  readonly leaving: boolean;
  /** True if the shard is not formed yet and the other shards own all slots. */
  readonly added: boolean;
}

/** The bootstrap records, grouped by the state of their shards. */
export interface ShardRecords {
  readonly formed: readonly BootstrapRecord[];
  /** Names of the formed shards that are empty and being removed, regardless of the current spec. */
  readonly retiring: ReadonlySet<string>;
  readonly retired: readonly Pick<BootstrapRecord, 'shard'>[];
  /** The names of the shards whose volumes may hold data, with or without a record. */
  readonly held: readonly string[];
  /** True if the records were recovered from volumes. The records of shards that were removed earlier are lost. */
  readonly isAdopted: boolean;
}

/** Returns the planned shards, sorted by name. */
export function planShards(wanted: number, records: ShardRecords): readonly PlannedShard[] {
  const taken = new Set([...records.formed, ...records.retired].map(({ shard }) => shard));
  const held = new Set(records.held).difference(taken);
  const first = held.size === 0 && !records.isAdopted ? firstShards(wanted, records) : null;
  if (first !== null) return first;
  const { retiring } = records;
  const names = records.formed
    .map(({ shard }) => shard)
    .filter((name) => !retiring.has(name))
    .toSorted();
  const more = [...held];
  for (const name of held) taken.add(name);
  for (let number = 1; names.length + more.length < wanted; number++) {
    if (!taken.has(shardName(number))) more.push(shardName(number));
  }
  return [
    ...names.map((name, at) => ({ name, slots: null, leaving: at >= wanted, added: false })),
    ...[...retiring].map((name) => ({ name, slots: null, leaving: true, added: false })),
    ...more.map((name) => ({ name, slots: null, leaving: false, added: !held.has(name) })),
  ].toSorted((one, other) => (one.name < other.name ? -1 : 1));
}

/** Returns a cluster's initial shards while any of them is unformed, and null afterward. */
function firstShards(wanted: number, records: ShardRecords): readonly PlannedShard[] | null {
  const { formed, retired } = records;
  const isWhole = countSlots(formed.flatMap(({ slots }) => slots)) === SLOT_COUNT;
  // A shard is retired only after all initial shards were formed.
  if (isWhole || retired.length > 0) return null;
  const count = formed.length === 0 ? wanted : firstNumber(wanted, formed);
  if (count === null) return null;
  const ranges = equalSlotRanges(count);
  return shardNames(count).map((name, at) => ({
    name,
    slots: ranges[at],
    leaving: false,
    added: false,
  }));
}

/** Infers the initial shard count from the slots in the records. Prefers `wanted` if it matches. */
export function firstNumber(wanted: number, records: readonly BootstrapRecord[]): number | null {
  const fits = (numShards: number): boolean => {
    const ranges = equalSlotRanges(numShards);
    return records.every(
      ({ shard, slots }) =>
        JSON.stringify(slots) === JSON.stringify([ranges[shardNumber(shard) - 1]]),
    );
  };
  if (fits(wanted)) return wanted;
  const least = Math.max(...records.map(({ shard }) => shardNumber(shard)));
  for (let numShards = least; numShards <= MAX_SHARDS; numShards++) {
    if (fits(numShards)) return numShards;
  }
  return null;
}

/** The maximum of numShards in the schema. */
const MAX_SHARDS = 500;
