/**
 * Runs clients that block in BLPOP and one client that pushes: `node waiters-process.ts PORT SECONDS WAITERS LISTS
 * PUSHES [CA_FILE]` (protocol in client-process.ts). One operation is one delivered push, and PUSHES are in flight at a
 * time. Pushes go to the lists in round-robin order, so that each finds a blocked client.
 */
import type { Socket } from 'node:net';
import { fail, open, report, awaitStart } from './client-process.ts';
import { MeasuredTime } from './measured-time.ts';
import { encode } from './template.ts';

const VALUE_BYTES = 64;

const [port, seconds, waiters, lists, pushes] = process.argv.slice(2).map(Number);
const caFile = process.argv.at(7);
const buffer = new Uint8Array(1 << 16);

/** Names and values have a fixed length, so replies do too. */
function nameOf(list: number): string {
  return `list:${String(list).padStart(4, '0')}`;
}

/** Each push in flight has a number, which is encoded in its value. */
function valueOf(push: number): string {
  return String(push).padStart(4, '0').padEnd(VALUE_BYTES, 'x');
}

const REPLY_BYTES = encode([nameOf(0), valueOf(0)]).length;
const NUMBER_AT = REPLY_BYTES - VALUE_BYTES - 2;
/** The send time of each push. */
const sentMs: number[] = [];
/** The pushes to send in one write at the end of this event-loop iteration. */
let next: number[] = [];
let list = 0;
let time: MeasuredTime | null = null;

function push(number: number): void {
  if (next.push(number) === 1) setImmediate(send);
}

function send(): void {
  let text = '';
  for (const number of next) {
    text += encode(['RPUSH', nameOf(list), valueOf(number)]);
    list = (list + 1) % lists;
  }
  const nowMs = performance.now();
  for (const number of next) sentMs[number] = nowMs;
  next = [];
  pusher.write(text);
}

function delivered(bytes: Uint8Array, length: number): void {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, length).toString('latin1');
  // The reply is short enough to arrive in one read.
  if (length !== REPLY_BYTES) fail(`expected a value, but received ${text}`);
  const number = Number(text.slice(NUMBER_AT, NUMBER_AT + 4));
  const observed = time?.done(sentMs[number], 1) ?? null;
  if (observed === null) push(number);
  else report(observed);
}

const received = (bytes: Uint8Array, length: number): void => {
  const reply = Buffer.from(bytes.buffer, bytes.byteOffset, length).toString('latin1');
  if (!reply.startsWith(':')) fail(reply);
};
const pusher = await open(port, { buffer, received }, caFile);
const waiting = Array.from({ length: waiters }, async (_, at): Promise<void> => {
  const wait = encode(['BLPOP', nameOf(at % lists), '0']);
  const socket: Socket = await open(
    port,
    {
      buffer,
      received: (bytes, length) => {
        socket.write(wait);
        delivered(bytes, length);
      },
    },
    caFile,
  );
  socket.write(wait);
});
await Promise.all(waiting);

await awaitStart();
time = new MeasuredTime(seconds);
for (let number = 0; number < pushes; number++) push(number);
