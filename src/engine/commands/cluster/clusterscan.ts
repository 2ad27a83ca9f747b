/**
 * Implements CLUSTERSCAN, which iterates over the keys of all shards with one cursor.
 *
 * A cursor is `order-{tag}-hash`. Its hash tag routes it, like a key, to the shard that owns the slot being scanned. A
 * call continues only through slots that this shard owns, so a migration cannot hide keys. `order` identifies the hash
 * order in which the position was computed. If the slot has moved to a shard with another order, its scan restarts.
 */
import { fromLatin1 } from '#base/bytes.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { clusterCommand, oneKey } from '#engine/commands/define.ts';
import { isWanted, readScanOptions, type ScanOptions } from '#engine/commands/scan-options.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { SLOT_SPAN } from '#storage/keyspace/slot-index.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

const CURSOR = /^([^-]*)-\{[^-]*\}-(\d{1,20})$/;
/** The first and the last cursor of a scan, and the order in a cursor that points to the start of a slot. */
const NONE = '0';
/** Matches a pattern without wildcards, and one whose first hash tag precedes all wildcards. */
const IN_ONE_SLOT = /^[^*?[\\]*$|^[^*?[\\{]*\{[^*?[\\}]+\}/;
const TAG_RADIX = 36;

/** For each slot, a number whose digits are a hash tag of that slot. Built on first use. */
let tags: Int32Array | null = null;

function tagOf(slot: number): string {
  if (tags === null) {
    tags = new Int32Array(SLOT_COUNT);
    for (let number = 1, left = SLOT_COUNT; left > 0; number++) {
      const tag = fromLatin1(number.toString(TAG_RADIX));
      const found = slotOfKey(tag, 0, tag.length);
      if (tags[found] !== 0) continue;
      tags[found] = number;
      left--;
    }
  }
  return tags[slot].toString(TAG_RADIX);
}

function startOf(slot: number): string {
  return slot < SLOT_COUNT ? `${NONE}-{${tagOf(slot)}}-0` : NONE;
}

function slotOfArgument(args: Arguments, at: number): number {
  return slotOfKey(args.bytes, args.start(at), args.end(at));
}

function run(context: CommandContext): void {
  const { args, node, reply } = context;
  if (!node.clusterMode) {
    reply.error(ERRORS.noClusterMode);
    return;
  }
  const options = readScanOptions(context, 2, 'TYPE and SLOT');
  if (options === undefined) return;
  const { patternAt } = options;
  const matchSlot =
    patternAt !== 0 && IN_ONE_SLOT.test(args.latin1(patternAt))
      ? slotOfArgument(args, patternAt)
      : null;
  const onlySlot = options.slot ?? matchSlot;
  const isEmpty = matchSlot !== null && matchSlot !== onlySlot;
  const text = args.latin1(1);
  if (text === NONE) {
    replyWithoutKeys(context, isEmpty ? NONE : startOf(onlySlot ?? 0));
    return;
  }
  const cursor = CURSOR.exec(text);
  const slot = slotOfArgument(args, 1);
  if (cursor === null) reply.error(ERRORS.invalidClusterCursor);
  else if (options.slot !== null && options.slot !== slot) reply.error(ERRORS.cursorSlotMismatch);
  else if (isEmpty || (onlySlot !== null && onlySlot < slot)) replyWithoutKeys(context, NONE);
  else if (onlySlot !== null && onlySlot > slot) replyWithoutKeys(context, startOf(onlySlot));
  else {
    const hash = cursor[1] === orderOf(context) ? Number(cursor[2]) % SLOT_SPAN : 0;
    replyKeys(context, options, slot, hash, onlySlot !== null);
  }
}

function orderOf({ keyspace }: CommandContext): string {
  return `h${keyspace.scanOrder.toString(TAG_RADIX)}`;
}

function replyWithoutKeys({ reply }: CommandContext, cursor: string): void {
  reply.array(2);
  reply.bulkLatin1(cursor);
  reply.array(0);
}

function replyKeys(
  context: CommandContext,
  options: ScanOptions,
  slot: number,
  hash: number,
  isOnlySlot: boolean,
): void {
  const { args, keyspace, reply } = context;
  const endSlot = isOnlySlot ? slot + 1 : endOfStep(context, slot, options.count);
  reply.array(2);
  const at = reply.beginArray();
  let count = 0;
  const from = slot * SLOT_SPAN + hash;
  const next = keyspace.scanSlots(from, endSlot, options.count, (bytes, start, end, type) => {
    if (!isWanted(args, options, bytes, start, end, type)) return;
    reply.bulk(bytes, start, end);
    count++;
  });
  reply.endArray(at, count);
  const cursorAt = reply.length;
  if (next === 0) reply.bulkLatin1(isOnlySlot ? NONE : startOf(endSlot));
  else
    reply.bulkLatin1(
      `${orderOf(context)}-{${tagOf(Math.floor(next / SLOT_SPAN))}}-${next % SLOT_SPAN}`,
    );
  reply.moveBefore(at, cursorAt);
}

/** Returns the first slot after `slot` that another shard owns, or that a step of `count` keys does not need. */
function endOfStep({ keyspace, node }: CommandContext, slot: number, count: number): number {
  let end = slot + 1;
  for (let keys = 0; keys < count && end < SLOT_COUNT && node.owns(end); end++) {
    keys += keyspace.countKeysInSlot(end);
  }
  return end;
}

export const clusterscan = clusterCommand({
  name: 'clusterscan',
  arity: -2,
  since: '9.1.0',
  summary:
    'Returns the next batch of keys in a cursor-based scan of all shards. The cursor is routed like a key.',
  complexity: 'O(COUNT) per call, O(N) for a full scan, N = all keys',
  flags: ['readonly'],
  categories: ['keyspace'],
  keys: [oneKey(1, ['not_key'])],
  scope: 'whole',
  arguments: [
    { name: 'cursor', type: 'string' },
    { name: 'match-pattern', type: 'pattern', token: 'MATCH', flags: ['optional'] },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
    { name: 'type', type: 'string', token: 'TYPE', flags: ['optional'] },
    { name: 'slot', type: 'integer', token: 'SLOT', flags: ['optional'] },
  ],
  tips: ['nondeterministic_output', 'request_policy:special', 'response_policy:special'],
  run,
});
