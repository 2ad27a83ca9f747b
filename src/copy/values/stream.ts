/** Streams, with their groups, consumers and pending entries. */
import { RELEASED_OWNER } from '#storage/data/stream/delivery.ts';
import { contrast, quote } from '#base/printable.ts';
import type { KeyAccess } from '#copy/client/client.ts';
import { recordOf, type Value } from '#clients/redis/connection.ts';
import {
  describeMismatch,
  firstMismatch,
  isSame,
  MAX_PIECE_ELEMENTS,
  type Mismatch,
  pieceLength,
  readBoth,
  type Transfer,
  type ValueType,
} from './value-type.ts';

type Entry = [id: string, fields: string[]];
type Pending = [id: string, consumer: string, idleMs: string, deliveries: string];

const MAX_ID = '18446744073709551615-18446744073709551615';

async function* pages<Row extends Entry | Pending>(
  read: (start: string) => Promise<Row[]>,
): AsyncGenerator<Row[], void> {
  for (let start = '-'; start !== `(${MAX_ID}`;) {
    const rows = await read(start);
    if (rows.length === 0) return;
    yield rows;
    start = `(${rows[rows.length - 1][0]}`;
  }
}

function entries(key: KeyAccess, count: number): AsyncGenerator<Entry[], void> {
  return pages((start) => key<Entry[]>('XRANGE', start, '+', 'COUNT', count));
}

function pending(key: KeyAccess, group: string): AsyncGenerator<Pending[], void> {
  return pages((start) => key<Pending[]>('XPENDING', group, start, '+', MAX_PIECE_ELEMENTS));
}

async function groups(key: KeyAccess): Promise<Record<string, string>[]> {
  return (await key<string[][]>('XINFO GROUPS')).map(recordOf);
}

async function consumers(key: KeyAccess, group: string): Promise<string[]> {
  return (await key<string[][]>('XINFO CONSUMERS', group)).map((row) => recordOf(row)['name']);
}

/** IDs are zero-padded, so that they sort as text. */
function sortable(id: string): string {
  return id.replaceAll(/\d+/g, (number) => number.padStart(20, '0'));
}

function describeRow(noun: string, { index, source, target }: Mismatch<Entry | string[]>): string {
  const [a, b] = [source?.[0], target?.[0]];
  const id = a === undefined || (b !== undefined && sortable(b) < sortable(a)) ? b : a;
  const rows = { index, source: a === id ? a : undefined, target: b === id ? b : undefined };
  return describeMismatch(`${noun} ${id}`, rows);
}

function nameDifference(noun: string, [a, b]: [string[], string[]]): string | null {
  for (const [side, names] of Object.entries({
    source: new Set(a).difference(new Set(b)),
    target: new Set(b).difference(new Set(a)),
  })) {
    for (const name of names) return `${noun} ${quote(name)} exists only in the ${side}`;
  }
  return null;
}

function ownerOf(consumer: string): string {
  return consumer === RELEASED_OWNER ? '' : consumer;
}

/** Omits idle times and the counters behind `lag`, which differ even between Redis and its replicas. */
async function groupDifference(transfer: Transfer, group: string): Promise<string | null> {
  // A server without XNACK shows the owner of released entries as a consumer. In earlier copies its name is empty.
  const names = await readBoth(transfer, async (key) =>
    (await consumers(key, group)).filter((consumer) => ownerOf(consumer) !== ''),
  );
  const mismatch = await firstMismatch<string[]>(transfer, async function* (key) {
    for await (const rows of pending(key, group))
      yield rows.map(([id, consumer, , deliveries]) => [id, ownerOf(consumer), deliveries]);
  });
  return nameDifference('consumer', names) ?? (mismatch && describePending(mismatch));
}

function describePending(mismatch: Mismatch<string[]>): string {
  const { source: a, target: b } = mismatch;
  if (a === undefined || b === undefined || a[0] !== b[0])
    return describeRow('pending entry', mismatch);
  if (a[1] !== b[1])
    return `the consumer of pending entry ${a[0]} is ${contrast(quote(a[1]), quote(b[1]))}`;
  return `the delivery count of pending entry ${a[0]} is ${contrast(a[2], b[2])} (Redis does not replicate a repeated read)`;
}

async function difference(transfer: Transfer): Promise<string | null> {
  const count = await pieceLength(transfer, 'XLEN');
  const mismatch = await firstMismatch<Entry>(transfer, (key) => entries(key, count));
  if (mismatch !== null) return describeRow('entry', mismatch);
  const [a, b] = await readBoth(
    transfer,
    async (key) => recordOf(await key<string[]>('XINFO STREAM'))['last-generated-id'],
  );
  if (a !== b) return `the last ID is ${contrast(a, b)}`;
  const [expected, actual] = await readBoth(
    transfer,
    async (key) =>
      new Map((await groups(key)).map((one) => [one['name'], one['last-delivered-id']])),
  );
  const unmatched = nameDifference('group', [[...expected.keys()], [...actual.keys()]]);
  if (unmatched !== null) return unmatched;
  for (const [name, lastId] of expected) {
    const detail =
      lastId === actual.get(name)
        ? await groupDifference(transfer, name)
        : `the last delivered ID is ${contrast(lastId, actual.get(name) ?? '')}`;
    if (detail !== null) return `in group ${quote(name)}, ${detail}`;
  }
  return null;
}

/** Extracts the same content from XINFO STREAM FULL. Returns null if the reply is truncated. */
function smallContent(reply: Value): Value {
  const field = (section: Value, name: string): Value => {
    const items = section as Value[];
    return items[items.findIndex((item, i) => i % 2 === 0 && item === name) + 1];
  };
  const allGroups = field(reply, 'groups') as Value[];
  const lengths = [field(reply, 'length'), ...allGroups.map((one) => field(one, 'pel-count'))];
  if (!lengths.every((length) => Number(length) <= MAX_PIECE_ELEMENTS)) return null;
  const groupContent = allGroups.map((group) => [
    field(group, 'name'),
    field(group, 'last-delivered-id'),
    (field(group, 'pending') as Pending[]).map(([id, consumer, , count]) => [id, consumer, count]),
    (field(group, 'consumers') as Value[]).map((consumer) => field(consumer, 'name')),
  ]);
  return [field(reply, 'last-generated-id'), field(reply, 'entries'), groupContent];
}

function option(name: string, value: string | null | undefined): string[] {
  return typeof value === 'string' ? [name, value] : [];
}

async function rebuildGroup(
  { source, target }: Transfer,
  group: Record<string, string>,
): Promise<void> {
  const { name, 'last-delivered-id': lastId, 'entries-read': entriesRead } = group;
  await target('XGROUP CREATE', name, lastId, ...option('ENTRIESREAD', entriesRead));
  for (const consumer of await consumers(source, name))
    await target('XGROUP CREATECONSUMER', name, consumer);
  const claim = ([id, consumer, idleMs, count]: Pending): Promise<unknown> => {
    // XPENDING reports a negative idle time for an entry that XNACK released.
    const delivery =
      consumer === '' && Number(idleMs) < 0
        ? [RELEASED_OWNER, 0, id, 'TIME', 0]
        : [consumer, 0, id, 'IDLE', idleMs];
    return target('XCLAIM', name, ...delivery, 'RETRYCOUNT', count, 'FORCE', 'JUSTID');
  };
  for await (const rows of pending(source, name)) await Promise.all(rows.map(claim));
}

/** Returns the IDs that are pending in any group, highest first. */
async function pendingIds(key: KeyAccess, all: Record<string, string>[]): Promise<string[]> {
  const ids = new Set<string>();
  for (const { name } of all)
    for await (const rows of pending(key, name)) for (const [id] of rows) ids.add(sortable(id));
  return [...ids].sort().reverse();
}

/**
 * Adds all entries, and a placeholder for each pending ID whose entry was deleted, because XCLAIM needs an entry.
 * Returns the placeholders that follow the first real entry, and the ID of that entry.
 */
async function addEntries(
  transfer: Transfer,
  pendingLeft: string[],
): Promise<{ firstId: string | null; placeholders: string[] }> {
  const placeholders: string[] = [];
  let firstId: string | null = null;
  const add = async (rows: Entry[]): Promise<void> => {
    for (let at = 0; at < rows.length; at += MAX_PIECE_ELEMENTS) {
      const piece = rows.slice(at, at + MAX_PIECE_ELEMENTS);
      await Promise.all(piece.map(([id, fields]) => transfer.target('XADD', id, ...fields)));
    }
  };
  const deletedBefore = (limit: string): Entry[] => {
    const rows: Entry[] = [];
    for (let id = pendingLeft.at(-1); id !== undefined && id <= limit; id = pendingLeft.at(-1)) {
      pendingLeft.pop();
      if (id === limit) continue;
      const plain = id.replaceAll(/\b0+(?=\d)/g, '');
      rows.push([plain, ['deleted', '']]);
      if (firstId !== null) placeholders.push(plain);
    }
    return rows;
  };
  for await (const rows of entries(transfer.source, await pieceLength(transfer, 'XLEN'))) {
    await add(
      rows.flatMap((row) => {
        const deleted = pendingLeft.length === 0 ? [] : deletedBefore(sortable(row[0]));
        firstId ??= row[0];
        return [...deleted, row];
      }),
    );
  }
  await add(deletedBefore(`${MAX_ID}+`));
  return { firstId, placeholders };
}

async function rebuild(transfer: Transfer): Promise<void> {
  const { source, target } = transfer;
  // Only MKSTREAM creates a stream without using an ID.
  await target('XGROUP CREATE', 'temporary', 0, 'MKSTREAM');
  await target('XGROUP DESTROY', 'temporary');
  const allGroups = await groups(source);
  const { firstId, placeholders } = await addEntries(transfer, await pendingIds(source, allGroups));
  const info = recordOf(await source<string[]>('XINFO STREAM'));
  const setIds = (): Promise<string> =>
    target(
      'XSETID',
      info['last-generated-id'],
      ...option('ENTRIESADDED', info['entries-added']),
      ...option('MAXDELETEDID', info['max-deleted-entry-id']),
    );
  // A server may limit a group's ENTRIESREAD to the stream's counter, and XDEL changes the highest deleted ID.
  await setIds();
  for (const group of allGroups) await rebuildGroup(transfer, group);
  await target('XTRIM', ...(firstId === null ? ['MAXLEN', 0] : ['MINID', firstId]));
  if (placeholders.length === 0) return;
  while (placeholders.length > 0) await target('XDEL', ...placeholders.splice(-MAX_PIECE_ELEMENTS));
  await setIds();
}

export const STREAM: ValueType = {
  readSmall: (name) => ['XINFO', 'STREAM', name, 'FULL', 'COUNT', MAX_PIECE_ELEMENTS],
  isSameSmall(a, b) {
    const content = smallContent(a);
    return content !== null && isSame(content, smallContent(b));
  },
  difference,
  rebuild,
};
