/**
 * Normalizes replies before Holdfast and a real server are compared, removing legitimate differences such as element
 * order, random choices and timing.
 */
import type { Line } from './draw.ts';
import { FAMILIES } from './generate.ts';
import { bulkContent, parseReply, type ReplyValue } from './reply-parser.ts';

const families = Object.values(FAMILIES);

function merged<T>(parts: readonly (Readonly<Record<string, T>> | undefined)[]): Map<string, T> {
  return new Map(parts.flatMap((part) => Object.entries(part ?? {})));
}

const timed = merged(families.map((family) => family.timed));
const unordered = merged(families.map((family) => family.unordered));
const reduced = merged(families.map((family) => family.reduced));
const scans = merged(families.map((family) => family.scans));
const random = new Set(families.flatMap((family) => family.random ?? []));
const doubles = new Set(families.flatMap((family) => family.doubles ?? []));
export const REPLAYS = merged(families.map((family) => family.replays));

/** The part of a reply that must be equal. */
export function normalize(line: Line, reply: string): ReplyValue {
  const name = line[0].toUpperCase();
  // An error may echo the request, and Holdfast echoes only valid UTF-8, so compare up to the first non-ASCII byte.
  if (reply.startsWith('-')) return reply.replace(/[\x80-\xff].*/s, '');
  // Redis reports small integers as shared, except after COPY. Holdfast always reports them as shared.
  if (name === 'OBJECT' && line[1].toUpperCase() === 'REFCOUNT') {
    return reply.replace(':2147483647', ':1');
  }
  const value = doubles.has(name) ? asNumbers(parseReply(reply)) : parseReply(reply);
  // A parsed aggregate does not include its type (array, set or map), so compare the type byte too.
  const type = reply.slice(0, 1);
  const together = unordered.get(name);
  if (together !== undefined) return [type, sorted(value, together)];
  const scanGroupSize = scans.get(name);
  if (scanGroupSize !== undefined && Array.isArray(value)) {
    // The elements after a cursor that no scan has returned depend on the hash table's layout.
    const isFromStart = Number(line[name === 'SCAN' ? 1 : 2]) === 0;
    return [value[0], isFromStart ? sorted(value[1], scanGroupSize) : []];
  }
  if (random.has(name)) return [type, shape(value)];
  const unit = timed.get(name);
  if (unit !== undefined) {
    const time = Number(reply.slice(1));
    return time < 0 ? reply : `about ${Math.round(time / unit / 100)}`;
  }
  if (typeof value === 'string') return value;
  const reduce = reduced.get(name);
  if (reduce !== undefined && !isHelp(line)) return [type, reduce(value)];
  return [type, isHelp(line) ? withoutExplanations(value) : value];
}

function isHelp(line: Line): boolean {
  return line[1]?.toUpperCase() === 'HELP';
}

/** Keeps the syntax lines of a HELP reply and drops the explanations, which each server words differently. */
function withoutExplanations(lines: readonly ReplyValue[]): ReplyValue[] {
  return lines.filter((line) => typeof line !== 'string' || !line.startsWith('+    '));
}

function sorted(value: ReplyValue, together: number): ReplyValue {
  if (!Array.isArray(value)) return value;
  const groups: string[] = [];
  for (let i = 0; i < value.length; i += together) {
    groups.push(JSON.stringify(value.slice(i, i + together)));
  }
  return groups.sort();
}

const NUMBER = /^-?\d+(?:\.\d+)?(?:e[+-]\d+)?$/;

/** Rewrites doubles, which are bulk strings in RESP2, in a canonical form that ignores the number of printed digits. */
function asNumbers(value: ReplyValue): ReplyValue {
  if (Array.isArray(value)) return value.map(asNumbers);
  const text = value.startsWith(',') ? value.slice(1, -2) : bulkContent(value);
  return text !== null && NUMBER.test(text) ? `${value.slice(0, 1)}${Number(text)}` : value;
}

/** Replaces bulk strings with `$` and doubles with `,`. Other values, including null, are kept. */
function shape(value: ReplyValue): ReplyValue {
  if (Array.isArray(value)) return value.map(shape);
  if (value.startsWith(',')) return ',';
  return bulkContent(value) === null ? value : '$';
}

/** Returns whether two time replies differ by no more than the clocks of two processes can explain. */
export function timesAgree(line: Line, ours: string, theirs: string): boolean {
  const tolerance = timed.get(line[0].toUpperCase());
  if (tolerance === undefined) return false;
  const [a, b] = [Number(ours.slice(1)), Number(theirs.slice(1))];
  // Holdfast stores times as doubles and Redis as 64-bit integers, so they round differently above 2^53 ms.
  return a > 0 && b > 0 && Math.abs(a - b) <= tolerance + a * 1e-15;
}

/** Returns whether the reply is an unfinished scan, whose elements depend on the hash table's layout. */
export function isUnfinishedScan(line: Line, reply: string): boolean {
  return scans.has(line[0].toUpperCase()) && /^\*2\r\n\$\d+\r\n[1-9]/.test(reply);
}
