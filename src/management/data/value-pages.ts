/** Reads one page of a value, with one reader for each type. Readers throw `ReplyError` for an error reply. */
import {
  bytesOf,
  errorCodeOf,
  excerptOf,
  itemsOf,
  omittedOf,
  type Reply,
  rowsOf,
  textOf,
} from '#management/model/data/reply.ts';
import { indentJson } from '#management/model/data/reply-format.ts';
import type { Excerpt, KeyType, Cursor, ValuePage } from '#management/model/data/views.ts';
import { type DataClient, successful } from './client.ts';

const PAGE_ELEMENTS = 50;
const STRING_PAGE_BYTES = 16 * 1024;
const JSON_BYTES = 64 * 1024;
const STALE_CURSOR = 'The key has moved to another shard. Refresh to start again.';

export interface PageRequest {
  readonly client: DataClient;
  readonly key: Uint8Array;
  readonly path: string;
  readonly cursor: Cursor | null;
}

interface ValueReader {
  readonly lengthCommand: string | null;
  readonly read: (request: PageRequest) => Promise<ValuePage>;
}

export const VALUE_READERS: Readonly<Record<KeyType, ValueReader>> = {
  string: { lengthCommand: 'STRLEN', read: readString },
  hash: { lengthCommand: 'HLEN', read: (request) => scan(request, 'HSCAN', ['Field', 'Value']) },
  list: {
    lengthCommand: 'LLEN',
    read: (request) => readRange(request, ['LRANGE'], ['Index', 'Element']),
  },
  set: { lengthCommand: 'SCARD', read: (request) => scan(request, 'SSCAN', ['Member']) },
  zset: {
    lengthCommand: 'ZCARD',
    read: (request) => readRange(request, ['ZRANGE', 'WITHSCORES'], ['Rank', 'Member', 'Score']),
  },
  stream: { lengthCommand: 'XLEN', read: readStream },
  'ReJSON-RL': { lengthCommand: null, read: readJson },
  'MBbloom--': { lengthCommand: 'BF.CARD', read: readBloomFilter },
};

async function readString({ client, key, cursor }: PageRequest): Promise<ValuePage> {
  const offset = Number(cursor?.position ?? 0);
  const end = offset + STRING_PAGE_BYTES;
  const options = { limits: { stringBytes: STRING_PAGE_BYTES, skippedBytes: 1 } };
  // The range includes one more byte, which shows whether another page exists.
  const { reply } = await client.send({ key }, ['GETRANGE', key, offset, end], options);
  if (errorCodeOf(reply) === 'NOPERM') {
    const whole = await client.send({ key }, ['GET', key], options);
    const value = excerptOf(successful(whole.reply));
    return { content: { kind: 'bytes', offset: 0, value }, next: null };
  }
  return {
    content: { kind: 'bytes', offset, value: cell(textOf(successful(reply))) },
    next: omittedOf(reply) > 0 ? cursorAt(end) : null,
  };
}

async function readJson({ client, key, path }: PageRequest): Promise<ValuePage> {
  const limits = { stringBytes: JSON_BYTES, skippedBytes: 0 };
  const { reply } = await client.send({ key }, ['JSON.GET', key, path || '.'], { limits });
  const value = { text: indentJson(bytesOf(successful(reply))), omittedBytes: omittedOf(reply) };
  return { content: { kind: 'json', value }, next: null };
}

/** A filter cannot list its items. */
async function readBloomFilter({ client, key }: PageRequest): Promise<ValuePage> {
  const { reply } = await client.send({ key }, ['BF.INFO', key]);
  const rows = rowsOf(successful(reply), 2).map((row) => row.map(excerptOf));
  return {
    content: { kind: 'table', columns: ['Property', 'Value'], rows, omitted: 0 },
    next: null,
  };
}

/** The first column is the position of the element. */
async function readRange(
  { client, key, cursor }: PageRequest,
  [name, ...flags]: readonly string[],
  columns: readonly string[],
): Promise<ValuePage> {
  const first = Number(cursor?.position ?? 0);
  const { reply } = await client.send({ key }, [name, key, first, first + PAGE_ELEMENTS, ...flags]);
  const width = columns.length - 1;
  const received = rowsOf(successful(reply), width);
  const rows = received
    .slice(0, PAGE_ELEMENTS)
    .map((row, at) => [cell(`${first + at}`), ...row.map(excerptOf)]);
  const hasMore = received.length > rows.length || omittedOf(reply) >= width;
  return {
    content: { kind: 'table', columns, rows, omitted: 0 },
    next: hasMore ? cursorAt(first + rows.length) : null,
  };
}

async function scan(
  request: PageRequest,
  name: string,
  columns: readonly string[],
  count = PAGE_ELEMENTS,
): Promise<ValuePage> {
  const { client, key, cursor } = request;
  const command = [name, key, cursor?.position ?? 0, 'COUNT', count];
  const { reply, shard } = await client.send({ key }, command);
  const [position, elements] = itemsOf(successful(reply));
  if (cursor !== null && cursor.shard !== shard) {
    return { content: { kind: 'error', message: STALE_CURSOR }, next: null };
  }
  const omitted = Math.floor(omittedOf(elements) / columns.length);
  // The next cursor would skip the elements that did not fit.
  if (omitted > 0 && count > 1) return scan(request, name, columns, Math.ceil(count / 8));
  const rows = rowsOf(elements, columns.length).map((row) => row.map(excerptOf));
  return {
    content: { kind: 'table', columns, rows, omitted },
    next: textOf(position) === '0' ? null : { position: textOf(position), shard },
  };
}

async function readStream({ client, key, cursor }: PageRequest): Promise<ValuePage> {
  const start = cursor === null ? '-' : `(${cursor.position}`;
  const command = ['XRANGE', key, start, '+', 'COUNT', PAGE_ELEMENTS + 1];
  const { reply } = await client.send({ key }, command, { limits: { values: 2000 } });
  const received = itemsOf(successful(reply)).map(itemsOf);
  // A truncated entry moves to the next page, unless it is too large even for a page of its own.
  const entries = received
    .slice(0, PAGE_ELEMENTS)
    .filter((entry, at) => at === 0 || (entry.length === 2 && omittedOf(entry[1]) === 0));
  const hasMore = received.length > entries.length || omittedOf(reply) > 0;
  return {
    content: {
      kind: 'table',
      columns: ['ID', 'Field', 'Value'],
      rows: entries.flatMap(entryRows),
      omitted: Math.floor(omittedOf(entries.at(0)?.[1]) / 2),
    },
    next: hasMore ? cursorAt(textOf(entries.at(-1)?.[0])) : null,
  };
}

function entryRows([id, fields]: readonly Reply[]): Excerpt[][] {
  return rowsOf(fields, 2).map((pair) => [id, ...pair].map(excerptOf));
}

function cell(text: string): Excerpt {
  return { text, omittedBytes: 0 };
}

/** Offsets and stream IDs are valid on every shard. */
function cursorAt(position: number | string): Cursor {
  return { position: `${position}`, shard: '' };
}
