/**
 * Implements BF.SCANDUMP and BF.LOADCHUNK, which transfer a Bloom filter in Redis' format. The first chunk is the
 * header, with iterator 1. Each further chunk lies within one layer, and its iterator is 1 plus the offset of its end
 * in the concatenated bit arrays.
 */
import { effectBytesOf, writeRefusal } from '#engine/commands/memory-limits.ts';
import { raise } from '#engine/commands/notify.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { decodeHeader, encodeHeader, type Header } from '#storage/data/bloom/header.ts';
import { type Extent, extentsOf, PAGE_BYTES, pagesFor } from '#storage/data/bloom/pages.ts';
import { bloomType } from '#storage/keyspace/types/bloom/declaration.ts';
import { BLOOM_ERRORS, bloomCommand, openFilter, readHeader, storeHeader } from './command.ts';

const CHUNK_BYTES = 1024 * 1024;
const HEADER_ITERATOR = 1;

function extentAt(header: Header, offset: number): Extent | undefined {
  return extentsOf(header).find(({ start, end }) => start <= offset && offset < end);
}

function runScandump(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const header = readHeader(context);
  if (header === null) return;
  const iterator = args.clampedInteger(2);
  if (iterator === undefined) {
    reply.error(BLOOM_ERRORS.dumpIterator);
    return;
  }
  const offset = iterator - HEADER_ITERATOR;
  const extent = extentAt(header, offset);
  reply.array(2);
  if (iterator === 0) {
    reply.integer(HEADER_ITERATOR);
    reply.bulk(encodeHeader(header));
  } else if (extent === undefined) {
    reply.integer(0);
    reply.bulkText('');
  } else {
    const length = Math.min(CHUNK_BYTES, extent.end - offset);
    reply.integer(iterator + length);
    reply.bulk(keyspace.apiOf(bloomType).readBytes(extent, offset, length));
  }
}

/** Returns null, or an error if nothing has changed. */
function loadChunk(context: CommandContext): string | null {
  const { args, keyspace } = context;
  const iterator = args.clampedInteger(2);
  if (iterator === undefined) return BLOOM_ERRORS.loadIterator;
  const chunk = args.view(3);
  const error = openFilter(context);
  if (error === BLOOM_ERRORS.notFound && iterator === HEADER_ITERATOR) {
    const header = decodeHeader(chunk);
    return header === null ? BLOOM_ERRORS.badData : storeHeader(context, header);
  }
  if (error !== null) return error;
  const filters = keyspace.apiOf(bloomType);
  const header = filters.header();
  if (header === null || iterator <= 0 || iterator < chunk.length) return BLOOM_ERRORS.badData;
  const offset = iterator - HEADER_ITERATOR - chunk.length;
  const extent = extentAt(header, offset);
  if (extent === undefined) return BLOOM_ERRORS.badOffset;
  if (offset + chunk.length > extent.end) return BLOOM_ERRORS.chunkTooBig;
  const pages = pagesFor(chunk.length) + 1;
  const bytes = pages * PAGE_BYTES;
  const refusal = writeRefusal(context, bytes, effectBytesOf(context, 1, pages, bytes));
  if (refusal === null)
    filters.writeBytes(args.bytes, args.start(1), args.end(1), extent, offset, chunk);
  return refusal;
}

function runLoadchunk(context: CommandContext): void {
  const error = loadChunk(context);
  if (error !== null) {
    context.reply.error(error);
    return;
  }
  raise(context, 'bloom.loadchunk');
  context.reply.ok();
}

const ITERATOR: ArgumentDoc = { name: 'iterator', type: 'integer' };

export const bfScandump = bloomCommand({
  name: 'bf.scandump',
  arity: 3,
  since: '1.0.0',
  summary: 'Returns the next chunk of a Bloom filter, for BF.LOADCHUNK.',
  complexity: 'O(N), N = bytes of the chunk',
  flags: ['readonly'],
  arguments: [ITERATOR],
  run: runScandump,
});

export const bfLoadchunk = bloomCommand({
  name: 'bf.loadchunk',
  arity: 4,
  since: '1.0.0',
  summary: 'Stores a chunk of a Bloom filter that BF.SCANDUMP returned on Holdfast or Redis.',
  complexity: 'O(N), N = bytes of the chunk',
  flags: ['write', 'denyoom'],
  arguments: [ITERATOR, { name: 'data', type: 'string' }],
  run: runLoadchunk,
});
