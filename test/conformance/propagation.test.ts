/** Applies the replication stream of real servers to a following shard, and compares the results. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { RequestDecoder } from '#protocol/resp/decoder.ts';
import { commands, Target } from '../sim/following/target.ts';
import { hasServer } from './oracles.ts';
import { startStandalone } from './redis-server.ts';

const SERVERS = (
  ['redis-server', 'redis-7.2', 'redis-8.8', 'valkey-server', 'valkey-9.1'] as const
).filter(hasServer);
const linesOf = (text: string): string[] => text.split(/;|\n */);
/** Commands that servers rewrite for their replicas. Older servers reject some of them. */
const WRITES =
  linesOf(`SET a 1 EX 900 GET;INCRBYFLOAT a 1.5;GETEX a PX 800000;EXPIRE a 990 GT;SETEX b 900 1;GETSET b 2
  SET b 3 IFEQ 2;SET c 1;DELIFEQ c 1;SET d 1;DELEX d IFEQ 1;MSETEX 2 e 1 f 2 NX EX 900;INCREX n BYINT 2 EX 900
  HSET h a 1 b 2 c 3 d 4;HEXPIRE h 900 NX FIELDS 2 a none;HINCRBYFLOAT h a 1.5;HINCRBYFLOAT h b 1.5
  HGETEX h EX 900 FIELDS 1 b;HGETEX h PERSIST FIELDS 1 b;HGETDEL h FIELDS 1 c;HEXPIRE h 0 FIELDS 1 d
  HSETEX h FNX EX 900 FIELDS 1 e 5;HINCRBY h e 1;HSETEX h FIELDS 1 f 6 EX 900;HEXPIRE h 950 FIELDS 1 e GT
  SADD s 1 2 3 4;SPOP s 2;RPUSH l 3 1 2;BLMPOP 0 1 l LEFT;BLMOVE l l LEFT RIGHT 0;SORT l BY w* STORE l
  ZADD z 1 a 2 b;BZMPOP 0 1 z MIN;GEOADD z 1 1 g;PFADD p a;PFCOUNT p
  XADD x 1 a b;XADD x 2 a b;XADD x 3 a b;XADD x 4 a b;XADD x MAXLEN ~ 2 LIMIT 10 5-* a b;XGROUP CREATE x g 0
  XREADGROUP GROUP g c COUNT 4 STREAMS x >;XAUTOCLAIM x g d 0 0 COUNT 1;XACK x g 2;XTRIM x MAXLEN 1 ACKED
  XADD x DELREF MINID 2 * a b;XACKDEL x g IDS 1 3;XADD x IDMP p i * a b;XADD x IDMPAUTO p * a c
  XADD y 1 a b;XADD y 2 a b;XADD y 3 a b;XGROUP CREATE y g 0;XREADGROUP GROUP g c COUNT 2 STREAMS y >
  XNACK y g FATAL IDS 1 1;XNACK y g SILENT IDS 2 2 3 FORCE;INCREX n BYFLOAT 9.5 UBOUND 4.5 SATURATE;SET end-of-stream 1`);
const READS =
  linesOf(`MGET a b c d e f n;PEXPIRETIME a;PEXPIRETIME e;PEXPIRETIME n;HMGET h a b c d e f;SORT_RO s
  LRANGE l 0 -1;ZRANGE z 0 -1;PFCOUNT p;XRANGE x - +;XPENDING x g;XPENDING y g
  XPENDING y g IDLE 3600000 - + 9`);

function dataCommandsOf(stream: string): string[][] {
  const bytes = fromLatin1(stream.slice(stream.indexOf('*2\r\n$6\r\nSELECT')));
  const decoder = new RequestDecoder();
  const { args } = decoder;
  const all: string[][] = [];
  decoder.feed(bytes, 0, bytes.length);
  while (decoder.next() === 'command')
    all.push(Array.from({ length: args.count }, (_, i) => args.latin1(i)));
  return all.filter(([name]) => !/^(select|multi|exec|ping)$/i.test(name));
}

/** ioredis parses an integer above 2^53, such as the delivery count after `XNACK FATAL`, with a rounding error. */
function rounded(reply: unknown): unknown {
  if (Array.isArray(reply)) return reply.map(rounded);
  return typeof reply === 'number' && reply > Number.MAX_SAFE_INTEGER
    ? Number(reply.toPrecision(15))
    : reply;
}

test.each(SERVERS)('a following shard applies the commands that %s propagates', async (name) => {
  const server = await startStandalone(name);
  const client = new Redis(server.port, '127.0.0.1');
  const replica = connect(server.port, '127.0.0.1').setEncoding('latin1');
  onTestFinished(async () => {
    client.disconnect();
    replica.destroy();
    await server.stop();
  });
  const chunks: string[] = [];
  replica.on('data', (chunk: string) => chunks.push(chunk)).write('SYNC\r\n');
  const call = (line: string): Promise<unknown> => {
    const [command, ...args] = line.split(' ');
    return client.call(command, ...args);
  };
  while (!chunks.join('').includes('$')) await once(replica, 'data');
  await Promise.allSettled(WRITES.map(call));
  while (!chunks.join('').includes('end-of-stream')) await once(replica, 'data');
  const target = new Target({ seed: 1 }).demote();
  for (const words of dataCommandsOf(chunks.join(''))) {
    expect.soft(target.apply(commands(words)), words.join(' ')).toBe('OK');
  }
  for (const line of READS)
    expect.soft(rounded(target.call(line)), line).toEqual(rounded(await call(line)));
});
