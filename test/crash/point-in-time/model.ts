/**
 * Defines the writes of the point-in-time load and the data that they must produce. A writer owns one hash tag and
 * performs numbered steps. Each step changes several keys atomically, so the keys of a writer are correct only if they
 * all show the same number of steps.
 */
import { expect } from 'vitest';

export type Command = readonly [name: string, ...args: string[]];

/** A change took effect at an unknown moment between these times. */
export interface Timing {
  readonly earliestMs: number;
  readonly acknowledgedMs: number;
}

export interface Step extends Timing {
  /** The expiry time of the short-lived key that the step created. */
  readonly expiresAtMs: number;
}

export interface WriterHistory {
  readonly tag: string;
  readonly steps: readonly Step[];
}

/** Restored data, in a backup or in a running cluster. */
export interface Dataset {
  /** The time that decides which keys have expired. */
  readonly nowMs: number;
  /** Returns the keys of all shards, including duplicates. */
  keys(): Promise<string[]>;
  /** Runs a command whose first argument is a key. */
  read(command: Command): Promise<unknown>;
}

/** Keys in many slots that are written once, before archiving begins. Each has its name as its value. */
export const STATIC_KEYS = Array.from({ length: 1000 }, (_, at) => `static:${at}`);
const STREAM_LENGTH = 5;
const DISTANT_MS = Date.UTC(2100, 0);

export function counterKey(tag: string): string {
  return `steps:{${tag}}`;
}

/** Returns the commands of step `n`, counted from 1. */
export function commandsOf(tag: string, n: number, expiresAtMs: number): readonly Command[] {
  return [
    ['INCR', counterKey(tag)],
    ['RPUSH', `list:{${tag}}`, `${n}`],
    ['HINCRBY', `hash:{${tag}}`, 'balance', `${n}`],
    ['ZINCRBY', `sorted:{${tag}}`, `${-n}`, 'balance'],
    ['XADD', `stream:{${tag}}`, 'MAXLEN', `${STREAM_LENGTH}`, `${n}-1`, 'step', `${n}`],
    ['JSON.SET', `doc:{${tag}}`, '$', '{"count":0,"steps":[]}', 'NX'],
    ['JSON.NUMINCRBY', `doc:{${tag}}`, '$.count', '1'],
    ['JSON.ARRAPPEND', `doc:{${tag}}`, '$.steps', `${n}`],
    ['SADD', `set:${n}:{${tag}}`, tag],
    ['PEXPIREAT', `set:${n}:{${tag}}`, `${DISTANT_MS + n}`],
    ['DEL', `set:${n - 1}:{${tag}}`],
    ['SET', `brief:${n}:{${tag}}`, tag, 'PXAT', `${expiresAtMs}`],
  ];
}

/** Returns reads of all keys of a writer after `count` steps, with their replies. */
function expectedReads(
  { tag, steps }: WriterHistory,
  count: number,
  nowMs: number,
): (readonly [Command, unknown])[] {
  if (count === 0) return [];
  const numbers = Array.from({ length: count }, (_, at) => at + 1);
  const sum = (count * (count + 1)) / 2;
  const entries = numbers.slice(-STREAM_LENGTH).map((n) => [`${n}-1`, ['step', `${n}`]]);
  return [
    [['GET', counterKey(tag)], `${count}`],
    [['LRANGE', `list:{${tag}}`, '0', '-1'], numbers.map(String)],
    [['HVALS', `hash:{${tag}}`], [`${sum}`]],
    [['ZSCORE', `sorted:{${tag}}`, 'balance'], `${-sum}`],
    [['XRANGE', `stream:{${tag}}`, '-', '+'], entries],
    [['JSON.GET', `doc:{${tag}}`], JSON.stringify({ count, steps: numbers })],
    [['SMEMBERS', `set:${count}:{${tag}}`], [tag]],
    [['PEXPIRETIME', `set:${count}:{${tag}}`], DISTANT_MS + count],
    ...numbers
      .filter((n) => steps[n - 1].expiresAtMs >= nowMs)
      .map((n) => [['PEXPIRETIME', `brief:${n}:{${tag}}`], steps[n - 1].expiresAtMs] as const),
  ];
}

/** Returns how many of the consecutive changes can have taken effect at a time. One may have been in flight. */
export function possibleCounts(changes: readonly Timing[], timeMs: number): number[] {
  const least = changes.filter(({ acknowledgedMs }) => acknowledgedMs <= timeMs).length;
  const most = changes.filter(({ earliestMs }) => earliestMs <= timeMs).length;
  return Array.from({ length: most - least + 1 }, (_, at) => least + at);
}

/** Checks that the dataset has exactly the keys and values that existed at `timeMs`. */
export async function expectStateAt(
  dataset: Dataset,
  writers: readonly WriterHistory[],
  timeMs: number,
): Promise<void> {
  const reads = STATIC_KEYS.map((key): readonly [Command, unknown] => [['GET', key], key]);
  for (const writer of writers) {
    const count = Number(await dataset.read(['GET', counterKey(writer.tag)]));
    const counts = possibleCounts(writer.steps, timeMs);
    expect(counts, `the steps of ${writer.tag} at ${timeMs}`).toContain(count);
    reads.push(...expectedReads(writer, count, dataset.nowMs));
  }
  const replies = reads.map(async ([command]) => [command, await dataset.read(command)]);
  expect(await Promise.all(replies)).toEqual(reads);
  const keys = new Set(reads.map(([[, key]]) => key));
  expect((await dataset.keys()).sort()).toEqual([...keys].sort());
}
