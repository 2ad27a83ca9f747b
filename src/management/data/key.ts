/** Reads a key's properties and one page of its value, as far as the user's ACL permits. */
import { unescapeBytes } from '#protocol/resp/escapes.ts';
import { errorCodeOf, textOf } from '#management/model/data/reply.ts';
import {
  isKeyType,
  KEY_TYPES,
  type KeyType,
  type KeyView,
  type ValuePage,
  type ValueQuery,
} from '#management/model/data/views.ts';
import { type DataClient, ReplyError, successful } from './client.ts';
import { type PageRequest, VALUE_READERS } from './value-pages.ts';

/** Returns null if the key does not exist. */
export async function readKey(client: DataClient, query: ValueQuery): Promise<KeyView | null> {
  const key = unescapeBytes(query.key);
  const request = { client, key, path: query.path, cursor: query.cursor };
  const { reply, shard } = await client.send({ key }, ['TYPE', key]);
  const probed = errorCodeOf(reply) === 'NOPERM' ? await probeType(request) : null;
  const type = probed ?? textOf(successful(reply));
  if (!isKeyType(type)) return null;
  const { lengthCommand, read } = VALUE_READERS[type];
  return {
    type,
    shard,
    ttlMs: await measure(request, 'PTTL'),
    memoryBytes: await measure(request, 'MEMORY', 'USAGE'),
    length: lengthCommand === null ? null : await measure(request, lengthCommand),
    ...(await read(request).catch(errorPage)),
  };
}

async function measure({ client, key }: PageRequest, ...command: string[]): Promise<number | null> {
  const { reply } = await client.send({ key }, [...command, key]);
  return reply.kind === 'integer' ? Number(reply.text) : null;
}

/** Finds the type without TYPE, by trying each reader. Returns null if the user may not read the key. */
async function probeType(request: PageRequest): Promise<KeyType | 'none' | null> {
  const { client, key } = request;
  const limits = { stringBytes: 0, skippedBytes: 4096 };
  // Only GET distinguishes a missing key from an empty string.
  if ((await client.send({ key }, ['GET', key], { limits })).reply.kind === 'nil') return 'none';
  const firstPage = { ...request, path: '', cursor: null };
  for (const type of Object.keys(KEY_TYPES).filter(isKeyType)) {
    const { content } = await VALUE_READERS[type].read(firstPage).catch(errorPage);
    if (content.kind !== 'error') return type;
  }
  return null;
}

function errorPage(error: unknown): ValuePage {
  if (!(error instanceof ReplyError)) throw error;
  return { content: { kind: 'error', message: error.message }, next: null };
}
