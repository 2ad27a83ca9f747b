// Appends increasing numbers to the list `ledger` on whichever of two hosts is writable, until a line arrives on stdin.
// Prints one JSON line for each acknowledged write, with the age of the oldest write that the other host lacks.
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';

const INTERVAL_MS = 20;
// A write is never sent twice, so a repeated number is a fault of the server.
const OPTIONS = {
  enableOfflineQueue: false,
  autoResendUnfulfilledCommands: false,
  commandTimeout: 10_000,
};

const clients = process.argv.slice(2).map((host) => new Redis({ host, ...OPTIONS }));
for (const client of clients) client.on('error', (error) => console.error(error.message));
const stop = new AbortController();
process.stdin.once('data', () => stop.abort());

const writes = [];
let target = 0;
let replicated = 0;
for (let id = 1; !stop.signal.aborted; id++) {
  try {
    await clients[target].rpush('ledger', id);
    const timeMs = Date.now();
    writes.push({ id, timeMs });
    replicated = Number(await clients[1 - target].lindex('ledger', -1).catch(() => replicated));
    const lagMs = timeMs - (writes.find((write) => write.id > replicated)?.timeMs ?? timeMs);
    console.log(JSON.stringify({ id, target, timeMs, lagMs }));
  } catch (error) {
    if (error.message.startsWith('READONLY')) target = 1 - target;
  }
  await sleep(INTERVAL_MS);
}
for (const client of clients) client.disconnect();
process.stdin.destroy();
