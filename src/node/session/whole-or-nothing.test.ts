/** Checks that a command, transaction or script that exceeds the memory budget returns an error and changes nothing. */
import { describe, expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { TestHost } from './testing/host.ts';

const COMMANDS = new CommandIndex(admittedCommands(false, '8.0'));
const LIMIT_BYTES = 50_000;

const DATA = [
  'JSON.SET json $ ["LARGE"]',
  'SET string LARGE EX 100',
  'RPUSH list LARGE LARGE',
  'SADD set LARGE',
  'ZADD zset 1 LARGE',
  'HSET hash a 1 f LARGE',
  'XADD short 1 f 1',
  'XGROUP CREATE short g 0',
  'XADD stream 1 f LARGE',
  'XADD stream 2 f LARGE',
  'XGROUP CREATE stream g 0',
  'XREADGROUP GROUP g c COUNT 1 STREAMS stream >',
  'MSET old 1 watched 1',
];
const EXCEEDING = [
  'GET string',
  'GETDEL string',
  'GETSET string 1',
  'GETEX string PERSIST',
  'GETEX string EX 5',
  'SET string 1 GET',
  'APPEND string 1',
  'LRANGE list 0 -1',
  'LPOP list',
  'RPOP list 2',
  'BLPOP list 0',
  'BLMPOP 0 1 list LEFT',
  'LMOVE list other LEFT LEFT',
  'BRPOPLPUSH list other 0',
  'LMOVEM list other LEFT LEFT COUNT 2 BULK',
  'BLMOVEM list list RIGHT LEFT 0 EXACTLY 2 OBO',
  'SPOP set',
  'SPOP set 1',
  'SUNIONSTORE other set',
  'SRANDMEMBER set -2',
  'ZPOPMIN zset',
  'BZPOPMAX zset 0',
  'ZUNIONSTORE other 1 zset',
  'HGETDEL hash FIELDS 2 a f',
  'HGETEX hash EX 5 FIELDS 2 a f',
  'XREADGROUP GROUP g new STREAMS short stream > >',
  'XREADGROUP GROUP g c STREAMS stream 0',
  'XCLAIM stream g new 0 1',
  'XAUTOCLAIM stream g new 0 0',
  'SORT list ALPHA STORE other',
  'DUMP list',
  'JSON.GET json $..*',
  'JSON.ARRAPPEND json $ 1',
];
const WRITES = [
  'INCR watched',
  'DEL old',
  'RPUSH jobs 1',
  'HSET new f 1',
  'EXPIRE hash 9',
  'PUBLISH news 1',
];

function scriptOf(lines: string[], end = ''): string {
  return `EVAL ${lines.map((line) => `redis.call('${line.replaceAll(' ', "','")}');`).join('')}${end} 0`;
}

function transactionOf(lines: string[]): string[] {
  return ['MULTI', ...lines, 'EXEC'];
}

/** Expects an error for the last line, and that no client can observe any of the lines. */
function expectRefused(lines: string[]): void {
  const host = new TestHost(undefined, COMMANDS);
  host.clusterMode = false;
  const [client, watcher, worker, subscriber] = Array.from({ length: 4 }, () => host.connect());
  const send = (line: string) =>
    client.send(...line.replaceAll('LARGE', 'v'.repeat(2 * LIMIT_BYTES)).split(' '));
  for (const line of DATA) expect(send(line)).not.toMatch(/^-/);
  host.limits = { ...host.limits, bulkBytes: LIMIT_BYTES, replyBytes: LIMIT_BYTES };
  // The limit applies when the buffer grows. A large reply makes the member replace its buffer with a small one.
  host.connect().send('MGET', ...Array<string>(11).fill('string'));
  host.serving.replies.maxBytes = LIMIT_BYTES;
  watcher.send('WATCH', 'watched');
  worker.send('BLPOP', 'jobs', 0);
  subscriber.send('SUBSCRIBE', 'news');
  const digest = host.keyspace.digest();
  const endUnit = host.serving.endUnit.bind(host);
  host.serving.endUnit = (batch) => {
    expect(host.keyspace.effects.length).toBe(0);
    endUnit(batch);
  };

  expect(lines.map(send).at(-1)?.slice(0, 300)).toMatch(/^-.*(exceeds|too large|memory)/);
  expect([host.keyspace.digest(), host.reloads]).toEqual([digest, 0]);
  expect(worker.connection.take() + subscriber.connection.take()).toBe('');
  expect(send('EXISTS old')).toBe(':1\r\n');
  watcher.send('MULTI');
  expect(watcher.send('EXEC')).toBe(lines.includes('SWAPDB 0 1') ? '*-1\r\n' : '*0\r\n');
}

describe.each(EXCEEDING)(`%s (SEED=${SEED})`, (line) => {
  const random = new Prng(SEED + EXCEEDING.indexOf(line));
  const writes = () =>
    Array.from({ length: 1 + random.below(3) }, () => WRITES[random.below(WRITES.length)]);

  test('changes nothing, alone or in a transaction', () => {
    expectRefused([line]);
    expectRefused(transactionOf([line, ...writes()]));
    expectRefused(transactionOf([...writes(), line, ...writes()]));
  });

  test('changes nothing in or beside a script', () => {
    expectRefused([scriptOf(['INCR watched', ...writes(), line, ...writes()])]);
    expectRefused(transactionOf([scriptOf(writes()), line]));
    expectRefused(transactionOf([...writes(), scriptOf([line]), ...writes()]));
  });
});

test('an aborted transaction restores the databases and the selected one', () => {
  expectRefused(transactionOf(['SWAPDB 0 1', 'FLUSHDB', 'SELECT 1', 'GET string']));
});

test.each([
  ['the connection', "return(string.rep('v',1e5))"],
  [
    'the interpreter',
    "local\tv,all=string.rep('v',1e7),{}for\ti=1,9\tdo\tall[i]=v\tend\treturn(all)",
  ],
])('a script whose reply is too large for %s changes nothing', (_, end) => {
  expectRefused([scriptOf(WRITES, end)]);
  expectRefused(transactionOf(['DEL old', scriptOf([], end)]));
});

test('a transaction is aborted with one error if a command reports the limit for an item', () => {
  const host = new TestHost(undefined, COMMANDS);
  host.limits = { ...host.limits, writeBytes: LIMIT_BYTES };
  const client = host.connect();
  client.send('BF.RESERVE', 'filter', 0.01, 100_000);
  const digest = host.keyspace.digest();
  client.send('MULTI');
  client.send('BF.MADD', 'filter', ...Array(20_000).keys());
  expect(client.send('EXEC')).toMatch(/^-EXECABORT Transaction discarded because of: OOM /);
  expect(host.keyspace.digest()).toBe(digest);
});
