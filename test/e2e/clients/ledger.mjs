// Writes keys and reads them back with ioredis until a line arrives on stdin. Prints one JSON line for each write and
// read, and finally reads every acknowledged key again. Settings come from environment variables.
//
// Each worker has its own hash tag, so it uses one shard. A key is not written again after a write with an unknown
// outcome, because that write may still take effect. PLAIN=1 selects a client without cluster support, which uses its
// own database.
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { Cluster, Redis } from 'ioredis';

const { HOST, PORT = '6379', REDIS_USER, PASSWORD, CA = '/ca/ca.crt', PREFIX = 'js' } = process.env;
const workers = Number(process.env.WORKERS ?? 6);
const paceMs = Number(process.env.PACE_MS ?? 10);
const TIMEOUT_MS = 2000;

const connection = {
  username: REDIS_USER,
  password: PASSWORD,
  connectTimeout: 2000,
  // Otherwise a client that connects to a partitioned node waits until the node returns.
  socketTimeout: 2 * TIMEOUT_MS,
  maxRetriesPerRequest: 0,
  enableOfflineQueue: true,
  ...(CA === '' ? {} : { tls: { rejectUnauthorized: true, ca: readFileSync(CA) } }),
};
const client =
  process.env.PLAIN === '1'
    ? new Redis({ ...connection, host: HOST, port: Number(PORT), db: 3, retryStrategy: () => 100 })
    : new Cluster([{ host: HOST, port: Number(PORT) }], {
        dnsLookup: (address, callback) => callback(null, address),
        clusterRetryStrategy: () => 100,
        retryDelayOnFailover: 50,
        retryDelayOnClusterDown: 50,
        slotsRefreshTimeout: 2000,
        slotsRefreshInterval: 1000,
        redisOptions: connection,
      });
client.on('error', () => undefined);

let stopping = false;
createInterface({ input: process.stdin }).once('line', () => {
  stopping = true;
});

const going = () => !stopping;
const now = () => performance.now();
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// Output is batched, because each write passes through the container runtime, the kubelet and the API server.
const unprinted = [];
const printLine = (line) => unprinted.push(`${JSON.stringify(line)}\n`);
const flush = (written) => process.stdout.write(unprinted.splice(0).join(''), written);
setInterval(flush, 250);

/** Returns the reply, or rejects on timeout. The command may still take effect after a timeout. */
function within(promise) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error('timed out')), TIMEOUT_MS);
  });
  return Promise.race([promise, late]).finally(() => clearTimeout(timer));
}

const acknowledged = new Map();

async function write(key, value) {
  const startMs = now();
  try {
    await within(client.set(key, String(value)));
    printLine({ op: 'write', key, value, startMs, ackMs: now() });
    acknowledged.set(key, value);
    return true;
  } catch (error) {
    printLine({ op: 'write', key, value, startMs, ackMs: null, error: String(error.message) });
    return false;
  }
}

async function read(key, final = false) {
  const startMs = now();
  try {
    // ioredis may send GET to a replica while it knows no primary. It routes GETEX as a write.
    const value = await within(client.getex(key));
    printLine({ op: 'read', key, value: Number(value ?? 0), startMs, endMs: now(), final });
    return true;
  } catch {
    return !final;
  }
}

async function work(worker) {
  const tag = `${PREFIX}{${worker}}`;
  let register = 0;
  let value = 0;
  for (let round = 0; going(); round++) {
    const isRegister = round % 4 === 0;
    const key = isRegister ? `${tag}:r${register}` : `${tag}:${round}`;
    const done = await write(key, isRegister ? ++value : 1);
    if (!done && isRegister) {
      register++;
      value = 0;
    }
    await pause(done ? paceMs : 50);
  }
}

async function watch(worker) {
  const tag = `${PREFIX}{${worker}}`;
  while (going()) {
    for (const key of acknowledged.keys()) {
      if (going() && key.startsWith(`${tag}:r`)) await read(key);
    }
    await pause(paceMs);
  }
}

await Promise.all(
  Array.from({ length: workers }, (_, worker) => [work(worker), watch(worker)]).flat(),
);
const missing = new Set(acknowledged.keys());
for (let attempt = 0; attempt < 300 && missing.size > 0; attempt++) {
  const keys = [...missing];
  for (let at = 0; at < keys.length; at += 200) {
    await Promise.all(
      keys.slice(at, at + 200).map(async (key) => {
        if (await read(key, true)) missing.delete(key);
      }),
    );
  }
  if (missing.size > 0) await pause(200);
}
client.disconnect();
printLine({ op: 'end', unread: missing.size });
// Flush before exiting. If a slow reader has let the pipe fill, buffered output would be lost.
flush(() => process.exit(0));
