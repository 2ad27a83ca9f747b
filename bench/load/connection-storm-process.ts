/**
 * Simulates a connection storm, as after a failover: `node connection-storm-process.ts PORT SECONDS CLIENTS` (protocol
 * in client-process.ts). Each client sends SET as soon as it connects and again after every reply. The clients count as
 * connected once each has had a reply, and they disconnect with a reset.
 */
import type { Socket } from 'node:net';
import { fail, open, report, awaitStart } from './client-process.ts';
import { MeasuredTime } from './measured-time.ts';

/**
 * The maximum number of clients waiting for their first reply. It is below the listen backlog, beyond which the kernel
 * delays connections.
 */
const AT_A_TIME = 400;
const LONGEST_MS = 60_000;
const MINUS = 0x2d;

const [port, seconds, clients] = process.argv.slice(2).map(Number);
const buffer = new Uint8Array(1024);
const sockets: Socket[] = [];
let time: MeasuredTime | null = null;
let started = 0;
let served = 0;

function requestOf(client: number): Buffer {
  const words = ['SET', `key:${client}`, 'x'.repeat(64)];
  const bulks = words.map((word) => `$${word.length}\r\n${word}\r\n`);
  return Buffer.from(`*${words.length}\r\n${bulks.join('')}`);
}

/** Resolves with the first reply. */
async function work(request: Buffer): Promise<void> {
  const answered = Promise.withResolvers<void>();
  let isFirst = true;
  let sentMs = 0;
  const received = (bytes: Uint8Array, length: number): void => {
    if (bytes[0] === MINUS) fail(Buffer.from(bytes.subarray(0, length)).toString());
    if (isFirst) answered.resolve();
    isFirst = false;
    const observed = time?.done(sentMs, 1) ?? null;
    if (observed !== null) {
      leave();
      report(observed);
      return;
    }
    sentMs = performance.now();
    socket.write(request);
  };
  const socket = await open(port, { buffer, received });
  sockets.push(socket);
  socket.write(request);
  await answered.promise;
  served++;
}

/** Resets all connections. A normal close would leave their ports in TIME_WAIT for a minute. */
function leave(): void {
  for (const socket of sockets) socket.resetAndDestroy();
}

const patience = setTimeout(() => {
  leave();
  fail(`only ${served} of ${clients} clients were served after ${LONGEST_MS / 1000} s`);
}, LONGEST_MS);
await Promise.all(
  Array.from({ length: AT_A_TIME }, async () => {
    while (started < clients) await work(requestOf(started++));
  }),
);
clearTimeout(patience);
await awaitStart();
time = new MeasuredTime(seconds);
