// Connects to the cluster in this folder with ioredis. Run it in a pod like the one in 4-app.yaml.
import { readFileSync } from 'node:fs';
import { Cluster } from 'ioredis';

const host = process.env.HOST ?? 'my-memorydb-cluster';
const client = new Cluster([{ host, port: 6379 }], {
  // Reads go to primaries, so they see every acknowledged write. With `scaleReads: 'slave'`, they may be stale.
  // A frozen node does not close its connections. Without timeouts, clients wait for the TCP timeout.
  slotsRefreshInterval: 2000,
  slotsRefreshTimeout: 2000,
  redisOptions: {
    connectTimeout: 2000,
    commandTimeout: 2000,
    username: 'app-user',
    password: process.env.PASSWORD,
    tls: { rejectUnauthorized: true, ca: readFileSync('/ca/ca.crt') },
  },
});

await client.set('greeting', 'hello');
console.log(await client.get('greeting'));

await client.hset('account:1', { name: 'Ada', plan: 'free' });
console.log(await client.hgetall('account:1'));

await client.quit();
