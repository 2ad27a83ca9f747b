/** Iterates over the keys of all primaries and databases of one side. */
import { type Client, type Key, retrying } from './client/client.ts';

export const PAGE_KEYS = 1000;
export const DEFAULT_PARALLEL = 256;

/** SCAN cursors by run ID and database. '0' marks a complete scan. A new primary starts from the beginning. */
export type Cursors = Record<string, string>;

/** Yields one page from all primaries at a time, and advances `cursors` past it. A key can appear in several pages. */
export async function* scanKeys(client: Client, cursors: Cursors = {}): AsyncGenerator<Key[]> {
  for (;;) {
    const pages = await retrying(client, () => nextPages(client, cursors));
    if (pages.length === 0) return;
    for (const { id, cursor } of pages) cursors[id] = cursor;
    yield pages.flatMap(({ keys }) => keys);
  }
}

/** The number of keys in INFO includes those of change captures. */
export async function hasKeys(client: Client): Promise<boolean> {
  if (client.topology.primaries.every(({ captures }) => (captures ?? []).length === 0))
    return client.keyCount > 0;
  for await (const keys of scanKeys(client)) if (keys.length > 0) return true;
  return false;
}

function nextPages(
  client: Client,
  cursors: Cursors,
): Promise<{ id: string; cursor: string; keys: Key[] }[]> {
  const scans = client.topology.primaries.flatMap(({ address, runId, databases }) =>
    [...new Set([0, ...databases])]
      .map((database) => ({ address, database, id: `${runId}/${database}` }))
      .filter(({ id }) => cursors[id] !== '0')
      .slice(0, 1),
  );
  return Promise.all(
    scans.map(async ({ address, database, id }) => {
      const command = ['SCAN', cursors[id] ?? '0', 'COUNT', Math.ceil(PAGE_KEYS / scans.length)];
      const [cursor, names] = await client.call<[string, string[]]>(address, database, command);
      const ordinary = [...new Set(names)].filter((name) => !client.isReserved(name));
      return { id, cursor, keys: ordinary.map((name) => ({ database, name })) };
    }),
  );
}
