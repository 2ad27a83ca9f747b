/**
 * Opens a pair of connections for comparison: one to a real non-cluster server, and one to a Holdfast host in
 * standalone mode.
 */
import { fromLatin1 } from '#base/bytes.ts';
import { TestHost } from '#node/session/testing/host.ts';
import type { Line } from './draw.ts';
import { RedisConnection, type RedisServer, request } from './redis-server.ts';

export interface StandalonePair {
  readonly host: TestHost;
  readonly redis: RedisConnection;
  /** Runs a command on Holdfast and returns the reply. */
  readonly run: (line: Line) => string;
}

/** Opens the pair with both servers empty. */
export async function openStandalonePair(
  server: RedisServer,
  protocol: 2 | 3,
): Promise<StandalonePair> {
  const redis = await RedisConnection.open(server.port);
  await redis.call('FLUSHALL');
  await redis.call('HELLO', String(protocol));
  const host = new TestHost();
  host.clusterMode = false;
  const client = host.connect();
  client.send('hello', protocol);
  const run = (line: Line): string => {
    client.raw(fromLatin1(request(line)));
    return client.connection.take();
  };
  return { host, redis, run };
}
