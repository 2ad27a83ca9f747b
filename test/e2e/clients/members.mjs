// Prints one JSON line for each member in the cluster topology: its name, role and advertised address.
import { lookup } from 'node:dns/promises';
import { topology } from './member.mjs';

const { redis, shards } = await topology();
redis.disconnect();
for (const { endpoint, role } of shards.flatMap(({ nodes }) => nodes)) {
  const address = await lookup(endpoint).then(
    (found) => found.address,
    () => '',
  );
  console.log(JSON.stringify({ member: endpoint.split('.', 1)[0], role, address }));
}
