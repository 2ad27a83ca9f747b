/**
 * Measures replication lag: `node reader-process.ts PRIMARY REPLICA SECONDS`, with two ports. It writes to the primary,
 * one value at a time, and reads from the replica until it sees that value. Prints {@link Freshness} as JSON.
 */
import { dial } from '#bench/servers/dial.ts';
import { Latencies } from './latencies.ts';

/** The time from a write's reply until the replica returned the value, including that read's round trip. */
export interface Freshness {
  readonly writes: number;
  /** The number of writes that the first read did not see. */
  readonly missed: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly longestMs: number;
}

/** The maximum random pause between writes, which keeps them from synchronizing with a server's timers. */
const LONGEST_PAUSE_MS = 4;
const KEY = 'fresh';

type Ask = (line: string) => Promise<string>;

/** Sends inline commands whose replies are short, one at a time. */
async function open(port: number): Promise<Ask> {
  let answer = (_reply: string): void => {};
  const ready = Promise.withResolvers<void>();
  const socket = dial(
    { port },
    {
      buffer: new Uint8Array(1024),
      received: (bytes, length) => answer(Buffer.from(bytes.subarray(0, length)).toString()),
      ready: () => ready.resolve(),
    },
  );
  socket.on('error', (error) => {
    process.stderr.write(`${error.message}\n`);
    process.exit(1);
  });
  await ready.promise;
  return (line) =>
    new Promise((resolve) => {
      answer = resolve;
      socket.write(`${line}\r\n`);
    });
}

const [primaryPort, replicaPort, seconds] = process.argv.slice(2).map(Number);
const write = await open(primaryPort);
const read = await open(replicaPort);
// Outside cluster mode this returns an error, but replicas then serve reads anyway.
await read('READONLY');

const latencies = new Latencies();
const endMs = performance.now() + seconds * 1000;
let writes = 0;
let missed = 0;
while (performance.now() < endMs) {
  const value = String(++writes);
  const written = await write(`SET ${KEY} ${value}`);
  if (written !== '+OK\r\n') throw new Error(written);
  const writtenMs = performance.now();
  const wanted = `$${value.length}\r\n${value}\r\n`;
  let reads = 1;
  while ((await read(`GET ${KEY}`)) !== wanted) reads++;
  latencies.add(performance.now() - writtenMs);
  if (reads > 1) missed++;
  await new Promise((resolve) => setTimeout(resolve, Math.random() * LONGEST_PAUSE_MS));
}
const freshness: Freshness = {
  writes,
  missed,
  p50Ms: latencies.percentile(0.5),
  p99Ms: latencies.percentile(0.99),
  longestMs: latencies.longestMs,
};
process.stdout.write(`${JSON.stringify(freshness)}\n`);
process.exit(0);
