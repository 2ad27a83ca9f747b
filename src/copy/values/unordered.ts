/** Sets and hashes. Their order differs between servers, so each scanned element is looked up on the other side. */
import { quote } from '#base/printable.ts';
import type { KeyAccess } from '#copy/client/client.ts';
import { pairsOf, type Value } from '#clients/redis/connection.ts';
import { ifSupported } from '#clients/redis/errors.ts';
import {
  addElements,
  isSame,
  MAX_PIECE_ELEMENTS,
  pieceLength,
  readBoth,
  type Transfer,
  type ValueType,
} from './value-type.ts';

type Page = [cursor: string, items: string[]];

/** The results of HPEXPIRETIME for a field without an expiry time, and for an absent field. */
const PERSISTENT = -1;
const ABSENT = -2;

async function* scan(
  transfer: Transfer,
  command: string,
  lengthCommand: string,
): AsyncGenerator<string[]> {
  const count = await pieceLength(transfer, lengthCommand);
  let cursor = '0';
  do {
    const [next, items] = await transfer.source<Page>(command, cursor, 'COUNT', count);
    // A server ignores COUNT for a compact encoding.
    while (items.length > 0) yield items.splice(0, 2 * MAX_PIECE_ELEMENTS);
    cursor = next;
  } while (cursor !== '0');
}

/** Returns the transfer in both directions, each with the name of the side that it scans. */
function directions(transfer: Transfer): [string, Transfer][] {
  return [
    ['source', transfer],
    ['target', { ...transfer, source: transfer.target, target: transfer.source }],
  ];
}

/** @param width the number of items for each element, of which the first is its name */
function isSamePage(source: Value, target: Value, width: 1 | 2): boolean {
  const [[cursor, a], [otherCursor, b]] = [source as Page, target as Page];
  if (cursor !== '0' || otherCursor !== '0' || a.length !== b.length) return false;
  if (isSame(a, b)) return true;
  const unmatched = new Map<string, string>();
  for (let i = 0; i < a.length; i += width) unmatched.set(a[i], a[i + width - 1]);
  for (let i = 0; i < b.length; i += width) {
    if (unmatched.get(b[i]) !== b[i + width - 1]) return false;
    unmatched.delete(b[i]);
  }
  return true;
}

export const SET: ValueType = {
  readSmall: (name) => ['SSCAN', name, '0', 'COUNT', MAX_PIECE_ELEMENTS],
  isSameSmall: (a, b) => isSamePage(a, b, 1),
  async difference(transfer) {
    for (const [side, direction] of directions(transfer)) {
      for await (const members of scan(direction, 'SSCAN', 'SCARD')) {
        const index = (await direction.target<string[]>('SMISMEMBER', ...members)).indexOf('0');
        if (index >= 0) return `member ${quote(members[index])} exists only in the ${side}`;
      }
      if (isSame(...(await readBoth(transfer, (key) => key('SCARD'))))) return null;
    }
    return 'the number of members differs';
  },
  async rebuild(transfer) {
    for await (const members of scan(transfer, 'SSCAN', 'SCARD'))
      await addElements(transfer.target, 'SADD', members);
  },
};

export function fieldsOf(piece: readonly string[]): string[] {
  return piece.filter((_, index) => index % 2 === 0);
}

async function expiryTimes(key: KeyAccess, fields: readonly string[]): Promise<number[]> {
  const times = await ifSupported(
    key<string[] | null>('HPEXPIRETIME', 'FIELDS', fields.length, ...fields),
  );
  return fields.map((_, index) => Number(times?.[index] ?? PERSISTENT));
}

function isExpiring(atMs: number, { graceMs }: Transfer): boolean {
  return atMs === ABSENT || (atMs >= 0 && atMs <= Date.now() + graceMs);
}

/** Returns true if all fields of the source's hash have expired or are about to. */
export async function areAllFieldsExpiring(transfer: Transfer): Promise<boolean> {
  for await (const piece of scan(transfer, 'HSCAN', 'HLEN')) {
    const times = await expiryTimes(transfer.source, fieldsOf(piece));
    if (!times.every((atMs) => isExpiring(atMs, transfer))) return false;
  }
  return true;
}

/** The times are read after the values, so they explain a field that expired between two reads. */
async function fieldDifference(
  transfer: Transfer,
  side: string,
  piece: readonly string[],
): Promise<string | null> {
  const fields = fieldsOf(piece);
  const values = await transfer.target<(string | null)[]>('HMGET', ...fields);
  if (side === 'target' && !values.includes(null)) return null;
  const [times, otherTimes] = await readBoth(transfer, (key) => expiryTimes(key, fields));
  for (const [i, field] of fields.entries()) {
    const isGone = values[i] === null || times[i] === ABSENT || otherTimes[i] === ABSENT;
    const [isLeaving, isOtherLeaving] = [times[i], otherTimes[i]].map((atMs) =>
      isExpiring(atMs, transfer),
    );
    if (isGone && isLeaving && (values[i] === null || isOtherLeaving)) continue;
    if (values[i] === null) return `field ${quote(field)} exists only in the ${side}`;
    if (values[i] !== piece[2 * i + 1]) return `field ${quote(field)} differs`;
    if (times[i] !== otherTimes[i]) return `the expiry time of field ${quote(field)} differs`;
  }
  return null;
}

export const HASH: ValueType = {
  readSmall: (name) => ['HSCAN', name, '0', 'COUNT', MAX_PIECE_ELEMENTS],
  isSameSmall: (a, b) => isSamePage(a, b, 2),
  /** HLEN can count expired fields that are not deleted yet, so both sides are scanned. */
  async difference(transfer) {
    for (const [side, direction] of directions(transfer)) {
      for await (const piece of scan(direction, 'HSCAN', 'HLEN')) {
        const detail = await fieldDifference(direction, side, piece);
        if (detail !== null) return detail;
      }
    }
    return null;
  },
  async rebuild(transfer) {
    const { source, target } = transfer;
    for await (const piece of scan(transfer, 'HSCAN', 'HLEN')) {
      const times = await expiryTimes(source, fieldsOf(piece));
      const pairs = pairsOf(piece);
      await addElements(
        target,
        'HSET',
        pairs.filter((_, i) => times[i] !== ABSENT),
      );
      await Promise.all(
        pairs.flatMap(([field], i) =>
          times[i] < 0 ? [] : [target('HPEXPIREAT', times[i], 'FIELDS', 1, field)],
        ),
      );
    }
  },
};
