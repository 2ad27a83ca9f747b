/**
 * `node test/conformance/redis-8.10/record.ts PORT` rewrites the recording from an empty standalone Redis 8.10 on that
 * loopback port. The tests use a recording because neither Debian nor conda-forge has a package of this version.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { RedisConnection } from '../redis-server.ts';
import { bulkContent } from '../reply-parser.ts';
import { type Exchange, writeRecording } from './recording.ts';

type Line = readonly string[];

const LISTS = ['l0{t}', 'l1{t}', 'l2{t}'];
const LATER = '4000000000123';
const END = 'end-of-stream';
const random = new Prng(810);
const pick = <T>(items: readonly T[]): T => items[random.below(items.length)];
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const mostly = (valid: Line, invalid: Line): string => pick(random.chance(0.97) ? valid : invalid);
const shortText = (): string => pick(['', '7', '-70000', '9007199254740993', '\0\xff', 'text']);

function drawMove(): Line {
  const key = (): string => mostly(LISTS, ['text{t}']);
  const end = (): string => mostly(['LEFT', 'right'], ['UP']);
  const amount = [
    mostly(['COUNT', 'exactly'], ['ALL']),
    mostly(['1', '2', '3', '5', '140', '9223372036854775807'], ['0', '-1', 'x', '1e99']),
    mostly(['OBO', 'bulk'], ['BOTH']),
  ].slice(0, Number(mostly(['0', '3', '3', '3'], ['1', '2'])));
  const operands = [key(), key(), end(), end()];
  return random.chance(0.8)
    ? ['LMOVEM', ...operands, ...amount]
    : ['BLMOVEM', ...operands, mostly(['0.001'], ['-1', 'x']), ...amount];
}

function drawListCommands(round: number): Line[] {
  const key = pick(LISTS);
  const elements = times(pick([1, 2, 3, 4, 4, 6, 130]), (i) => `${round}.${i}`);
  const change = pick([
    ['RPUSH', key, ...elements],
    ['LPUSH', key, ...elements, shortText()],
    ['LTRIM', key, '0', '2'],
    ['PEXPIREAT', key, LATER],
    ['DEL', key],
  ]);
  const move = drawMove();
  const reads = move.slice(1, 3).flatMap((one) => [
    ['LRANGE', one, '0', '-1'],
    ['PEXPIRETIME', one],
  ]);
  return [change, move, ...reads];
}

/** Long names, long values and many fields each select another encoding. */
function drawHashCommands(round: number): Line[] {
  const long = (isLong: boolean): string => (isLong ? 'long'.repeat(17 + random.below(99)) : '');
  const count = round % 10 === 9 ? 600 : 1 + random.below(6);
  const fields = times(count, (i) =>
    i === 0 ? shortText() : `${pick(['', 'f'])}${i + 7}${long(round % 4 > 1)}`,
  );
  const value = (): string => shortText() + long(round % 2 === 1 && random.chance(0.5));
  const key = (): string => `h${round}.${random.below(3)}`;
  return [
    ['HIMPORT', 'PREPARE', 'fields', ...fields],
    ...times(4, () => ['HIMPORT', 'SET', key(), 'fields', ...fields.map(value)]),
    pick([
      ['HSET', key(), 'added', value()],
      ['HDEL', key(), fields[0]],
      ['PEXPIREAT', key(), LATER],
      ['HPEXPIREAT', key(), LATER, 'FIELDS', '1', fields[0]],
      ['COPY', key(), `copy${round}`],
    ]),
  ];
}

/** Connects as a replica. `until` returns the bytes received once they satisfy the condition. */
function replicate(port: number) {
  const socket = connect(port, '127.0.0.1').setEncoding('latin1');
  let received = '';
  socket.on('data', (chunk: string) => (received += chunk)).write('SYNC\r\n');
  const until = async (isDone: (text: string) => boolean): Promise<string> => {
    while (!isDone(received)) await once(socket, 'data');
    return received;
  };
  return { until, close: () => socket.destroy() };
}

/** Returns the RDB file at the start of a replica's input, or null if it is incomplete. */
function fileIn(text: string): string | null {
  const head = /^\n*\$(\d+)\r\n/.exec(text);
  if (head === null) return null;
  const end = head[0].length + Number(head[1]);
  return text.length < end ? null : text.slice(head[0].length, end);
}

const port = Number(process.argv[2]);
const server = await RedisConnection.open(port);
const version = /redis_version:(\S+)/.exec(await server.call('INFO'))?.[1] ?? '';
invariant(version.startsWith('8.10.'), 'the server is Redis 8.10');
invariant(!(await server.call('INFO', 'keyspace')).includes('keys='), 'the server is empty');

async function exchange(lines: readonly Line[]): Promise<Exchange[]> {
  const replies = await server.pipeline(lines);
  return lines.map((line, i) => [line, replies[i]]);
}

const follower = replicate(port);
await follower.until((text) => fileIn(text) !== null);
const moves = await exchange([['SET', 'text{t}', 'v'], ...times(700, drawListCommands).flat()]);
await exchange([
  ...times(40, drawHashCommands).flat(),
  ['CONFIG', 'SET', 'hash-min-template-entries', '2'],
  ['HSET', 'converted', 'b', '1', 'a', '2'],
  ['CONFIG', 'SET', 'hash-min-template-entries', '0'],
  ['SET', END, '1'],
]);
const received = await follower.until((text) => text.includes(`${END}\r\n$1\r\n1\r\n`));
const fetcher = replicate(port);
const file = fileIn(await fetcher.until((text) => fileIn(text) !== null)) ?? '';
const keys = (await server.call('KEYS', '*')).split('\r\n').filter((word) => /^[a-z]/.test(word));
const payloads: Record<string, string> = {};
const reads: Exchange[] = await exchange([['DBSIZE']]);
for (const key of keys.toSorted()) {
  payloads[key] = bulkContent(await server.call('DUMP', key)) ?? '';
  const type = await server.call('TYPE', key);
  const read = type.includes('list') ? ['LRANGE', key, '0', '-1'] : ['HGETALL', key];
  reads.push(...(await exchange([read, ['PEXPIRETIME', key]])));
}
const [commandInfo] = await exchange([['COMMAND', 'INFO', 'lmovem', 'blmovem']]);
const stream = received.slice(received.indexOf('*2\r\n$6\r\nSELECT'));
writeRecording({ version, moves, commandInfo, stream, file, payloads, reads });
for (const connection of [follower, fetcher, server]) connection.close();
