/** Implements the commands that create Bloom filters and add items: BF.RESERVE, BF.ADD, BF.MADD and BF.INSERT. */
import { optionalToken } from '#engine/commands/define.ts';
import { effectBytesOf, writeRefusal } from '#engine/commands/memory-limits.ts';
import { raise } from '#engine/commands/notify.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { ITEM_HASH_BYTES } from '#storage/data/bloom/filter.ts';
import { MAX_ITEMS, withNextLayer } from '#storage/data/bloom/header.ts';
import type { BloomFilters } from '#storage/keyspace/types/bloom/api.ts';
import { bloomType } from '#storage/keyspace/types/bloom/declaration.ts';
import {
  BLOOM_ERRORS,
  bloomCommand,
  ITEM,
  ITEMS,
  MAX_PROBES,
  openFilter,
  storeHeader,
} from './command.ts';
import { DEFAULTS, headerOf, insertOptions, type Options, reserveOptions } from './options.ts';

function create(context: CommandContext, options: Options): string | null {
  const error = storeHeader(context, headerOf(options));
  if (error === null) raise(context, 'bloom.reserve');
  return error;
}

function runReserve(context: CommandContext): void {
  const options = reserveOptions(context.args);
  if (typeof options === 'string') {
    context.reply.error(options);
    return;
  }
  const found = openFilter(context) ?? BLOOM_ERRORS.exists;
  const error = found === BLOOM_ERRORS.notFound ? create(context, options) : found;
  if (error === null) context.reply.ok();
  else context.reply.error(error);
}

/** Makes room for one more item in the open filter, or returns an error. */
function prepareAddition(
  context: CommandContext,
  filters: BloomFilters,
  addedBytes: number,
): string | null {
  const effectBytes = effectBytesOf(context, 1, 1, ITEM_HASH_BYTES);
  const error = writeRefusal(context, addedBytes, effectBytes, addedBytes);
  if (error !== null) return error;
  if (filters.filter.items >= MAX_ITEMS) return BLOOM_ERRORS.beyondLimits;
  const header = filters.filter.isFull ? filters.header() : null;
  if (header === null) return null;
  if (!header.isScaling) return BLOOM_ERRORS.full;
  return storeHeader(context, withNextLayer(header), header.layers.length);
}

/** As in Redis, an item that cannot be added ends the command, and its error is the last element of the reply. */
function addItems(context: CommandContext, options: Options, repliesArray: boolean): void {
  const { args, keyspace, reply } = context;
  let error = openFilter(context);
  if (error === BLOOM_ERRORS.notFound && options.mayCreate) error = create(context, options);
  if (error !== null) {
    reply.error(error);
    return;
  }
  const filters = keyspace.apiOf(bloomType);
  const { filter } = filters;
  const { heldBytes, isReplicating } = keyspace;
  const { items } = filter;
  const replyStart = reply.length;
  const arrayAt = repliesArray ? reply.beginArray() : 0;
  let at = options.itemsAt;
  filter.probes = 0;
  for (; at < args.count && error === null; at++) {
    filter.setItem(args.bytes, args.start(at), args.end(at));
    const isNew = !filter.containsItem();
    if (filter.probes > MAX_PROBES && !isReplicating) error = BLOOM_ERRORS.tooMuchWork;
    else if (isNew) error = prepareAddition(context, filters, keyspace.heldBytes - heldBytes);
    if (error === null && isNew) filters.add(args.bytes, args.start(1), args.end(1));
    if (error === null) reply.boolean(isNew);
    else reply.error(error);
  }
  if (repliesArray) reply.endArray(arrayAt, at - options.itemsAt);
  // The source may have added the item. An error inside the array would not stop the following.
  if (error !== null && isReplicating) reply.replaceWithError(replyStart, error);
  if (filter.items > items) raise(context, 'bloom.add');
}

function runInsert(context: CommandContext): void {
  const options = insertOptions(context.args);
  if (typeof options === 'string') context.reply.error(options);
  else addItems(context, options, true);
}

const ERROR_RATE: ArgumentDoc = { name: 'error-rate', type: 'double' };
const CAPACITY: ArgumentDoc = { name: 'capacity', type: 'integer' };
const EXPANSION: ArgumentDoc = {
  name: 'expansion',
  type: 'integer',
  token: 'EXPANSION',
  flags: ['optional'],
};

export const bfReserve = bloomCommand({
  name: 'bf.reserve',
  arity: -4,
  since: '1.0.0',
  summary: 'Creates an empty Bloom filter with the given error rate and capacity.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  arguments: [ERROR_RATE, CAPACITY, EXPANSION, optionalToken('NONSCALING')],
  run: runReserve,
});

export const bfAdd = bloomCommand({
  name: 'bf.add',
  arity: 3,
  since: '1.0.0',
  summary: 'Adds an item to a Bloom filter, and creates the filter if necessary.',
  complexity: 'O(K), K = hashes of all layers',
  flags: ['write', 'denyoom'],
  arguments: [ITEM],
  run: (context) => addItems(context, DEFAULTS, false),
});

export const bfMadd = bloomCommand({
  name: 'bf.madd',
  arity: -3,
  since: '1.0.0',
  summary: 'Adds items to a Bloom filter, and creates the filter if necessary.',
  complexity: 'O(N*K), N = items, K = hashes of all layers',
  flags: ['write', 'denyoom'],
  arguments: [ITEMS],
  run: (context) => addItems(context, DEFAULTS, true),
});

export const bfInsert = bloomCommand({
  name: 'bf.insert',
  arity: -4,
  since: '1.0.0',
  summary: 'Adds items to a Bloom filter, and creates it with the given options if necessary.',
  complexity: 'O(N*K), N = items, K = hashes of all layers',
  flags: ['write', 'denyoom'],
  arguments: [
    { ...CAPACITY, token: 'CAPACITY', flags: ['optional'] },
    { ...ERROR_RATE, token: 'ERROR', flags: ['optional'] },
    EXPANSION,
    optionalToken('NOCREATE'),
    optionalToken('NONSCALING'),
    { ...ITEMS, token: 'ITEMS' },
  ],
  run: runInsert,
});
