/** Lists keys with SCAN, one shard after another. Each request does a bounded amount of work. */
import { hash } from 'node:crypto';
import { escapeBytes, unescapeBytes, unescapePattern } from '#protocol/resp/escapes.ts';
import {
  bytesOf,
  excerptOf,
  itemsOf,
  omittedOf,
  type Reply,
  textOf,
} from '#management/model/data/reply.ts';
import {
  isKeyType,
  type KeyPage,
  type KeyQuery,
  type KeySummary,
  type Cursor,
} from '#management/model/data/views.ts';
import { type DataClient, successful } from './client.ts';

const PAGE_KEYS = 100;
/** Keeps each SCAN short, because it delays the member's other clients. */
const MAX_COUNT = 3200;
const TIME_BUDGET_MS = 500;
const START = '0';

type Batch = Omit<KeyPage, 'layout'>;

export async function scanKeys(client: DataClient, query: KeyQuery): Promise<KeyPage> {
  const layout = hash('sha256', JSON.stringify(client.shards.map(({ slots }) => slots)));
  const isExact = /^[^*?[]+$/.test(query.pattern);
  const keys =
    query.cursor === null && query.pattern !== '' ? await lookUp(client, query, isExact) : [];
  const page = { keys, layout, examined: 0, omitted: 0 };
  const deadlineMs = performance.now() + TIME_BUDGET_MS;
  let next = isExact ? null : resume(client, query.cursor);
  let count = PAGE_KEYS;
  while (next !== null && keys.length < PAGE_KEYS && performance.now() < deadlineMs) {
    const batch = await scanOnce(client, query, next, count);
    keys.push(...batch.keys);
    page.examined += batch.examined;
    page.omitted += batch.omitted;
    next = batch.next;
    // Keys arrive in hash order, so one batch predicts the share of matches in the rest of its shard.
    if (next?.position === START) count = PAGE_KEYS;
    else if (batch.keys.length < PAGE_KEYS / 4) count = Math.min(2 * count, MAX_COUNT);
  }
  return { ...page, next };
}

/** Looks up the pattern as a name, which may contain glob characters. */
async function lookUp(
  client: DataClient,
  query: KeyQuery,
  isExact: boolean,
): Promise<KeySummary[]> {
  const key = unescapeBytes(query.pattern);
  const name = { text: escapeBytes(key), omittedBytes: 0 };
  const { reply } = await client.send({ key }, ['TYPE', key]);
  // A user without access to TYPE may still be able to open the key.
  if (reply.kind === 'error') return isExact ? [{ name, type: null }] : [];
  const type = textOf(reply);
  return isKeyType(type) && (query.type ?? type) === type ? [{ name, type }] : [];
}

function resume(client: DataClient, cursor: Cursor | null): Cursor | null {
  if (cursor === null) return startOf(client.shardOf('any').name);
  const exists = client.shards.some(({ name }) => name === cursor.shard);
  return exists ? cursor : shardAfter(client, cursor.shard);
}

function startOf(shard: string): Cursor {
  return { shard, position: START };
}

function shardAfter({ shards }: DataClient, previous: string): Cursor | null {
  const shard = shards.find(({ name, slots }) => name > previous && slots.length > 0);
  return shard === undefined ? null : startOf(shard.name);
}

async function scanOnce(
  client: DataClient,
  { pattern, type }: KeyQuery,
  cursor: Cursor,
  count: number,
): Promise<Batch> {
  const { shard } = cursor;
  const filters = [
    ...(pattern === '' ? [] : ['MATCH', unescapePattern(pattern)]),
    ...(type === null ? [] : ['TYPE', type]),
  ];
  const command = ['SCAN', cursor.position, 'COUNT', count, ...filters];
  const { reply, member } = await client.send({ shard }, command);
  const [position, names] = itemsOf(successful(reply, 'Enter the exact name of a key to open it.'));
  const keys =
    type === null
      ? await withTypes(client, member, itemsOf(names))
      : itemsOf(names).map((name) => ({ name: excerptOf(name), type }));
  const isLast = textOf(position) === START;
  return {
    keys,
    next: isLast ? shardAfter(client, shard) : { shard, position: textOf(position) },
    examined: isLast ? keys.length : count,
    omitted: omittedOf(names),
  };
}

async function withTypes(
  client: DataClient,
  member: string,
  names: readonly Reply[],
): Promise<KeySummary[]> {
  if (names.length === 0) return [];
  const commands = names.map((name) => ['TYPE', bytesOf(name)]);
  // If the member has just failed, the names are still valid, and their types are unknown.
  const types = await client.pipeline(member, commands).catch(() => []);
  return names.map((name, at) => {
    const type = textOf(types.at(at));
    return { name: excerptOf(name), type: omittedOf(name) === 0 && isKeyType(type) ? type : null };
  });
}
