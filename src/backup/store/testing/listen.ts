/** Starts test servers that mock a store or a credentials service. */
import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';

/** Makes the server listen on a free loopback port and returns its endpoint. */
export async function listen(
  server: Server,
  scheme: 'http' | 'https' = 'http',
): Promise<{ readonly endpoint: string }> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { endpoint: `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}` };
}
