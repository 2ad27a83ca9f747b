/** Writes results as a flat array, or as the map that Redis uses in RESP3. */
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { type Cell, writeCell } from './values.ts';

export type Dialect = 'redis' | 'valkey';
export type WriteReply = (reply: ReplyWriter, dialect: Dialect, tookMs: number) => void;

/** An undefined member is left out of the reply. */
export interface ReplyRow {
  readonly key?: string;
  readonly score?: number | undefined;
  readonly payload?: string | null | undefined;
  readonly sortKey?: string | null | undefined;
  /** Names alternate with values. */
  readonly fields: readonly Cell[] | undefined;
}

export function usesMaps(reply: ReplyWriter, dialect: Dialect): boolean {
  return reply.protocol === 3 && dialect === 'redis';
}

/** All rows must have the same members. */
export function resultsReply(total: number, rows: readonly ReplyRow[]): WriteReply {
  return (reply, dialect) => (usesMaps(reply, dialect) ? writeMap : writeArray)(reply, total, rows);
}

function memberCountOf({ key, score, payload, sortKey, fields }: ReplyRow): number {
  return [key, score, payload, sortKey, fields].filter((member) => member !== undefined).length;
}

function writeArray(reply: ReplyWriter, total: number, rows: readonly ReplyRow[]): void {
  reply.array(rows.length === 0 ? 1 : 1 + rows.length * memberCountOf(rows[0]));
  reply.integer(total);
  for (const { key, score, payload, sortKey, fields } of rows) {
    if (key !== undefined) reply.bulkLatin1(key);
    if (score !== undefined) writeCell(reply, score);
    if (payload !== undefined) writeCell(reply, payload);
    if (sortKey !== undefined) writeCell(reply, sortKey);
    if (fields !== undefined) writeCell(reply, fields);
  }
}

function writeMap(reply: ReplyWriter, total: number, rows: readonly ReplyRow[]): void {
  reply.map(5);
  reply.simple('attributes');
  reply.array(0);
  reply.simple('format');
  reply.simple('STRING');
  reply.simple('results');
  reply.array(rows.length);
  for (const row of rows) writeRowMap(reply, row);
  reply.simple('total_results');
  reply.integer(total);
  reply.simple('warning');
  reply.array(0);
}

function writeRowMap(reply: ReplyWriter, row: ReplyRow): void {
  reply.map(memberCountOf(row) + 1);
  if (row.key !== undefined) {
    reply.simple('id');
    reply.bulkLatin1(row.key);
  }
  if (row.score !== undefined) {
    reply.simple('score');
    reply.double(row.score);
  }
  if (row.payload !== undefined) {
    reply.simple('payload');
    writeCell(reply, row.payload);
  }
  if (row.sortKey !== undefined) {
    reply.simple('sortkey');
    writeCell(reply, row.sortKey);
  }
  if (row.fields !== undefined) {
    reply.simple('extra_attributes');
    reply.map(row.fields.length / 2);
    for (const cell of row.fields) writeCell(reply, cell);
  }
  reply.simple('values');
  reply.array(0);
}
