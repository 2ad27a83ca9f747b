/**
 * Simulates page views with connect-redis sessions until stdin ends. Prints a line for each page view, and finally the
 * users whose session lost an acknowledged update.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { RedisStore } from 'connect-redis';
import { createClient } from 'redis';
import { retry, isEnding, printLine, printResult, url } from './ending.ts';

const USERS = 4;

const client = createClient({ url });
client.on('error', () => {});
await client.connect();
const store = new RedisStore({ client });
const forgotten = new Set<string>();
for (let seen = 0; !isEnding(); seen++) {
  const user = `${seen % USERS}`;
  const views = Math.floor(seen / USERS);
  const session = await retry(() => store.get(user));
  if ((session?.views ?? 0) !== views) forgotten.add(user);
  await retry(() => store.set(user, { cookie: { originalMaxAge: null }, views: views + 1 }));
  printLine(`${seen}`);
  await delay(50);
}
await retry(() => store.clear());
const left = await retry(() => store.ids());
printResult([...forgotten], left);
