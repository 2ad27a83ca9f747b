/**
 * Implements CLUSTER SLOT-STATS, which reports the number of keys in the slots of this member's shard. Like Redis and
 * Valkey with their default settings, it reports no other metric.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import { clusterCommand, pureToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { slotAt } from './cluster-slot.ts';
import { findMember } from './shards.ts';

interface SlotStatistics {
  readonly slot: number;
  readonly keyCount: number;
}

/** Selects and orders the slots to report. It receives the shard's slots in ascending order. */
type Selection = (slots: SlotStatistics[]) => SlotStatistics[];

/** Parses the arguments of SLOTSRANGE. Returns an error message if they are invalid. */
function readRange(args: Arguments): Selection | string {
  const first = slotAt(args, 3);
  const last = slotAt(args, 4);
  if (first === null || last === null) return ERRORS.slotOutOfRange;
  if (first > last) return ERRORS.slotRangeReversed(first, last);
  return (slots) => slots.filter(({ slot }) => slot >= first && slot <= last);
}

/** Parses the arguments of ORDERBY. Returns an error message if they are invalid. */
function readOrder(args: Arguments): Selection | string {
  if (!args.equalsIgnoreCase(3, 'KEY-COUNT')) return ERRORS.unknownSlotMetric;
  let limit = 0;
  let direction = 0;
  for (let at = 4; at < args.count; at++) {
    const isAscending = args.equalsIgnoreCase(at, 'ASC');
    if (at + 1 < args.count && args.equalsIgnoreCase(at, 'LIMIT')) {
      const given = args.clampedInteger(++at) ?? 0;
      if (given < 1 || given > SLOT_COUNT) return ERRORS.slotLimitOutOfRange;
      if (limit !== 0) return ERRORS.repeatedSlotFilter;
      limit = given;
    } else if (isAscending || args.equalsIgnoreCase(at, 'DESC')) {
      if (direction !== 0) return ERRORS.repeatedSlotFilter;
      direction = isAscending ? 1 : -1;
    } else {
      return ERRORS.syntax;
    }
  }
  // The sort is stable, so slots with equal counts stay in ascending order.
  return (slots) =>
    slots
      .sort((one, other) => (one.keyCount - other.keyCount) * (direction || -1))
      .slice(0, limit || SLOT_COUNT);
}

function readSelection(args: Arguments): Selection | string {
  if (args.count === 5 && args.equalsIgnoreCase(2, 'SLOTSRANGE')) return readRange(args);
  if (args.equalsIgnoreCase(2, 'ORDERBY')) return readOrder(args);
  return ERRORS.subcommandSyntax(args.text(1), 'CLUSTER');
}

function run({ args, node, reply, session }: CommandContext): void {
  const select = readSelection(args);
  if (typeof select === 'string') {
    reply.error(select);
    return;
  }
  const own = findMember(node.clusterShards(session.listener), node.nodeId);
  const slots: SlotStatistics[] = [];
  for (const [first, last] of own?.shard.slots ?? []) {
    for (let slot = first; slot <= last; slot++) {
      slots.push({ slot, keyCount: node.countKeysInSlot(slot) });
    }
  }
  const selected = select(slots);
  reply.array(selected.length);
  for (const { slot, keyCount } of selected) {
    reply.array(2);
    reply.integer(slot);
    reply.map(1);
    reply.bulkLatin1('key-count');
    reply.integer(keyCount);
  }
}

export const clusterSlotStats = clusterCommand({
  name: 'slot-stats',
  arity: -4,
  since: '8.0.0',
  summary:
    "Returns the number of keys in a range of this shard's slots, or in its largest or smallest slots. The only metric is `key-count`.",
  complexity: 'O(N * log(N)), N = slots of the shard',
  flags: ['loading', 'stale'],
  scope: 'whole',
  tips: ['nondeterministic_output', 'request_policy:all_shards'],
  arguments: [
    {
      name: 'filter',
      type: 'oneof',
      arguments: [
        {
          name: 'slotsrange',
          type: 'block',
          token: 'SLOTSRANGE',
          arguments: [
            { name: 'start-slot', type: 'integer' },
            { name: 'end-slot', type: 'integer' },
          ],
        },
        {
          name: 'orderby',
          type: 'block',
          token: 'ORDERBY',
          arguments: [
            { name: 'metric', type: 'string' },
            { name: 'limit', type: 'integer', token: 'LIMIT', flags: ['optional'] },
            {
              name: 'order',
              type: 'oneof',
              flags: ['optional'],
              arguments: [pureToken('ASC'), pureToken('DESC')],
            },
          ],
        },
      ],
    },
  ],
  run,
});
