/** Streams, with their groups, consumers and pending entries. */
import type { KeyAccess } from '#copy/client/client.ts';
import { recordOf } from '#copy/client/connection.ts';
import {
  MAX_PIECE_ELEMENTS,
  pieceLength,
  piecesEqual,
  type Transfer,
  type ValueType,
} from './value-type.ts';

type Entry = [id: string, fields: string[]];
type Pending = [id: string, consumer: string, idleMs: string, deliveries: string];

const MAX_ID = '18446744073709551615-18446744073709551615';

async function* pages<Row extends Entry | Pending>(
  read: (start: string) => Promise<Row[]>,
): AsyncGenerator<Row[]> {
  for (let start = '-'; start !== `(${MAX_ID}`; ) {
    const rows = await read(start);
    if (rows.length === 0) return;
    yield rows;
    start = `(${rows[rows.length - 1][0]}`;
  }
}

function entries(key: KeyAccess, count: number): AsyncGenerator<Entry[]> {
  return pages((start) => key<Entry[]>('XRANGE', start, '+', 'COUNT', count));
}

function pending(key: KeyAccess, group: string): AsyncGenerator<Pending[]> {
  return pages((start) => key<Pending[]>('XPENDING', group, start, '+', MAX_PIECE_ELEMENTS));
}

async function groups(key: KeyAccess): Promise<Record<string, string>[]> {
  return (await key<string[][]>('XINFO GROUPS')).map(recordOf);
}

async function consumers(key: KeyAccess, group: string): Promise<string[]> {
  return (await key<string[][]>('XINFO CONSUMERS', group)).map((row) => recordOf(row)['name']);
}

/** Omits idle times and the counters behind `lag`, which differ even between Redis and its replicas. */
async function* content(key: KeyAccess, count: number): AsyncGenerator {
  yield recordOf(await key<string[]>('XINFO STREAM'))['last-generated-id'];
  yield* entries(key, count);
  for (const { name, 'last-delivered-id': lastId } of await groups(key)) {
    // Holdfast assigns entries that XNACK released to a consumer with the empty name.
    yield [name, lastId, (await consumers(key, name)).filter((consumer) => consumer !== '')];
    for await (const rows of pending(key, name)) {
      yield rows.map(([id, consumer, , deliveries]) => [id, consumer, deliveries]);
    }
  }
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
  const claim = ([id, consumer, idleMs, count]: Pending): Promise<unknown> =>
    target('XCLAIM', name, consumer, 0, id, 'IDLE', idleMs, 'RETRYCOUNT', count, 'FORCE', 'JUSTID');
  for await (const rows of pending(source, name)) await Promise.all(rows.map(claim));
}

export const STREAM: ValueType = {
  async isEqual(transfer) {
    const count = await pieceLength(transfer, 'XLEN');
    return await piecesEqual(transfer, (key) => content(key, count));
  },
  async rebuild(transfer) {
    const { source, target } = transfer;
    // Only MKSTREAM creates a stream without using an ID.
    await target('XGROUP CREATE', 'temporary', 0, 'MKSTREAM');
    await target('XGROUP DESTROY', 'temporary');
    for await (const rows of entries(source, await pieceLength(transfer, 'XLEN'))) {
      await Promise.all(rows.map(([id, fields]) => target('XADD', id, ...fields)));
    }
    const info = recordOf(await source<string[]>('XINFO STREAM'));
    await target(
      'XSETID',
      info['last-generated-id'],
      ...option('ENTRIESADDED', info['entries-added']),
      ...option('MAXDELETEDID', info['max-deleted-entry-id']),
    );
    for (const group of await groups(source)) await rebuildGroup(transfer, group);
  },
};
