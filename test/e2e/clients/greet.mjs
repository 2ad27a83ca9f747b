// Connects once to every member at its advertised address, and prints one JSON line for each: the member's name, and
// PONG or the error.
import { client, encrypted, topology } from './member.mjs';

const { redis, shards } = await topology();
redis.disconnect();
for (const node of shards.flatMap(({ nodes }) => nodes)) {
  const { endpoint, port, 'tls-port': tlsPort } = node;
  const connection = client(endpoint, encrypted ? tlsPort : port);
  const answer = await new Promise((resolve) => {
    connection.once('error', (error) => resolve(error.message));
    connection.once('ready', () => resolve(connection.ping()));
  });
  connection.disconnect();
  console.log(JSON.stringify({ member: endpoint.split('.', 1)[0], answer }));
}
