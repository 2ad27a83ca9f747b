/** Compares HOTKEYS with Redis 8.8: the errors, the fields of the reply, and the bytes that each key is charged. */
import { expect, onTestFinished, test } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { OPEN_USER, TestHost } from '#node/session/testing/host.ts';
import { hasServer } from './oracles.ts';
import { RedisConnection, startRedis, startStandalone } from './redis-server.ts';

const STATES = ['GET', 'STOP', 'RESET', 'GET x', 'OTHER'];
const STARTS =
  `|METRICS|METRICS 0 CPU|METRICS 3 CPU NET CPU|METRICS 2 CPU|METRICS x CPU|METRICS 1 other|METRICS 2 CPU CPU
METRICS 2 net NET|METRICS 2 CPU other|COUNT 1 METRICS 1 CPU|METRICS 1 CPU|METRICS 1 NET|metrics 2 net cpu`.split(
    /[|\n]/,
  );
const OPTIONS =
  `COUNT|COUNT 0|COUNT 64|COUNT 65|COUNT x|COUNT 1 COUNT 2|DURATION 0|DURATION 1000000|DURATION 1000001|SAMPLE 0
SAMPLE 2147483647|SAMPLE 2147483648|other|other 1|SLOTS|SLOTS 1 1|SLOTS 0 1|SLOTS 2 1|SLOTS 1 20000|SLOTS 1 x|SLOTS 2 1 1
SLOTS 1 1 SLOTS 1 2|SLOTS 5 5 1 2 3 16383 SAMPLE 2`.split(/[|\n]/);
const LOAD = [
  'HOTKEYS START METRICS 1 NET COUNT 4',
  `SET {k}large ${'v'.repeat(1000)}`,
  'GET {k}large',
  'GET {k}absent',
  'MSET {k}a 1 {k}large 2',
  'LPUSH {k}a wrong',
  'MGET {k}a {k}absent {k}large',
  'INCR {k}counter-with-a-long-name',
  'EXISTS {k}5',
  'HOTKEYS GET',
];
/** Times vary, and Redis counts the bytes of HOTKEYS itself differently. */
const TOTALS = /((?:-us|-ms|-slots|total-net-bytes)\r\n):\d+/g;

test.skipIf(!hasServer('redis-8.8')).each([
  { protocol: '2', clusterMode: false },
  { protocol: '3', clusterMode: true },
])('HOTKEYS replies as Redis does with %j', async ({ protocol, clusterMode }) => {
  const server = await (clusterMode ? startRedis : startStandalone)('redis-8.8');
  const redis = await RedisConnection.open(server.port);
  onTestFinished(async () => {
    redis.close();
    await server.stop();
  });
  const host = new TestHost([OPEN_USER], new CommandIndex(admittedCommands(false, '7.3')));
  host.clusterMode = clusterMode;
  const client = host.connect();
  await redis.call('HELLO', protocol);
  client.send('HELLO', protocol);
  const starts = [...STARTS, ...OPTIONS.map((options) => `METRICS 2 CPU NET ${options}`)];
  const steps = starts.flatMap((start) => [
    `START ${start}`,
    'RESET',
    `START ${start}`,
    'GET',
    'STOP',
    ...STATES,
  ]);
  for (const line of [...steps.map((step) => `HOTKEYS ${step}`.trim()), ...LOAD]) {
    const words = line.split(' ');
    const [ours, theirs] = [client.send(...words), await redis.call(...words)];
    expect([line, ours.replace(TOTALS, '$1')]).toEqual([line, theirs.replace(TOTALS, '$1')]);
  }
});
