/** Generates a load for each row of docs/reference/limits.md on memory, scripts and connections. */
import type { Command } from './client.ts';

const KIB = 1024;
export const MIB = 1024 * KIB;
export const FORMS = ['pipeline', 'transaction', 'script'] as const;

export interface Load {
  /** The beginnings of the rows that this load reaches. */
  readonly rows: readonly string[];
  /** The limit on a full default member, in the unit of `size`. */
  readonly limit: number;
  /** Further multiples of the limit, at which the member needs the most memory. */
  readonly extraScales?: readonly number[];
  /** One client's commands. The key `mib` has a string of 1 MiB. */
  readonly commands: (size: number, key: string) => Iterable<Command>;
  readonly forms: readonly (typeof FORMS)[number][];
  readonly maxClients: number;
  /** If true, the clients divide the size among them. */
  readonly isShared?: boolean;
  /** The most memory that keys take for each unit of the size. */
  readonly stores?: number;
  /** One large collection cannot spill, so it must fit in memory even on a tiered shard. */
  readonly maxStoredBytes?: number;
  /** If true, the client's key exists exactly if the load has succeeded. */
  readonly createsKey?: boolean;
  /** Further connections: as many idle ones as the size, or subscribers that never read. */
  readonly bystanders?: 'idle' | 'subscribers';
}

export function* repeat(count: number, make: (at: number) => Command): Generator<Command> {
  for (let at = 0; at < count; at++) yield make(at);
}

function copies<T>(count: number, word: T): T[] {
  return Array.from({ length: Math.ceil(count) }, () => word);
}

function largeReply(size: number): Command[] {
  return [['MGET', ...copies(size / MIB, 'mib')]];
}

const SINGLE = { forms: FORMS, maxClients: 8 };
const SERIES = { forms: ['pipeline', 'transaction'], maxClients: 32, isShared: true } as const;
const PIPELINE = { ...SERIES, forms: ['pipeline'] } as const;
const STORES = { stores: 1.3, createsKey: true };
const TEXT = 'v'.repeat(1000);

/** The script writes its key first, which shows whether it was rolled back. */
function script(body: string, maxClients = 4) {
  const source = `redis.call('SET', KEYS[1], 1) local size = tonumber(ARGV[1]) ${body}`;
  const commands = (size: number, key: string) => [['EVAL', source, 1, key, size]];
  return { forms: SERIES.forms, maxClients, createsKey: true, commands };
}

function library(name: string, body: string): Command {
  return [
    'FUNCTION',
    'LOAD',
    `#!lua name=${name}\nredis.register_function('${name}', function() end) ${body}`,
  ];
}

export const LOADS: readonly Load[] = [
  {
    ...PIPELINE,
    rows: ['`maxmemory`'],
    limit: 192 * MIB,
    stores: 1.3,
    commands: (size, key) =>
      repeat(size / MIB, (at) => ['SETRANGE', `${key}:${at}`, MIB - 100, 'v']),
  },
  {
    ...SINGLE,
    ...STORES,
    rows: ['one argument or string'],
    limit: 32 * MIB,
    commands: (bytes, key) => [['SET', key, { bytes }]],
  },
  {
    ...SINGLE,
    rows: ['the name of a key'],
    limit: 128 * KIB,
    commands: (bytes) => [['SET', { bytes }, 1]],
  },
  {
    ...SINGLE,
    ...STORES,
    rows: ['one command or one `MULTI` queue'],
    limit: 33 * MIB,
    commands: (size, key) => [['RPUSH', key, ...copies(size / 100_000, { bytes: 100_000 })]],
  },
  {
    ...SERIES,
    ...STORES,
    forms: ['transaction'],
    isShared: false,
    maxClients: 4,
    rows: ['one command or one `MULTI` queue'],
    limit: 33 * MIB,
    commands: (size, key) => repeat(size / 1100, (at) => ['HSET', key, at, TEXT]),
  },
  {
    ...SINGLE,
    forms: SERIES.forms,
    rows: ['one reply'],
    limit: 44 * MIB,
    extraScales: [0.95],
    commands: largeReply,
  },
  {
    ...SINGLE,
    forms: ['script'],
    rows: ['The reply of a script'],
    limit: 24 * MIB,
    extraScales: [22 / 24],
    commands: largeReply,
  },
  {
    ...SERIES,
    maxClients: 16,
    rows: ['the log record', 'overshoot'],
    limit: 33 * MIB,
    stores: 1.3,
    commands: (size, key) =>
      repeat(Math.floor(size / MIB), (at) => ['COPY', 'mib', `${key}:${at}`]),
  },
  {
    ...SINGLE,
    rows: ['[connections]', 'Connections to a member'],
    limit: 3500,
    bystanders: 'idle',
    commands: () => [['GET', 'mib']],
  },
  {
    ...SINGLE,
    maxClients: 400,
    isShared: true,
    rows: ['[buffers of all clients]'],
    limit: 64 * MIB,
    stores: 0.5,
    commands: (bytes) => [['SET', 'shared', { bytes: Math.min(bytes, 16 * MIB) }, 'GET']],
  },
  {
    ...PIPELINE,
    rows: ['all subscriptions'],
    limit: 20_000,
    commands: (size, key) => repeat(size, (at) => ['SUBSCRIBE', `${key}${at}${TEXT}`]),
  },
  {
    ...PIPELINE,
    rows: ['names of keys that client-side caches', 'Keys that a member tracks'],
    limit: 15_000,
    commands: (size, key) =>
      repeat(size, (at) =>
        at === 0 ? ['CLIENT', 'TRACKING', 'ON'] : ['GET', `${key}${at}${TEXT}`],
      ),
  },
  {
    ...SERIES,
    rows: ['uncommitted writes'],
    limit: 16 * MIB,
    createsKey: true,
    commands: (size, key) => repeat(size / 20_000, () => ['SET', key, { bytes: 20_000 }]),
  },
  {
    ...script('for i = 1, size do end', 1),
    rows: ['Run time of a script', 'Run time while a script'],
    limit: 5e7,
  },
  {
    ...script("for i = 1, size do redis.call('SET', KEYS[1] .. ':' .. i, i) end", 1),
    rows: ['Data that one script writes'],
    limit: 200_000,
    stores: 100,
  },
  {
    ...script(
      "local t = {} for i = 1, size / 1e5 do t[i] = i .. redis.call('GETRANGE', 'mib', 1, 1e5) end",
    ),
    rows: ['Lua memory'],
    limit: 24 * MIB,
  },
  {
    ...PIPELINE,
    maxClients: 1,
    rows: ['Undo data'],
    maxStoredBytes: 160 * MIB,
    limit: 40 * MIB,
    stores: 1.3,
    commands: (size, key) => [
      ...repeat(size / 100_000, () => ['RPUSH', key, { bytes: 100_000 }]),
      ['MULTI'],
      ['LTRIM', key, 0, 0],
      ['MGET', ...copies(size > 40 * MIB ? 300 : 1, 'mib')],
      ['EXEC'],
    ],
  },
  {
    ...PIPELINE,
    rows: ['Cached scripts'],
    limit: 500,
    commands: (size, key) => repeat(size, (at) => ['EVAL', `return ${at} -- ${key}${TEXT}`, 0]),
  },
  {
    ...SERIES,
    rows: ['Scripts that a shard stores'],
    limit: 1000,
    commands: (size, key) =>
      repeat(size, (at) => ['SCRIPT', 'LOAD', `return ${at} -- ${key}${TEXT.repeat(4)}`]),
  },
  {
    ...PIPELINE,
    rows: ['All function libraries'],
    limit: 16 * MIB,
    stores: 1,
    commands: (size, key) =>
      repeat(size / 250_000, (at) => library(`${key}_${at}`, `-- ${TEXT.repeat(250)}`)),
  },
  {
    ...PIPELINE,
    maxClients: 1,
    rows: ['Time to load function libraries'],
    limit: 1e7,
    commands: (size, key) => [library(key, `for i = 1, ${size} do end`)],
  },
  {
    ...PIPELINE,
    isShared: false,
    maxClients: 16,
    rows: ['Unread replies of one client'],
    limit: 4 * MIB,
    commands: (size) => repeat(size / 50_000, () => ['GETRANGE', 'mib', 1, 50_000]),
  },
  {
    ...PIPELINE,
    maxClients: 4,
    rows: ['Buffered input'],
    limit: 16 * MIB,
    commands: (size) => repeat(size / 1000, () => ['ECHO', TEXT]),
  },
  {
    ...SERIES,
    rows: ['Unread messages of one subscriber', 'Pub/Sub messages that are queued'],
    limit: 32 * MIB,
    bystanders: 'subscribers',
    commands: (size) => repeat(size / 100_000, () => ['PUBLISH', 'news', { bytes: 100_000 }]),
  },
  {
    ...script("string.find(('a'):rep(size), ('a?'):rep(size))"),
    // Like an error of Lua, this limit does not abort a transaction. full-stack.test.ts covers that.
    forms: ['pipeline'],
    rows: ['Stack of a script'],
    limit: 10_000,
  },
];

/** The rows that a fault or a clock reaches, and no load. test/crash and the unit tests cover them. */
export const ROWS_WITHOUT_LOAD = [
  'Time in which a closing connection',
  'A [login token]',
  'Duration of a TLS handshake',
  'Time that a command waits for a shard',
  'Age of the data that a replica serves',
  'Run time of one command',
  'Period of uncommitted writes',
];
