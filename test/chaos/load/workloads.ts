/**
 * Defines the commands of each workload, and converts their replies to the numbers of go/check/models.go. Each written
 * value is a number that no other write uses, so a result identifies the write that caused it.
 */
import { createHash } from 'node:crypto';
import type { Prng } from '#base/prng.ts';
import type { Command, Value } from '#clients/redis/connection.ts';
import { pick } from '../plan.ts';

export const WORKLOAD_NAMES = ['registers', 'transfers', 'queues', 'streams', 'documents'] as const;
export type WorkloadName = (typeof WORKLOAD_NAMES)[number];

/** The application's user may access only keys with this prefix. */
export const PREFIX = 'app:';
export const GROUP = 'readers';
const ACCOUNTS = [0, 1, 2, 3];
const LOWEST_BALANCE = -50;
const BODY_BYTES = 3750;
/** No model returns this number. */
const CORRUPT = -1;
const TRANSFER = `
  if (tonumber(redis.call('GET', KEYS[1])) or 0) - ARGV[1] < tonumber(ARGV[2]) then return {} end
  return {redis.call('DECRBY', KEYS[1], ARGV[1]), redis.call('INCRBY', KEYS[2], ARGV[1])}`;

export interface Operation {
  /** A case in go/check/models.go. */
  readonly name: string;
  readonly args: readonly number[];
  /** Several commands run as a transaction. */
  readonly commands: readonly Command[];
  readonly resultOf: (reply: Value) => number[];
}

export interface Workload {
  /** Returns the name of an object, which is its key or the start of its keys. */
  nameOf(number: number): string;
  keysOf(object: string): string[];
  /** An idempotent command that must succeed before the first operation. */
  create?(object: string): Command;
  read(object: string): Operation;
  change(object: string, value: number, random: Prng): Operation;
}

function operation(
  name: string,
  args: readonly number[],
  resultOf: Operation['resultOf'],
  ...commands: Command[]
): Operation {
  return { name, args, commands, resultOf };
}

const items = (reply: Value): Value[] =>
  Array.isArray(reply) ? reply : reply === null ? [] : [reply];
const numbers = (reply: Value): number[] => items(reply).map(Number);
const nothing = (): number[] => [];
const last = (reply: Value): number[] => numbers(items(reply).slice(-1));
const entryValues = (entries: Value): number[] =>
  items(entries).flatMap((entry) => last(items(entry)[1]));
const oneKey = (object: string): string[] => [object];

export function deletionOf(keys: readonly string[]): Operation {
  return operation('keys.delete', [], nothing, ['DEL', ...keys]);
}

/** The result is 1 if any key exists, and otherwise 0. The model is exact only after a deletion. */
export function existenceOf(keys: readonly string[]): Operation {
  return operation('keys.read', [], (reply) => [Math.min(1, Number(reply))], ['EXISTS', ...keys]);
}

const registers: Workload = {
  nameOf: (number) => `${PREFIX}register:${number}`,
  keysOf: oneKey,
  read: (key) => operation('register.read', [], numbers, ['GET', key]),
  change: (key, value, random) =>
    pick(random, [
      operation('register.write', [value], nothing, ['SET', key, value]),
      operation('register.swap', [value], numbers, ['SET', key, value, 'GET']),
    ]),
};

const transfers: Workload = {
  nameOf: (number) => `${PREFIX}bank:{${number}}`,
  keysOf: (bank) => ACCOUNTS.map((account) => `${bank}:${account}`),
  read: (bank) => operation('bank.read', [], numbers, ['MGET', ...transfers.keysOf(bank)]),
  change(bank, _, random) {
    const from = pick(random, ACCOUNTS);
    const to = (from + 1 + random.below(ACCOUNTS.length - 1)) % ACCOUNTS.length;
    const amount = 1 + random.below(100);
    const [source, target] = [`${bank}:${from}`, `${bank}:${to}`];
    const transaction = [
      ['DECRBY', source, amount],
      ['INCRBY', target, amount],
    ];
    const script = ['EVAL', TRANSFER, 2, source, target, amount, LOWEST_BALANCE];
    return pick(random, [
      operation('bank.transfer', [from, to, amount], numbers, ...transaction),
      operation('bank.transfer', [from, to, amount, LOWEST_BALANCE], numbers, script),
    ]);
  },
};

const queues: Workload = {
  nameOf: (number) => `${PREFIX}queue:${number}`,
  keysOf: oneKey,
  read: (key) => operation('queue.read', [], numbers, ['LRANGE', key, 0, -1]),
  change(key, value, random) {
    if (random.chance(0.55))
      return operation('queue.push', [value], numbers, ['RPUSH', key, value]);
    return operation(
      'queue.pop',
      [],
      last,
      pick(random, [
        ['LPOP', key],
        ['BLPOP', key, 0.2],
      ]),
    );
  },
};

const streams: Workload = {
  nameOf: (number) => `${PREFIX}stream:${number}`,
  keysOf: oneKey,
  create: (key) => ['XGROUP', 'CREATE', key, GROUP, 0, 'MKSTREAM'],
  read(key) {
    const resultOf = (reply: Value): number[] => {
      const [pending, entries] = items(reply);
      return [Number(items(pending)[0]), ...entryValues(entries)];
    };
    return operation(
      'stream.read',
      [],
      resultOf,
      ['XPENDING', key, GROUP],
      ['XRANGE', key, '-', '+'],
    );
  },
  change(key, value, random) {
    const delivered = (reply: Value): number[] =>
      items(reply).flatMap((stream) => entryValues(items(stream)[1]));
    const deliver = ['XREADGROUP', 'GROUP', GROUP, 'reader', 'COUNT', 1, 'STREAMS', key, '>'];
    return pick(random, [
      operation('stream.add', [value], last, ['XADD', key, '*', 'value', value], ['XLEN', key]),
      operation('stream.deliver', [], delivered, deliver),
    ]);
  },
};

/** The indexes of the documents, by the type of their keys. */
export const INDEXES = {
  hash: { name: 'hashes', schema: `ON HASH PREFIX 1 ${PREFIX}hash: SCHEMA value NUMERIC` },
  json: { name: 'json', schema: `ON JSON PREFIX 1 ${PREFIX}json: SCHEMA $.value AS value NUMERIC` },
} as const;

const isHash = (key: string): boolean => key.startsWith(`${PREFIX}hash:`);

/** Returns incompressible text that depends only on the value. */
function bodyOf(value: number): string {
  return createHash('shake128', { outputLength: BODY_BYTES })
    .update(`${value}`)
    .digest('base64url');
}

/** Documents are registers that are indexed, large enough to spill, and never deleted. */
const documents: Workload = {
  nameOf: (number) => `${PREFIX}${number % 2 === 0 ? 'hash' : 'json'}:${number}`,
  keysOf: oneKey,
  read(key) {
    const resultOf = (reply: Value): number[] => {
      const [value = null, body] =
        typeof reply === 'string'
          ? Object.values(JSON.parse(reply) as Record<string, Value>)
          : items(reply);
      if (value === null) return [];
      return [body === bodyOf(Number(value)) ? Number(value) : CORRUPT];
    };
    const command = isHash(key) ? ['HMGET', key, 'value', 'body'] : ['JSON.GET', key];
    return operation('register.read', [], resultOf, command);
  },
  change(key, value) {
    const body = bodyOf(value);
    const command = isHash(key)
      ? ['HSET', key, 'value', value, 'body', body]
      : ['JSON.SET', key, '$', JSON.stringify({ value, body })];
    return operation('register.write', [value], nothing, command);
  },
};

export const WORKLOADS: Readonly<Record<WorkloadName, Workload>> = {
  registers,
  transfers,
  queues,
  streams,
  documents,
};
