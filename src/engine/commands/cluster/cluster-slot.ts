/** Implements CLUSTER KEYSLOT, COUNTKEYSINSLOT and GETKEYSINSLOT, which map between keys and hash slots. */
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { clusterCommand } from '#engine/commands/define.ts';
import { mayHoldKeys } from '#engine/commands/memory-limits.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** Parses argument `at` as a slot number. Returns null if it is invalid. */
export function slotAt(args: Arguments, at: number): number | null {
  const slot = args.clampedInteger(at);
  return slot === undefined || slot < 0 || slot >= SLOT_COUNT ? null : slot;
}

export const clusterKeySlot = clusterCommand({
  name: 'keyslot',
  arity: 3,
  since: '3.0.0',
  summary: 'Returns the hash slot that a key belongs to.',
  complexity: 'O(N), N = bytes of the key',
  flags: ['stale'],
  arguments: [{ name: 'key', type: 'string' }],
  run: ({ args, reply }) => reply.integer(slotOfKey(args.bytes, args.start(2), args.end(2))),
});

export const clusterCountKeysInSlot = clusterCommand({
  name: 'countkeysinslot',
  arity: 3,
  since: '3.0.0',
  summary: 'Counts the keys that this member has in a slot.',
  complexity: 'O(1)',
  flags: ['stale'],
  scope: 'whole',
  arguments: [{ name: 'slot', type: 'integer' }],
  run: ({ args, reply, node }) => {
    const value = args.integer(2);
    const slot = slotAt(args, 2);
    if (value === undefined) reply.error(ERRORS.notInteger);
    else if (slot === null) reply.error(ERRORS.invalidSlot);
    else reply.integer(node.countKeysInSlot(slot));
  },
});

export const clusterGetKeysInSlot = clusterCommand({
  name: 'getkeysinslot',
  arity: 4,
  since: '3.0.0',
  summary: 'Returns up to a given number of the keys that this member has in a slot.',
  complexity: 'O(N), N = keys requested',
  flags: ['stale'],
  scope: 'whole',
  tips: ['nondeterministic_output'],
  arguments: [
    { name: 'slot', type: 'integer' },
    { name: 'count', type: 'integer' },
  ],
  run: (context) => {
    const { args, reply, node } = context;
    const limit = args.clampedInteger(3);
    if (args.integer(2) === undefined || limit === undefined) {
      reply.error(ERRORS.notInteger);
      return;
    }
    const slot = slotAt(args, 2);
    if (slot === null || limit < 0) {
      reply.error(ERRORS.invalidSlotCount);
      return;
    }
    if (!mayHoldKeys(context, Math.min(limit, node.countKeysInSlot(slot)))) return;
    const keys = node.keysInSlot(slot, limit);
    reply.array(keys.length);
    for (const key of keys) reply.bulk(key);
  },
});
