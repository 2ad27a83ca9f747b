/** Sets and hashes. Their order differs between servers, so each scanned element is looked up on the other side. */
import type { KeyAccess } from '#copy/client/client.ts';
import { pairsOf } from '#copy/client/connection.ts';
import { ifSupported } from '#copy/errors.ts';
import {
  MAX_PIECE_ELEMENTS,
  pieceLength,
  readsEqual,
  type Transfer,
  type ValueType,
} from './value-type.ts';

async function* scan(
  transfer: Transfer,
  command: string,
  lengthCommand: string,
): AsyncGenerator<string[]> {
  const count = await pieceLength(transfer, lengthCommand);
  let cursor = '0';
  do {
    const [next, items] = await transfer.source<[string, string[]]>(
      command,
      cursor,
      'COUNT',
      count,
    );
    // A server ignores COUNT for a compact encoding.
    while (items.length > 0) yield items.splice(0, 2 * MAX_PIECE_ELEMENTS);
    cursor = next;
  } while (cursor !== '0');
}

export const SET: ValueType = {
  async isEqual(transfer) {
    for await (const members of scan(transfer, 'SSCAN', 'SCARD')) {
      if ((await transfer.target<string[]>('SMISMEMBER', ...members)).includes('0')) return false;
    }
    return await readsEqual(transfer, (key) => key('SCARD'));
  },
  async rebuild(transfer) {
    for await (const members of scan(transfer, 'SSCAN', 'SCARD'))
      await transfer.target('SADD', ...members);
  },
};

/** Returns those of `fields` that expire, each with its time. */
async function expiringFields(key: KeyAccess, fields: readonly string[]): Promise<string[][]> {
  const times = await ifSupported(
    key<string[]>('HPEXPIRETIME', 'FIELDS', fields.length, ...fields),
  );
  return (times ?? []).flatMap((time, i) => (Number(time) < 0 ? [] : [[fields[i], time]]));
}

export const HASH: ValueType = {
  async isEqual(transfer) {
    for await (const piece of scan(transfer, 'HSCAN', 'HLEN')) {
      const fields = pairsOf(piece).map(([field]) => field);
      const values = await transfer.target<string[]>('HMGET', ...fields);
      if (values.some((value, i) => value !== piece[2 * i + 1])) return false;
      if (!(await readsEqual(transfer, (key) => expiringFields(key, fields)))) return false;
    }
    return !(await hasExtraField(transfer));
  },
  async rebuild(transfer) {
    const { source, target } = transfer;
    for await (const piece of scan(transfer, 'HSCAN', 'HLEN')) {
      await target('HSET', ...piece);
      const fields = pairsOf(piece).map(([field]) => field);
      const expiring = await expiringFields(source, fields);
      await Promise.all(
        expiring.map(([field, time]) => target('HPEXPIREAT', time, 'FIELDS', 1, field)),
      );
    }
  },
};

/** HLEN can count expired fields that are not deleted yet, so the lengths prove nothing. */
async function hasExtraField(transfer: Transfer): Promise<boolean> {
  for await (const piece of scan({ ...transfer, source: transfer.target }, 'HSCAN', 'HLEN')) {
    const fields = pairsOf(piece).map(([field]) => field);
    if ((await transfer.source<(string | null)[]>('HMGET', ...fields)).includes(null)) return true;
  }
  return false;
}
