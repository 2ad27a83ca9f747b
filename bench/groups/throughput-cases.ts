/**
 * Defines the cases of the throughput benchmarks: the command, its initial data and its number of keys. A case name
 * consists of the command, the pipeline depth and any non-default parameters: `get-p16`, `get-p16-1k-c500`.
 */
import { createHash } from 'node:crypto';
import { addingOfJob } from '#bench/load/bullmq.ts';
import type { Command } from '#bench/load/template.ts';
import type { Server } from '#bench/servers/server.ts';

export interface CommandLoad {
  /**
   * A template (see load/template.ts) with VALUE as the placeholder for the value, or a function that returns the
   * command for a server.
   */
  readonly command: string | ((server: Server) => Promise<Command>);
  /** The exclusive upper bound of random numbers. */
  readonly keys: number;
  /** True if the value size affects the command. */
  readonly sized: boolean;
  /** Sent `count` times before the first round, over the same keys. */
  readonly before?: { readonly command: string; readonly count: number };
  /** With 'empty', each round starts with no keys, so that the command adds data. */
  readonly start?: 'empty';
  /** Refills the data that a round consumes. It is sent before each round, once per `perRequests` requests. */
  readonly stock?: { readonly command: string; readonly perRequests: number };
  /** redis-benchmark cannot send it. */
  readonly ownGenerator?: true;
}

const KEYS = 100_000;
const COLLECTIONS = 10_000;
const LISTS = 1_000;
/** The random numbers are also used as latitudes, which GEOADD accepts only up to about 85 degrees. */
const PLACES = 80;
const EIGHT_FIELDS = 'f1 1 f2 2 f3 3 f4 4 f5 5 f6 6 f7 7 field VALUE';
const TEN_KEYS = Array.from({ length: 10 }, (_, at) => `{__same_int__}:${at}`);
const MSET = `MSET ${TEN_KEYS.map((key) => `${key} VALUE`).join(' ')}`;
/** Replaces the spaces in a script with tabs, because templates are split at spaces. */
const lua = (text: string): string => text.replaceAll(' ', '\t');
const sha1 = (text: string): string => createHash('sha1').update(text).digest('hex');

const READ = lua("return redis.call('GET', KEYS[1])");
const LIMIT = lua(`local n = redis.call('INCR', KEYS[1])
if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return n <= tonumber(ARGV[2])`);
const STEPS = lua('local x = 0 for i = 1, 1000 do x = (x * 31 + i) % 65536 end return x');

const TWENTY_VALUES = Array.from({ length: 20 }, () => 'VALUE').join(' ');

export const COMMANDS: Readonly<Record<string, CommandLoad>> = {
  get: {
    command: 'GET key:__rand_int__',
    keys: KEYS,
    sized: true,
    before: { command: 'SET key:__next_int__ VALUE', count: KEYS },
  },
  set: {
    command: 'SET key:__rand_int__ VALUE',
    keys: KEYS,
    sized: true,
    before: { command: 'SET key:__next_int__ VALUE', count: KEYS },
  },
  incr: { command: 'INCR counter:__rand_int__', keys: KEYS, sized: false },
  hset: {
    command: 'HSET hash:__rand_int__ field VALUE',
    keys: KEYS,
    sized: true,
    before: { command: `HSET hash:__next_int__ ${EIGHT_FIELDS}`, count: KEYS },
  },
  hget: {
    command: 'HGET hash:__rand_int__ field',
    keys: KEYS,
    sized: true,
    before: { command: `HSET hash:__next_int__ ${EIGHT_FIELDS}`, count: KEYS },
  },
  hgetall: {
    command: 'HGETALL hash:__rand_int__',
    keys: KEYS,
    sized: true,
    before: { command: `HSET hash:__next_int__ ${EIGHT_FIELDS}`, count: KEYS },
  },
  lrange: {
    command: 'LRANGE list:__rand_int__ 0 19',
    keys: LISTS,
    sized: true,
    before: { command: `LPUSH list:__next_int__ ${TWENTY_VALUES}`, count: LISTS },
  },
  lpush: { command: 'LPUSH list:__rand_int__ VALUE', keys: LISTS, sized: true, start: 'empty' },
  lpop: {
    command: 'LPOP list:__rand_int__',
    keys: LISTS,
    sized: true,
    start: 'empty',
    // Stock 30% extra, because lists are chosen at random and differ in length.
    stock: { command: `LPUSH list:__rand_int__ ${TWENTY_VALUES}`, perRequests: 20 / 1.3 },
  },
  sadd: {
    command: 'SADD set:__rand_int__ member:__rand_int__',
    keys: COLLECTIONS,
    sized: false,
    start: 'empty',
  },
  zadd: {
    command: 'ZADD zset:__rand_int__ __rand_int__ member:__rand_int__',
    keys: COLLECTIONS,
    sized: false,
    start: 'empty',
  },
  zrange: {
    command: 'ZRANGE zset:__rand_int__ 0 99',
    keys: LISTS,
    sized: false,
    before: { command: 'ZADD zset:__rand_int__ __rand_int__ member:__rand_int__', count: 300_000 },
  },
  xadd: {
    command: 'XADD stream:__rand_int__ * field VALUE',
    keys: LISTS,
    sized: true,
    start: 'empty',
  },
  xrange: {
    command: 'XRANGE stream:__rand_int__ - + COUNT 10',
    keys: LISTS,
    sized: true,
    before: { command: 'XADD stream:__rand_int__ * field VALUE', count: 100_000 },
  },
  xreadgroup: {
    command: 'XREADGROUP GROUP group consumer COUNT 1 STREAMS stream:__rand_int__ >',
    keys: LISTS,
    sized: true,
    before: { command: 'XGROUP CREATE stream:__next_int__ group 0 MKSTREAM', count: LISTS },
    stock: { command: 'XADD stream:__rand_int__ * field VALUE', perRequests: 1 },
  },
  setbit: {
    // The offset is fixed, because a number with leading zeros is not a valid offset.
    command: 'SETBIT bits:__rand_int__ 1000 1',
    keys: KEYS,
    sized: false,
    start: 'empty',
  },
  pfadd: {
    command: 'PFADD visitors:__rand_int__ visitor:__rand_int__',
    keys: COLLECTIONS,
    sized: false,
    start: 'empty',
  },
  geosearch: {
    command:
      'GEOSEARCH places:__rand_int__ FROMLONLAT __rand_int__ __rand_int__ BYRADIUS 1000 km ASC COUNT 10',
    keys: PLACES,
    sized: false,
    before: {
      command: 'GEOADD places:__rand_int__ __rand_int__ __rand_int__ member:__rand_int__',
      count: 20_000,
    },
  },
  'eval-one': { command: `EVAL ${lua('return 1')} 0`, keys: 1, sized: false },
  'eval-get': {
    command: `EVAL ${READ} 1 key:__rand_int__`,
    keys: KEYS,
    sized: true,
    before: { command: 'SET key:__next_int__ VALUE', count: KEYS },
  },
  'evalsha-limit': {
    command: `EVALSHA ${sha1(LIMIT)} 1 limit:__rand_int__ 60000 1000000`,
    keys: KEYS,
    sized: false,
    before: { command: `SCRIPT LOAD ${LIMIT}`, count: 1 },
  },
  'evalsha-steps': {
    command: `EVALSHA ${sha1(STEPS)} 0`,
    keys: KEYS,
    sized: false,
    before: { command: `SCRIPT LOAD ${STEPS}`, count: 1 },
  },
  'bullmq-add': { command: addingOfJob, keys: 1, sized: false, start: 'empty' },
  mset: { command: MSET, keys: KEYS, sized: true, ownGenerator: true },
  mget: {
    command: `MGET ${TEN_KEYS.join(' ')}`,
    keys: KEYS,
    sized: true,
    // Keys are chosen at random, so this creates about 98% of them.
    before: { command: MSET, count: 4 * KEYS },
    ownGenerator: true,
  },
};

export interface ThroughputCase {
  readonly name: string;
  readonly load: CommandLoad;
  readonly pipeline: number;
  readonly valueBytes: number;
  readonly connections: number;
}

const USUAL_BYTES = 64;
const USUAL_CONNECTIONS = 50;
export const PIPELINES = [1, 16, 64] as const;

/** The full cross product; sizes only where a value is sent or read. */
export const ALL: readonly ThroughputCase[] = Object.entries(COMMANDS).flatMap(([name, load]) =>
  PIPELINES.flatMap((pipeline) =>
    (load.sized ? [USUAL_BYTES, 1024] : [USUAL_BYTES]).flatMap((valueBytes) =>
      [USUAL_CONNECTIONS, 1, 500].map((connections) => {
        const size = valueBytes === USUAL_BYTES ? '' : '-1k';
        const clients = connections === USUAL_CONNECTIONS ? '' : `-c${connections}`;
        const full = `${name}-p${pipeline}${size}${clients}`;
        return { name: full, load, pipeline, valueBytes, connections };
      }),
    ),
  ),
);

/**
 * The default cases: all commands and pipeline depths with default parameters and, for GET and SET, one parameter
 * changed at a time.
 */
export const USUAL: readonly string[] = ALL.filter(
  ({ name, pipeline, valueBytes, connections }) => {
    if (valueBytes === USUAL_BYTES && connections === USUAL_CONNECTIONS) return true;
    if (!/^(?:get|set)-/.test(name)) return false;
    return connections === USUAL_CONNECTIONS
      ? pipeline !== 64
      : valueBytes === USUAL_BYTES && pipeline === 1;
  },
).map(({ name }) => name);

/** Replaces VALUE in `template` with a value of `valueBytes` bytes. */
export function withValue(template: string, valueBytes: number): string {
  return template.replaceAll('VALUE', 'x'.repeat(valueBytes));
}

/** Returns the command that the load sends repeatedly to this server. */
export async function toSend(
  { command }: CommandLoad,
  server: Server,
  valueBytes: number,
): Promise<Command> {
  return typeof command === 'string' ? withValue(command, valueBytes) : await command(server);
}

/** Returns a title such as `GET, P16`, followed by any non-default parameters. */
export function titleOf({ name, pipeline, valueBytes, connections }: ThroughputCase): string {
  const size = valueBytes === USUAL_BYTES ? '' : ', 1 KiB';
  const clients = connections === USUAL_CONNECTIONS ? '' : `, ${connections} connections`;
  const [command, variant] = name.split(/-p\d+/)[0].split('-');
  const what = `${command.toUpperCase()}${variant === undefined ? '' : ` (${variant})`}`;
  return `${what}, P${pipeline}${size}${clients}`;
}
