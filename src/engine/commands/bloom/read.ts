/** Implements the commands that query a Bloom filter: BF.EXISTS, BF.MEXISTS, BF.CARD and BF.INFO. */
import { pureToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { type Header, totalOf } from '#storage/data/bloom/header.ts';
import { bloomType } from '#storage/keyspace/types/bloom/declaration.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import {
  BLOOM_ERRORS,
  bloomCommand,
  ITEM,
  ITEMS,
  MAX_PROBES,
  openFilter,
  readHeader,
} from './command.ts';

/** As in Redis, a key of another type contains no items. */
function testItems(context: CommandContext, repliesArray: boolean): void {
  const { args, keyspace, reply } = context;
  const error = openFilter(context);
  if (error === BLOOM_ERRORS.damaged) {
    reply.error(error);
    return;
  }
  const { filter } = keyspace.apiOf(bloomType);
  const replyStart = reply.length;
  if (repliesArray) reply.array(args.count - 2);
  filter.probes = 0;
  for (let at = 2; at < args.count; at++) {
    if (filter.probes > MAX_PROBES) {
      reply.replaceWithError(replyStart, BLOOM_ERRORS.tooMuchWork);
      return;
    }
    filter.setItem(args.bytes, args.start(at), args.end(at));
    reply.boolean(error === null && filter.containsItem());
  }
}

function runCard(context: CommandContext): void {
  const { keyspace, reply } = context;
  const error = openFilter(context);
  if (error === null) reply.integer(keyspace.apiOf(bloomType).filter.items);
  else if (error === BLOOM_ERRORS.notFound) reply.integer(0);
  else reply.error(error);
}

/** Redis includes its own structures in the size: this much for the filter, and twice as much for each layer. */
const STRUCTURE_BYTES = 32;

const FIELDS: readonly {
  readonly option: string;
  readonly label: string;
  readonly of: (header: Header) => number | null;
}[] = [
  { option: 'CAPACITY', label: 'Capacity', of: (header) => totalOf(header, 'capacity') },
  {
    option: 'SIZE',
    label: 'Size',
    of: (header) => totalOf(header, 'bytes') + STRUCTURE_BYTES * (1 + 2 * header.layers.length),
  },
  { option: 'FILTERS', label: 'Number of filters', of: ({ layers }) => layers.length },
  { option: 'ITEMS', label: 'Number of items inserted', of: (header) => totalOf(header, 'items') },
  {
    option: 'EXPANSION',
    label: 'Expansion rate',
    of: ({ isScaling, expansion }) => (isScaling ? expansion : null),
  },
];

function runInfo(context: CommandContext): void {
  const { args, reply } = context;
  if (args.count > 3) {
    reply.error(ERRORS.wrongArity('bf.info'));
    return;
  }
  const header = readHeader(context);
  if (header === null) return;
  const isAll = args.count === 2;
  const fields = FIELDS.filter(({ option }) => isAll || args.equalsIgnoreCase(2, option));
  if (fields.length === 0) {
    reply.error(BLOOM_ERRORS.unknownInformation);
    return;
  }
  const hasLabels = isAll || reply.protocol === 3;
  if (hasLabels) reply.map(fields.length);
  else reply.array(1);
  for (const { label, of } of fields) {
    const value = of(header);
    if (hasLabels) reply.simple(label);
    if (value === null) reply.null();
    else reply.integer(value);
  }
}

export const bfExists = bloomCommand({
  name: 'bf.exists',
  arity: 3,
  since: '1.0.0',
  summary: 'Returns whether a Bloom filter may contain an item.',
  complexity: 'O(K), K = hashes of all layers',
  flags: ['readonly'],
  arguments: [ITEM],
  run: (context) => testItems(context, false),
});

export const bfMexists = bloomCommand({
  name: 'bf.mexists',
  arity: -3,
  since: '1.0.0',
  summary: 'Returns for each item whether a Bloom filter may contain it.',
  complexity: 'O(N*K), N = items, K = hashes of all layers',
  flags: ['readonly'],
  arguments: [ITEMS],
  run: (context) => testItems(context, true),
});

export const bfCard = bloomCommand({
  name: 'bf.card',
  arity: 2,
  since: '2.4.4',
  summary: 'Returns the number of items that a Bloom filter has accepted as new.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  arguments: [],
  run: runCard,
});

export const bfInfo = bloomCommand({
  name: 'bf.info',
  arity: -2,
  since: '1.0.0',
  summary: 'Returns the capacity, size, layers, items and expansion of a Bloom filter.',
  complexity: 'O(L), L = layers',
  flags: ['readonly', 'fast'],
  arguments: [
    {
      name: 'field',
      type: 'oneof',
      flags: ['optional'],
      arguments: FIELDS.map(({ option }) => pureToken(option)),
    },
  ],
  run: runInfo,
});
