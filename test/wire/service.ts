/** Imitates a Kubernetes Service: a TCP proxy with one address that routes each new connection to a running member. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import type { LocalCluster } from '#local/cluster.ts';

/** Starts the proxy for the duration of the test and returns its port. Members are chosen round-robin. */
export async function startService(cluster: LocalCluster): Promise<number> {
  const sockets = new Set<Socket>();
  let turn = 0;
  const lead = async (client: Socket): Promise<void> => {
    const { endpoints } = cluster;
    for (const _ of endpoints) {
      const member = connect(endpoints[turn++ % endpoints.length]);
      try {
        await once(member, 'connect');
      } catch {
        continue;
      }
      for (const [from, to] of [
        [client, member],
        [member, client],
      ]) {
        sockets.add(from);
        from.on('error', () => to.destroy());
        from.on('close', () => {
          sockets.delete(from);
          to.destroy();
        });
        from.pipe(to);
      }
      return;
    }
    client.destroy();
  };
  const server = createServer({ noDelay: true }, (client) => {
    client.on('error', () => {});
    void lead(client);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}
