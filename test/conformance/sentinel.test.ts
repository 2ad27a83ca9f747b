/** Sends the same requests to Holdfast's Sentinel port and to a real Sentinel, and compares the replies. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ShardDescriptor } from '#protocol/slots/descriptor.ts';
import { testTransport } from '#node/io/testing/paths.ts';
import { ClientListener } from '#node/net/clients.ts';
import { Sentinel } from '#node/sentinel/sentinel.ts';
import { ClientMemory } from '#node/session/connection/client-memory.ts';
import {
  RedisConnection,
  type RedisServer,
  startReplicated,
  startSentinel,
} from './redis-server.ts';
import { bulkContent, parseReply, type ReplyValue } from './reply-parser.ts';
import { Waits } from '#node/session/connection/waits.ts';

let primary: RedisServer;
let oracle: RedisServer;
let listener: ClientListener;
let port = 0;

beforeAll(async () => {
  primary = await startReplicated('redis-server', null);
  oracle = await startSentinel('redis-server', primary);
  const memberId = 'a'.repeat(16);
  const host = '127.0.0.1';
  const descriptor: ShardDescriptor = {
    shard: '0001',
    term: 0,
    version: 1,
    primary: memberId,
    slots: [{ first: 0, last: 16383, epoch: 1 }],
    members: [
      {
        memberId,
        name: 'shop-0001-001',
        kind: 'data',
        role: 'primary',
        state: 'online',
        peerHost: host,
        peerPort: 1,
        endpoints: [
          { listener: 'client', host, port: primary.port, tls: false },
          { listener: 'sentinel', host, port: 1, tls: false },
        ],
      },
    ],
  };
  const sentinel = new Sentinel({
    name: 'shop',
    server: {
      engine: { name: 'redis', version: '7.0.15', redisVersion: '7.0.15' },
      self: memberId,
      port: oracle.port,
    },
    clock: { monotonicMs: () => performance.now(), wallMs: () => Date.now() },
    primaryWaitMs: 1000,
    maxSubscriptionBytes: 1_000_000,
    clientMemory: new ClientMemory(
      () => ({
        clientBytes: Infinity,
        replyBytes: 0,
        unusedBytes: 0,
        sharedBytes: 0,
      }),
      new Waits(() => undefined),
    ),
    descriptor: () => descriptor,
    primary: () => memberId,
  });
  listener = new ClientListener(
    {
      transport: testTransport(),
      listener: 'sentinel',
      host,
      port: 0,
      tls: null,
      clientAuth: 'none',
      maxConnections: 100,
      keepAliveSeconds: () => 0,
    },
    sentinel,
  );
  port = await listener.listen();
});

afterAll(async () => {
  await listener.close();
  await oracle.stop();
  await primary.stop();
});

/** Fields that are specific to one Sentinel: times, IDs and settings. */
const OWN =
  /^(?:runid|id|(?:last|down|info)-.*|role-reported-time|link-refcount|master0:.*|run_id:.*)$/;

/** Removes the values that differ between any two Sentinels from a reply. */
function comparable(value: ReplyValue): ReplyValue {
  if (!Array.isArray(value)) return value.replaceAll(/\b[0-9a-f]{40}\b/g, 'ID');
  return value.map((part, at) => {
    const before = value[at - 1];
    const field = typeof before === 'string' ? bulkContent(before) : null;
    return at % 2 === 1 && field !== null && OWN.test(field) ? field : comparable(part);
  });
}

async function ask(to: number, lines: readonly string[]): Promise<ReplyValue[]> {
  const connection = await RedisConnection.open(to);
  const replies: ReplyValue[] = [];
  for (const line of lines) {
    const reply = await connection.call(...line.split(' '));
    replies.push([line, comparable(parseReply(reply))]);
  }
  connection.close();
  return replies;
}

const QUESTIONS = [
  'SENTINEL get-master-addr-by-name shop',
  'SENTINEL GET-MASTER-ADDR-BY-NAME other',
  'SENTINEL get-master-addr-by-name',
  'SENTINEL masters',
  'SENTINEL master shop',
  'SENTINEL master other',
  'SENTINEL replicas shop',
  'SENTINEL slaves shop',
  'SENTINEL slaves other',
  'SENTINEL sentinels shop',
  'SENTINEL sentinels other',
  'SENTINEL ckquorum shop',
  'SENTINEL ckquorum other',
  'SENTINEL myid',
  'SENTINEL myid more',
  'SENTINEL nonsense',
  'SENTINEL',
  'ROLE',
  'ROLE more',
  'PING',
  'PING x',
  'PING x y',
  'GET a',
  'SET a b',
  'SELECT 0',
  'AUTH default x',
  'AUTH',
  'CLIENT GETNAME',
  'CLIENT SETNAME me',
  'CLIENT GETNAME',
  'CLIENT SETNAME',
  'CLIENT nonsense',
  'CLIENT',
];

test('queries get the same replies in RESP2', async () => {
  expect(await ask(port, QUESTIONS)).toEqual(await ask(oracle.port, QUESTIONS));
});

test('queries get the same replies in RESP3', async () => {
  const lines = ['HELLO 3 AUTH default x SETNAME me', ...QUESTIONS];
  expect(await ask(port, lines)).toEqual(await ask(oracle.port, lines));
});

test('HELLO gets the same replies', async () => {
  const lines = ['HELLO', 'HELLO 2', 'HELLO 4', 'HELLO x', 'HELLO 3 SETNAME', 'HELLO 3', 'HELLO'];
  expect(await ask(port, lines)).toEqual(await ask(oracle.port, lines));
});

test('subscription commands get the same replies', async () => {
  const lines = [
    'UNSUBSCRIBE',
    'SUBSCRIBE',
    'SUBSCRIBE +switch-master',
    'SUBSCRIBE +switch-master',
    'PSUBSCRIBE *',
    'PING',
    'PING x',
    'ROLE',
    'CLIENT ID',
    'UNSUBSCRIBE other',
    'PUNSUBSCRIBE',
    'PUNSUBSCRIBE',
    'UNSUBSCRIBE',
    'ROLE',
  ];
  expect(await ask(port, lines)).toEqual(await ask(oracle.port, lines));
});

test('the sentinel section of INFO is the same', async () => {
  const [[, info]] = await ask(port, ['INFO sentinel']);
  const [[, expected]] = await ask(oracle.port, ['INFO sentinel']);
  expect(info).toBe(expected);
});
