/**
 * Which shards a cluster has and is to have. Pure.
 *
 * Invariants: a cluster that is being formed is formed as it was begun, until every slot is in a record; from then on
 * shards are born without slots, and slots move to them. A name is never given out again: the record of a shard that
 * was taken away stays.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { BootstrapRecord } from '#admin-client/wire.ts';
import { countSlots } from './balance.ts';
import { shardName, shardNames, shardNumber } from './members.ts';
import { equalSlotRanges, type SlotRange } from './slots.ts';

export interface PlannedShard {
  readonly name: string;
  /** With which it is formed; null: with none. */
  readonly slots: SlotRange | null;
  /** It is to be emptied, and taken away. */
  readonly leaving: boolean;
  /** It is not formed yet, and others have all slots. */
  readonly added: boolean;
}

/** Records by what became of their shards. */
export interface ShardRecords {
  readonly formed: readonly BootstrapRecord[];
  /** Names of those among them that are empty and on their way out, whatever is wished by now. */
  readonly retiring: ReadonlySet<string>;
  readonly retired: readonly BootstrapRecord[];
  /** Of a cluster that takes over volumes: names of the shards whose volumes are there. */
  readonly held: readonly string[];
  /** Records were given back to volumes: those of shards that were taken away before that are lost. */
  readonly isAdopted: boolean;
}

/** In the order of their names. */
export function planShards(wanted: number, records: ShardRecords): readonly PlannedShard[] {
  const isNew = records.held.length === 0 && !records.isAdopted;
  const first = isNew ? firstShards(wanted, records) : null;
  if (first !== null) return first;
  const { retiring } = records;
  const names = records.formed
    .map(({ shard }) => shard)
    .filter((name) => !retiring.has(name))
    .toSorted();
  const taken = new Set([...records.formed, ...records.retired].map(({ shard }) => shard));
  const room = Math.max(0, wanted - names.length);
  const more = records.held.filter((name) => !taken.has(name)).slice(0, room);
  const held = new Set(more);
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

/** The shards that a cluster begins with, while one of them is not formed yet; null from then on. */
function firstShards(wanted: number, records: ShardRecords): readonly PlannedShard[] | null {
  const { formed, retired } = records;
  const isWhole = countSlots(formed.flatMap(({ slots }) => slots)) === SLOT_COUNT;
  // Nobody goes before all are there.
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

/** By the slots that the shards were formed with; `wanted` where that is as good as any. */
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
  for (let numShards = least; numShards <= MOST_SHARDS; numShards++) {
    if (fits(numShards)) return numShards;
  }
  return null;
}

/** As the schema has it. */
const MOST_SHARDS = 500;
