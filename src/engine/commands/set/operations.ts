/**
 * Computes the intersection, union and difference of sets for SINTER, SUNION, SDIFF and their variants. All keys are
 * looked up first, so a wrong type is an error regardless of the other keys. The members are then collected in one
 * buffer and returned or stored.
 */
import { mayStore } from '#engine/commands/memory-limits.ts';
import { raiseStored } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findSet } from './find-set.ts';
import { MemberBuffer } from './member-buffer.ts';

export type SetOperation = 'intersection' | 'union' | 'difference';

/** The keyspace event emitted when each operation stores its result. */
const STORED = {
  intersection: 'sinterstore',
  union: 'sunionstore',
  difference: 'sdiffstore',
} as const;

const KEPT_SOURCES = 256;
/** All sets iterate in the same hash order, so a few lookups in other sets miss the CPU cache less than a new table. */
const MAX_LOOKED_UP_SOURCES = 2;
/** A lookup in a smaller set may be a linear search. */
const MIN_LOOKED_UP_MEMBERS = 1024;

const members = new MemberBuffer();
/** For each source: the record of its key (0 if it does not exist) and its size. */
let records = new Int32Array(KEPT_SOURCES);
let sizes = new Int32Array(KEPT_SOURCES);
let sourceCount = 0;

/** Runs SINTER, SUNION or SDIFF on the keys starting at argument 1 and replies with the members. */
export function replyWithMembers(context: CommandContext, operation: SetOperation): void {
  const { reply } = context;
  if (!findSources(context, 1, context.args.count)) return;
  gather(context, operation);
  if (members.overflowed) reply.limitError(ERRORS.resultTooLarge);
  else replyGathered(context);
  members.release();
}

function replyGathered({ reply }: CommandContext): void {
  reply.set(members.count);
  const { bytes, positionCount } = members;
  for (let position = 0; position < positionCount; position++) {
    const end = members.end(position);
    if (end >= 0) reply.bulk(bytes, members.start(position), end);
  }
}

/**
 * Runs SINTERSTORE, SUNIONSTORE or SDIFFSTORE on the keys starting at argument 2 and stores the result in the key in
 * argument 1.
 */
export function storeMembers(context: CommandContext, operation: SetOperation): void {
  if (!findSources(context, 2, context.args.count)) return;
  gather(context, operation);
  if (members.overflowed) context.reply.limitError(ERRORS.resultTooLarge);
  else if (mayStore(context, 1, members.count, members.byteLength))
    storeGathered(context, operation);
  members.release();
}

function storeGathered(context: CommandContext, operation: SetOperation): void {
  const { args, keyspace, reply } = context;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  const wasThere = keyspace.deleteForReplace(args.bytes, keyStart, keyEnd);
  const { bytes, positionCount } = members;
  for (let position = 0; position < positionCount; position++) {
    const end = members.end(position);
    if (end < 0) continue;
    keyspace.sets.add(args.bytes, keyStart, keyEnd, bytes, members.start(position), end);
  }
  raiseStored(context, STORED[operation], members.count, wasThere);
  reply.integer(members.count);
}

/**
 * Counts the members common to the sets in arguments `from` to `to` (exclusive), up to `limit` (0 means no limit).
 * Returns -1 after writing an error.
 */
export function countShared(
  context: CommandContext,
  from: number,
  to: number,
  limit: number,
): number {
  if (!findSources(context, from, to)) return -1;
  const most = limit === 0 ? Infinity : limit;
  if (!smallestFirst()) return 0;
  const { sets } = context.keyspace;
  sets.open(records[0]);
  let count = 0;
  for (let more = sets.first(); more && count < most; more = sets.next()) {
    if (inAllOthers(context)) count++;
  }
  return count;
}

/** Looks up the keys in arguments `from` to `to` (exclusive). Returns false after writing an error. */
function findSources(context: CommandContext, from: number, to: number): boolean {
  const { keyspace } = context;
  sourceCount = to - from;
  keyspace.countsLookUps = true;
  if (sourceCount > records.length || records.length > KEPT_SOURCES) {
    const capacity = Math.max(sourceCount, KEPT_SOURCES);
    records = new Int32Array(capacity);
    sizes = new Int32Array(capacity);
  }
  for (let i = 0; i < sourceCount; i++) {
    const found = findSet(context, from + i);
    if (found === 'refused') return false;
    records[i] = found === 'found' ? keyspace.found : 0;
    sizes[i] = found === 'found' ? keyspace.sets.size : 0;
  }
  return true;
}

function gather(context: CommandContext, operation: SetOperation): void {
  members.clear(context);
  if (operation === 'intersection') gatherIntersection(context);
  else if (operation === 'union') gatherUnion(context);
  else if (records[0] !== 0) gatherDifference(context);
}

function gatherIntersection(context: CommandContext): void {
  const { sets } = context.keyspace;
  if (!smallestFirst()) return;
  sets.open(records[0]);
  const { member } = sets;
  for (let more = sets.first(); more; more = sets.next()) {
    if (inAllOthers(context)) members.append(member.bytes, member.start, member.end);
  }
}

function gatherUnion(context: CommandContext): void {
  const { sets } = context.keyspace;
  const { member } = sets;
  const looksUp = sourceCount <= MAX_LOOKED_UP_SOURCES && sizes[0] >= MIN_LOOKED_UP_MEMBERS;
  for (let i = 0; i < sourceCount && !members.overflowed; i++) {
    if (records[i] === 0) continue;
    sets.open(records[i]);
    for (let more = sets.first(); more; more = sets.next()) {
      if (!looksUp) members.add(member.bytes, member.start, member.end);
      else if (!inAny(context, 0, i)) members.append(member.bytes, member.start, member.end);
    }
  }
}

/**
 * Uses the cheaper of two algorithms: look up each member of the first set in the others, or copy the first set and
 * remove all members of the others.
 */
function gatherDifference(context: CommandContext): void {
  const { sets } = context.keyspace;
  const { member } = sets;
  let others = 0;
  let otherSizes = 0;
  for (let i = 1; i < sourceCount; i++) {
    if (records[i] === records[0]) return;
    if (records[i] === 0) continue;
    others++;
    otherSizes += sizes[i];
  }
  // Halve the estimate, because lookups stop at the first set that has the member.
  const lookupCost = (sizes[0] * others) / 2;
  const subtracts = lookupCost > sizes[0] + otherSizes;
  sets.open(records[0]);
  for (let more = sets.first(); more; more = sets.next()) {
    if (subtracts) members.add(member.bytes, member.start, member.end);
    else if (!inAny(context, 1, sourceCount))
      members.append(member.bytes, member.start, member.end);
  }
  if (!subtracts) return;
  for (let i = 1; i < sourceCount && members.count > 0; i++) {
    if (records[i] === 0) continue;
    sets.open(records[i]);
    for (let more = sets.first(); more; more = sets.next()) {
      members.remove(member.bytes, member.start, member.end);
    }
  }
}

/** Moves the smallest set to the front. Returns false if any set is empty. */
function smallestFirst(): boolean {
  let smallest = 0;
  for (let i = 0; i < sourceCount; i++) {
    if (records[i] === 0) return false;
    if (sizes[i] < sizes[smallest]) smallest = i;
  }
  const record = records[smallest];
  records[smallest] = records[0];
  records[0] = record;
  return true;
}

/** Returns true if the current member of the first set is in all other sets. */
function inAllOthers({ keyspace }: CommandContext): boolean {
  const { sets } = keyspace;
  const { member } = sets;
  for (let i = 1; i < sourceCount; i++) {
    if (!sets.contains(records[i], member.bytes, member.start, member.end)) return false;
  }
  return true;
}

/** Returns true if the current member is in any of the sources `from` to `to` (exclusive). */
function inAny({ keyspace }: CommandContext, from: number, to: number): boolean {
  const { sets } = keyspace;
  const { member } = sets;
  for (let i = from; i < to; i++) {
    if (records[i] === 0) continue;
    if (sets.contains(records[i], member.bytes, member.start, member.end)) return true;
  }
  return false;
}
