/**
 * Generates random stream commands for the conformance tests. IDs come from a small range, so that commands often refer
 * to existing entries. Server times in replies are reduced to coarse categories before they are compared.
 */
import type { Draw, Line } from '../draw.ts';
import { bulkContent, type ReplyValue } from '../reply-parser.ts';
import type { Family } from './family.ts';

const ODD_IDS = [
  ...'0 0-0 1 01-1 +1-1 1- -1 1-1-1 x 1-x 1--1 5-* * - + $ >'.split(' '),
  '18446744073709551615-18446744073709551615',
  '18446744073709551615',
  '18446744073709551616',
  '9007199254740993-9007199254740993',
  '9007199254740993-9007199254740992',
  '',
  ' 1-1',
  '1- 1',
  '1'.repeat(128),
];
const FIELDS = ['a', 'b', 'long-field', '', '1'];
const GROUPS = ['g', 'g', 'g', 'g', 'g', 'h', 'h', 'none'];
const CONSUMERS = ['c1', 'c1', 'c2', 'c2', 'c3', ''];
/** Minimum idle times that are either zero or huge, so that the claimed entries do not depend on a server's speed. */
const IDLE_TIMES = ['0', '0', '0', '0', '-5', '1000000000', '1000000000', 'x'];
const COUNTS = ['1', '2', '3', '10', '0', '-1', 'x'];

/** The milliseconds part of most IDs. It is the highest in normal use, so XADD with it succeeds after any lower ID. */
const LAST_MS = 40;

function id(d: Draw): string {
  if (d.random.chance(0.03)) return d.of(ODD_IDS);
  if (d.random.chance(0.6)) return `${LAST_MS}-${d.random.below(40)}`;
  return `${1 + d.random.below(LAST_MS)}-${d.random.below(3)}`;
}

function ids(d: Draw): string[] {
  return d.times(d.random.chance(0.1) ? 12 : 3, () => [id(d)]);
}

/** Returns a range boundary. */
function bound(d: Draw): string {
  if (d.random.chance(0.3)) return d.of(['-', '+']);
  const from = d.random.chance(0.2) ? String(d.random.below(40)) : id(d);
  return d.random.chance(0.2) ? `(${from}` : from;
}

function trim(d: Draw): string[] {
  const approximately = d.of([[], ['='], ['~'], ['~']]);
  const limit = d.random.chance(0.2) ? ['LIMIT', d.of(['0', '1', '10', '100', '-1', 'x'])] : [];
  const least = d.random.chance(0.5);
  const threshold = least ? id(d) : d.of(['0', '1', '5', '20', '20', '-1', 'x']);
  return [
    d.of(least ? ['MINID', 'minid'] : ['MAXLEN', 'maxlen']),
    ...approximately,
    threshold,
    ...limit,
  ];
}

function newId(d: Draw): string {
  if (d.random.chance(0.6)) return `${LAST_MS}-*`;
  // Make the highest IDs rare, because no entry can be added after them.
  if (d.random.chance(0.1)) return d.of(ODD_IDS.filter((odd) => !odd.startsWith('1844')));
  if (d.random.chance(0.005)) return d.of(ODD_IDS);
  const ms = 1 + d.random.below(LAST_MS);
  return d.of([`${ms}-*`, `${ms}-${d.random.below(4)}`, String(ms)]);
}

function add(d: Draw): string[] {
  const options = [...d.some(['NOMKSTREAM'], 0.05), ...(d.random.chance(0.08) ? trim(d) : [])];
  const value = (): string => (d.random.chance(0.9) ? d.of(['1', 'v', '']) : d.value());
  const fields = d.times(d.random.chance(0.05) ? 150 : 2, () => [d.of(FIELDS), value()]);
  return [d.key(), ...options, newId(d), ...fields];
}

function count(d: Draw): string[] {
  return d.random.chance(0.4) ? ['COUNT', d.of(COUNTS)] : [];
}

/** Returns `STREAMS`, one or more keys, and an ID for each key. */
function sources(d: Draw, special: string): string[] {
  const keys = d.random.chance(0.7) ? [d.key()] : d.times(3, () => [d.key()]);
  const after = (): string => (d.random.chance(0.6) ? special : d.of(['0', id(d), id(d)]));
  return [d.of(['STREAMS', 'streams']), ...keys, ...keys.map(after)];
}

function claimOptions(d: Draw): string[] {
  const options = [
    ['IDLE', '0'],
    ['IDLE', '2000000000'],
    ['TIME', '1000'],
    ['RETRYCOUNT', d.of(['0', '7', '-1', 'x'])],
    ['LASTID', id(d)],
    ['FORCE'],
    ['FORCE'],
    ['JUSTID'],
    ['justid'],
    ['BAD'],
  ];
  return d.random.chance(0.5) ? [] : d.times(2, () => d.of(options));
}

function group(d: Draw): string[] {
  const name = [d.key(), d.of(GROUPS)];
  const read = d.random.chance(0.2) ? ['ENTRIESREAD', d.of(['-1', '0', '3', '-2', 'x'])] : [];
  const from = d.of(['0', '$', '0', id(d)]);
  const kind = d.random.below(20);
  if (kind < 11) return ['CREATE', ...name, from, ...d.some(['MKSTREAM'], 0.5), ...read];
  if (kind < 13) return ['SETID', ...name, d.of(['$', '-', '+', from]), ...read];
  if (kind < 16) return ['CREATECONSUMER', ...name, d.of(CONSUMERS)];
  if (kind < 18) return ['DELCONSUMER', ...name, d.of(CONSUMERS)];
  return kind === 18 ? ['DESTROY', ...name] : d.of([['HELP'], ['BAD'], ['help', 'x']]);
}

function information(d: Draw): string[] {
  const full = d.random.chance(0.5) ? ['FULL', ...count(d)] : d.some(['BAD'], 0.05);
  return d.of([
    ['STREAM', d.key(), ...full],
    ['STREAM', d.key(), ...full],
    ['GROUPS', d.key()],
    ['CONSUMERS', d.key(), d.of(GROUPS)],
    d.of([['HELP'], ['BAD'], ['STREAM']]),
  ]);
}

/** The threshold, in ms, for a long idle time. A value more than 1000 times larger is treated as a timestamp. */
const LONG_AGO = 1_000_000_000;

/** Reduces a timestamp or duration to a category that does not depend on the server's clock. */
function reducedTime(value: ReplyValue): ReplyValue {
  const time = Number(String(value).slice(1));
  if (time < 0) return value;
  if (time > 1000 * LONG_AGO) return 'now, or for ever';
  return time >= LONG_AGO ? 'long' : 'short';
}

const TIMES = new Set(['idle', 'inactive', 'seen-time', 'active-time']);

/** Reduces the times in a reply: the fields named in `TIMES`, and the value before a pending entry's delivery count. */
function withoutTimes(value: ReplyValue): ReplyValue {
  if (!Array.isArray(value)) return value;
  const isPending =
    (value.length === 3 || value.length === 4) &&
    value.slice(-2).every((part) => typeof part === 'string' && part.startsWith(':'));
  return value.map((part, i) => {
    const name = i > 0 ? bulkContent(String(value[i - 1])) : null;
    const isTime = isPending ? i === value.length - 2 : name !== null && TIMES.has(name);
    return isTime ? reducedTime(part) : withoutTimes(part);
  });
}

const NEW_TIMES = new Set(['inactive', 'active-time']);

/**
 * Reduces an XINFO reply to the part that Redis 7.0 also reports. It drops `inactive` and `active-time`, and consumers
 * without pending entries, which 7.0 often does not create.
 */
export function infoAsIn70(value: ReplyValue): ReplyValue {
  if (!Array.isArray(value)) return reducedTime(value);
  const kept = value.filter((part, i) => {
    const names = [part, i > 0 ? value[i - 1] : ''].map((one) => bulkContent(String(one)) ?? '');
    return !names.some((name) => NEW_TIMES.has(name)) && !isIdleConsumer(part);
  });
  return kept.map((part, i) => {
    const isCount = i > 0 && bulkContent(String(kept[i - 1])) === 'consumers';
    return isCount && !Array.isArray(part) ? 'some' : infoAsIn70(part);
  });
}

function isIdleConsumer(value: ReplyValue): boolean {
  if (!Array.isArray(value)) return false;
  const names = value.map((part) => bulkContent(String(part)));
  const isConsumer = names.includes('idle') || names.includes('seen-time');
  const countAt = names.findIndex((name) => name === 'pending' || name === 'pel-count') + 1;
  return isConsumer && value[countAt] === ':0\r\n';
}

/** Replaces the `*` of XADD with the ID that Holdfast generated. */
function withGivenId(line: Line, ours: ReplyValue): { line: Line; reply: string } | null {
  const given = typeof ours === 'string' ? bulkContent(ours) : null;
  const at = line.indexOf('*');
  if (given === null || at < 2) return null;
  return { line: line.map((word, i) => (i === at ? given : word)), reply: String(ours) };
}

/**
 * Sends PING instead of an XSETID below the highest deleted ID. Redis 7.2 refuses that command, but 7.0 would apply it.
 */
function unlessBelowDeleted(_line: Line, ours: ReplyValue): { line: Line; reply: string } | null {
  const isRefused = String(ours).endsWith('smaller than current max_deleted_entry_id\r\n');
  return isRefused ? { line: ['PING'], reply: '+PONG\r\n' } : null;
}

export const streams: Family = {
  commands: {
    // XADD is listed under several spellings, so that more entries are added than removed.
    XADD: add,
    xadd: add,
    XAdd: add,
    xAdd: add,
    XaDd: add,
    XLEN: (d) => [d.key()],
    XRANGE: (d) => [d.key(), bound(d), bound(d), ...count(d), ...d.some(['BAD'], 0.02)],
    XREVRANGE: (d) => [d.key(), bound(d), bound(d), ...count(d), ...d.some(['BAD'], 0.02)],
    XDEL: (d) => [d.key(), ...ids(d)],
    XTRIM: (d) => [d.key(), ...trim(d), ...d.some(['BAD', 'LIMIT'], 0.03)],
    XSETID: (d) => [
      d.key(),
      id(d),
      ...(d.random.chance(0.3) ? ['ENTRIESADDED', d.of(['0', '10', '500', '-1', 'x'])] : []),
      ...(d.random.chance(0.3) ? ['MAXDELETEDID', id(d)] : []),
    ],
    XREAD: (d) => [...count(d), ...sources(d, '$'), ...d.some(['BAD'], 0.02)],
    XREADGROUP: (d) => [
      'GROUP',
      d.of(GROUPS),
      d.of(CONSUMERS),
      ...count(d),
      ...d.some(['NOACK'], 0.1),
      ...sources(d, '>'),
    ],
    XREADgroup: (d) => ['GROUP', 'g', d.of(CONSUMERS), 'COUNT', '2', 'STREAMS', d.key(), '>'],
    XACK: (d) => [d.key(), d.of(GROUPS), ...ids(d)],
    XPENDING: (d) => [
      d.key(),
      d.of(GROUPS),
      ...(d.random.chance(0.7)
        ? [
            ...(d.random.chance(0.3) ? ['IDLE', d.of(IDLE_TIMES)] : []),
            bound(d),
            bound(d),
            d.of(['100', ...COUNTS]),
            ...d.some([d.of(CONSUMERS)], 0.4),
          ]
        : []),
    ],
    XCLAIM: (d) => [
      d.key(),
      d.of(GROUPS),
      d.of(CONSUMERS),
      d.of(IDLE_TIMES),
      ...ids(d),
      ...claimOptions(d),
    ],
    XAUTOCLAIM: (d) => [
      d.key(),
      d.of(GROUPS),
      d.of(CONSUMERS),
      d.of(IDLE_TIMES),
      bound(d),
      ...count(d),
      ...d.some(['JUSTID'], 0.3),
      ...d.some(['BAD'], 0.02),
    ],
    XGROUP: group,
    xgroup: group,
    XINFO: information,
  },
  rare: ['XSETID', 'XTRIM', 'XLEN'],
  reduced: { XPENDING: withoutTimes, XINFO: withoutTimes },
  replays: { XADD: withGivenId, XSETID: unlessBelowDeleted },
  dump: (key) => [
    ['XRANGE', key, '-', '+'],
    ['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'],
  ],
};
