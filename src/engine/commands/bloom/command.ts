/** The parts that the Bloom filter commands share: their spec, errors and key lookup. */
import { defineCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { ArgumentDoc, CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { type Header, isValid } from '#storage/data/bloom/header.ts';
import { BLOOM_TYPE_NAME } from '#storage/keyspace/record.ts';
import { bloomType } from '#storage/keyspace/types/bloom/declaration.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** Errors that Redis also has keep its text, even if that lacks a code. */
export const BLOOM_ERRORS = {
  notFound: 'ERR not found',
  exists: 'ERR item exists',
  full: 'ERR non scaling filter is full',
  badErrorRate: 'ERR bad error rate',
  errorRateRange: 'ERR error rate must be in the range (0.000000, 1.000000)',
  badCapacity: 'ERR bad capacity',
  capacityRange: 'ERR capacity must be in the range [1, 1073741824]',
  noExpansion: 'ERR no expansion',
  badExpansion: 'ERR bad expansion',
  expansionRange: 'ERR expansion must be in the range [0, 32768]',
  cannotExpand: 'Nonscaling filters cannot expand',
  insertErrorRate: 'Bad error rate',
  insertCapacity: 'Bad capacity',
  insertExpansion: 'Bad expansion',
  unknownArgument: 'Unknown argument received',
  unknownInformation: 'Invalid information value',
  dumpIterator: 'Second argument must be numeric',
  loadIterator: 'ERR Second argument must be numeric',
  badData: 'ERR received bad data',
  badOffset: 'ERR invalid offset - no link found',
  chunkTooBig: 'ERR invalid chunk - Too big for current filter',
  beyondLimits:
    'ERR Bloom filter would exceed 2 GiB or the smallest error rate; use a new filter, with a lower capacity or a higher error rate',
  tooMuchWork: 'ERR too many items for one command on this Bloom filter; split the command',
  damaged: 'ERR Bloom filter has no header; delete the key',
} as const;

/** The number of bits that one command may read, which bounds its time. */
export const MAX_PROBES = 2 ** 23;

export const ITEM: ArgumentDoc = { name: 'item', type: 'string' };
export const ITEMS: ArgumentDoc = { ...ITEM, flags: ['multiple'] };

interface BloomCommand
  extends Pick<CommandSpec, 'name' | 'arity' | 'since' | 'summary' | 'complexity' | 'flags'> {
  /** The arguments after the key. */
  readonly arguments: readonly ArgumentDoc[];
  readonly run: (context: CommandContext) => void;
}

export function bloomCommand(command: BloomCommand): CommandSpec {
  const writes = command.flags.includes('write');
  return defineCommand({
    ...command,
    group: 'bloom',
    categories: ['bloom', writes ? 'write' : 'read'],
    keys: [oneKey(1, writes ? ['RW', 'access', 'update'] : ['RO', 'access'])],
    scope: 'keys',
    arguments: [KEY, ...command.arguments],
  });
}

/** Opens the filter in argument 1. Returns null, or the error for a key that is absent or holds something else. */
export function openFilter({ args, keyspace }: CommandContext): string | null {
  const type = keyspace.find(args.bytes, args.start(1), args.end(1));
  if (type === 'none') return BLOOM_ERRORS.notFound;
  if (type !== BLOOM_TYPE_NAME) return ERRORS.wrongType;
  return keyspace.apiOf(bloomType).open(keyspace.found).hasHeader ? null : BLOOM_ERRORS.damaged;
}

/** Opens the filter in argument 1 and returns its header. Otherwise writes an error and returns null. */
export function readHeader(context: CommandContext): Header | null {
  const error = openFilter(context);
  if (error === null) return context.keyspace.apiOf(bloomType).header();
  context.reply.error(error);
  return null;
}

/**
 * Stores the header in the key in argument 1, or returns an error. Pages are allocated later, but the layers from
 * `firstNewLayer` on must fit into the memory that is free now or that spills can free.
 */
export function storeHeader(
  context: CommandContext,
  header: Header,
  firstNewLayer = 0,
): string | null {
  if (!isValid(header)) return BLOOM_ERRORS.beyondLimits;
  const { args, keyspace, node, reply } = context;
  const growthBytes = header.layers.slice(firstNewLayer).reduce((sum, { bytes }) => sum + bytes, 0);
  const error = node.memory.declaredSizeError(growthBytes, args.length(1));
  if (error !== null) reply.exceededLimit = 'budget';
  else keyspace.apiOf(bloomType).setHeader(args.bytes, args.start(1), args.end(1), header);
  return error;
}
