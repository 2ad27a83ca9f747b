/**
 * The shared implementation of SORT and SORT_RO (Redis: sortCommandGeneric). Elements are sorted numerically or
 * bytewise, either by their own value or by the weight that BY looks up. A BY pattern without `*` keeps their existing
 * order. The result contains the elements or the values that GET looks up. In cluster mode, BY and GET may not look up
 * other keys.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { compareBytes, latin1 } from '#base/bytes.ts';
import { KEY, LIMIT_ARGUMENT, oneKey, pureToken } from '#engine/commands/define.ts';
import { mayHoldKeys, mayStore } from '#engine/commands/memory-limits.ts';
import { raiseStored } from '#engine/commands/notify.ts';
import { mayReadAnyKey } from '#engine/commands/permissions.ts';
import { MemberBuffer } from '#engine/commands/set/member-buffer.ts';
import type { ArgumentDoc, CommandContext, KeySpec } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { parseAnyDouble, parseDouble } from '#protocol/resp/number.ts';
import { SortPattern } from './sort-pattern.ts';

/** The result of a key spec that cannot locate a key. The keys that BY and GET read depend on the elements. */
export const NO_KEY = -1;

/** The key specs shared by SORT and SORT_RO. */
export const SORT_KEYS: readonly KeySpec[] = [
  oneKey(1, ['RO', 'access']),
  {
    flags: ['RO', 'access'],
    begin: { locate: () => NO_KEY },
    find: { unknown: true },
    notes:
      'BY and GET read keys whose names depend on the elements; in cluster mode they read no keys',
  },
];

/** The arguments shared by SORT and SORT_RO, for COMMAND DOCS. */
export const SORT_ARGUMENTS: readonly ArgumentDoc[] = [
  KEY,
  {
    name: 'by-pattern',
    displayText: 'pattern',
    type: 'pattern',
    token: 'BY',
    keySpecIndex: 1,
    flags: ['optional'],
  },
  LIMIT_ARGUMENT,
  {
    name: 'get-pattern',
    displayText: 'pattern',
    type: 'pattern',
    token: 'GET',
    keySpecIndex: 1,
    flags: ['optional', 'multiple', 'multiple_token'],
  },
  {
    name: 'order',
    type: 'oneof',
    flags: ['optional'],
    arguments: [pureToken('ASC'), pureToken('DESC')],
  },
  { name: 'sorting', type: 'pure-token', token: 'ALPHA', flags: ['optional'] },
];

interface SortOptions {
  descending: boolean;
  byBytes: boolean;
  /** True if the BY pattern has no `*`. */
  unsorted: boolean;
  by: SortPattern | null;
  readonly gets: SortPattern[];
  offset: number;
  /** A negative limit selects all elements. */
  limit: number;
  /** The argument index of the STORE key, or 0 for none. */
  storeAt: number;
}

const elements = new MemberBuffer();
/** The weights that BY looked up. */
const weights = new MemberBuffer();
/** The elements or GET values that STORE writes. */
const results = new MemberBuffer();

/** Sorts the key in argument 1, and replies with the result or stores it. */
export function sortKey(context: CommandContext, readOnly: boolean): void {
  const { args, keyspace, node, reply } = context;
  if (!mayHoldKeys(context, args.count)) return;
  const options = readOptions(context, readOnly);
  if (options === null) return;
  keyspace.countsLookUps = true;
  const type = keyspace.find(args.bytes, args.start(1), args.end(1));
  if (type !== 'none' && type !== 'list' && type !== 'set' && type !== 'zset') {
    reply.error(ERRORS.wrongType);
    return;
  }
  // Stored results and script input must be deterministic, but the order of a set can differ between members.
  const mustBeDeterministic = options.storeAt !== 0 || node.functions.running !== null;
  if (options.unsorted && type === 'set' && mustBeDeterministic) {
    options.unsorted = false;
    options.byBytes = true;
    options.by = null;
  }
  elements.clear(context);
  weights.clear(context);
  gather(context, type);
  const order = elements.overflowed ? null : orderOf(context, options);
  if (order === null || weights.overflowed) reply.limitError(ERRORS.resultTooLarge);
  else if (typeof order === 'string') reply.error(order);
  else {
    weights.release();
    deliver(context, options, order);
  }
  for (const buffer of [elements, weights, results]) buffer.release();
}

/** Parses the options. Writes an error and returns null if they are invalid. */
function readOptions(context: CommandContext, readOnly: boolean): SortOptions | null {
  const { args, reply } = context;
  const options: SortOptions = {
    descending: false,
    byBytes: false,
    unsorted: false,
    by: null,
    gets: [],
    offset: 0,
    limit: -1,
    storeAt: 0,
  };
  let error = '';
  for (let i = 2; i < args.count && error === ''; i++) {
    const left = args.count - i - 1;
    if (args.equalsIgnoreCase(i, 'ASC')) options.descending = false;
    else if (args.equalsIgnoreCase(i, 'DESC')) options.descending = true;
    else if (args.equalsIgnoreCase(i, 'ALPHA')) options.byBytes = true;
    else if (left >= 2 && args.equalsIgnoreCase(i, 'LIMIT')) {
      const offset = args.clampedInteger(i + 1);
      const limit = args.clampedInteger(i + 2);
      if (offset === undefined || limit === undefined) error = ERRORS.notInteger;
      else {
        options.offset = Math.max(0, offset);
        options.limit = limit;
      }
      i += 2;
    } else if (!readOnly && left >= 1 && args.equalsIgnoreCase(i, 'STORE')) {
      options.storeAt = ++i;
    } else if (left >= 1 && args.equalsIgnoreCase(i, 'BY')) {
      options.by = patternAt(args, ++i);
      if (options.by.hasStar) error = patternLookupError(context, 'BY');
      else options.unsorted = true;
    } else if (left >= 1 && args.equalsIgnoreCase(i, 'GET')) {
      options.gets.push(patternAt(args, ++i));
      error = patternLookupError(context, 'GET');
    } else {
      error = ERRORS.syntax;
    }
  }
  if (error === '') return options;
  reply.error(error);
  return null;
}

function patternAt(args: Arguments, i: number): SortPattern {
  return new SortPattern(args.bytes, args.start(i), args.end(i));
}

/** Returns an error message if BY or GET may not read arbitrary keys, otherwise ''. */
function patternLookupError(
  { given, node, session }: CommandContext,
  option: 'BY' | 'GET',
): string {
  if (node.clusterMode) return ERRORS.sortInCluster(option);
  const entry = session.user.unrestricted ? undefined : node.commands.find(given);
  if (entry === undefined || mayReadAnyKey(session.user, entry, given)) return '';
  return ERRORS.sortWithoutPermission(option);
}

/** Copies all elements of the most recently found key, in their existing order. */
function gather({ keyspace }: CommandContext, type: string): void {
  const { lists, sets, sortedSets } = keyspace;
  if (type === 'list') {
    for (let more = lists.seek(0); more; more = lists.next()) append(lists.element);
  } else if (type === 'set') {
    for (let more = sets.first(); more; more = sets.next()) append(sets.member);
  } else if (type === 'zset') {
    for (let more = sortedSets.seek(0); more; more = sortedSets.next()) append(sortedSets.member);
  }
}

function append({ bytes, start, end }: ByteRange): void {
  elements.append(bytes, start, end);
}

/** Returns the element positions in sorted order, or an error. */
function orderOf(context: CommandContext, options: SortOptions): Int32Array | string {
  const { by, byBytes, descending, unsorted } = options;
  const order = new Int32Array(elements.positionCount);
  for (let position = 0; position < order.length; position++) order[position] = position;
  if (unsorted) return descending ? order.reverse() : order;
  const sign = descending ? -1 : 1;
  const found = by === null ? null : lookUpWeights(context, by);
  if (byBytes) {
    if (found === null) return order.sort((a, b) => sign * comparePositions(elements, a, b));
    order.sort((a, b) => sign * compareFound(found[a], found[b]));
    // A followed source replicates the command, but its order of ties depends on its C library and hash seed.
    const isUnknown = context.keyspace.isReplicating && selectsTie(order, found, options);
    return isUnknown ? ERRORS.unspecifiedOrder : order;
  }
  const numbers = new Float64Array(order.length);
  for (let position = 0; position < order.length; position++) {
    if (found === null) numbers[position] = numberAt(elements, position);
    else if (found[position] >= 0) numbers[position] = numberAt(weights, found[position]);
    if (Number.isNaN(numbers[position])) return ERRORS.elementNotDouble;
  }
  return order.sort((a, b) => {
    if (numbers[a] !== numbers[b]) return numbers[a] < numbers[b] ? -sign : sign;
    return sign * comparePositions(elements, a, b);
  });
}

/** Returns true if a selected element has the same weight as a different element. */
function selectsTie(order: Int32Array, found: Int32Array, { offset, limit }: SortOptions): boolean {
  const beyond = limit < 0 ? order.length : offset + limit;
  let runStart = 0;
  let isMixed = false;
  for (let i = 1; i <= order.length; i++) {
    if (i < order.length && compareFound(found[order[i - 1]], found[order[i]]) === 0) {
      isMixed ||= comparePositions(elements, order[i - 1], order[i]) !== 0;
      continue;
    }
    if (isMixed && Math.max(runStart, offset) < Math.min(i, beyond)) return true;
    runStart = i;
    isMixed = false;
  }
  return false;
}

/** Looks up the BY weight of each element. Returns each weight's position in `weights`, or -1 if it is missing. */
function lookUpWeights(context: CommandContext, by: SortPattern): Int32Array {
  const found = new Int32Array(elements.positionCount).fill(-1);
  for (let position = 0; position < found.length; position++) {
    if (!by.find(context, elements.bytes, elements.start(position), elements.end(position)))
      continue;
    found[position] = weights.positionCount;
    weights.append(by.value.bytes, by.value.start, by.value.end);
  }
  return found;
}

/** Compares the weights at two positions in `weights`. A missing weight sorts first. */
function compareFound(a: number, b: number): number {
  return a === -1 || b === -1 ? Math.sign(a - b) : comparePositions(weights, a, b);
}

function comparePositions(members: MemberBuffer, a: number, b: number): number {
  const { bytes } = members;
  return compareBytes(
    bytes,
    members.start(a),
    members.end(a),
    bytes,
    members.start(b),
    members.end(b),
  );
}

/**
 * Parses a member as strtod does: leading whitespace and the empty string are allowed. An out-of-range value gives NaN.
 */
function numberAt(members: MemberBuffer, position: number): number {
  const { bytes } = members;
  const start = members.start(position);
  let end = start;
  while (end < members.end(position) && bytes[end] !== 0) end++;
  const text = latin1(bytes, start, end);
  if (text === '') return 0;
  const digits = text.replace(/^[ \t\n\v\f\r]+/, '');
  return parseDouble(digits) === undefined ? Number.NaN : parseAnyDouble(digits);
}

function deliver(
  context: CommandContext,
  { gets, limit, offset, storeAt }: SortOptions,
  order: Int32Array,
): void {
  const first = Math.min(offset, order.length);
  const beyond = limit < 0 ? order.length : Math.min(order.length, first + limit);
  const chosen = order.subarray(first, beyond);
  if (storeAt !== 0) store(context, gets, chosen, storeAt);
  else if (gets.length > 0) replyFound(context, gets, chosen);
  else {
    const { reply } = context;
    reply.array(chosen.length);
    for (const position of chosen) {
      reply.bulk(elements.bytes, elements.start(position), elements.end(position));
    }
  }
}

function replyFound(context: CommandContext, gets: SortPattern[], chosen: Int32Array): void {
  const { reply } = context;
  reply.array(chosen.length * gets.length);
  for (const position of chosen) {
    if (reply.overflowed) return;
    for (const get of gets) {
      const isFound = get.find(
        context,
        elements.bytes,
        elements.start(position),
        elements.end(position),
      );
      if (isFound) reply.bulkRange(get.value);
      else reply.null();
    }
  }
}

function store(
  context: CommandContext,
  gets: SortPattern[],
  chosen: Int32Array,
  storeAt: number,
): void {
  const { args, keyspace, reply } = context;
  results.clear(context);
  // Copy all results first, because GET may read the key that STORE replaces.
  for (const position of chosen) {
    if (results.overflowed) break;
    const start = elements.start(position);
    const end = elements.end(position);
    if (gets.length === 0) results.append(elements.bytes, start, end);
    for (const get of gets) {
      if (get.find(context, elements.bytes, start, end)) {
        results.append(get.value.bytes, get.value.start, get.value.end);
      } else {
        results.append(elements.bytes, end, end);
      }
    }
  }
  if (results.overflowed) {
    reply.limitError(ERRORS.resultTooLarge);
    return;
  }
  elements.release();
  if (!mayStore(context, storeAt, results.count, results.byteLength)) return;
  const key = args.bytes;
  const keyStart = args.start(storeAt);
  const keyEnd = args.end(storeAt);
  const existed = keyspace.deleteForReplace(key, keyStart, keyEnd);
  const { bytes, positionCount } = results;
  for (let i = 0; i < positionCount; i++) {
    keyspace.lists.push(key, keyStart, keyEnd, false, bytes, results.start(i), results.end(i));
  }
  raiseStored(context, 'sortstore', positionCount, existed, storeAt);
  reply.integer(positionCount);
}
