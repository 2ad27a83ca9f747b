/**
 * Runs a publisher and the subscribers of one channel: `node subscribers-process.ts PORT SECONDS SUBSCRIBERS` (protocol
 * in client-process.ts). One operation is one message to one subscriber. A few messages are in flight, and the next is
 * published when all subscribers have received another.
 */
import { open, report, awaitStart } from './client-process.ts';
import { MeasuredTime } from './measured-time.ts';

const CHANNEL = 'news';
const PAYLOAD = 'x'.repeat(64);
const PUBLISH = `*3\r\n$7\r\nPUBLISH\r\n$4\r\n${CHANNEL}\r\n$64\r\n${PAYLOAD}\r\n`;
const MESSAGE_BYTES = `*3\r\n$7\r\nmessage\r\n$4\r\n${CHANNEL}\r\n$64\r\n${PAYLOAD}\r\n`.length;
const CONFIRMATION_BYTES = `*3\r\n$9\r\nsubscribe\r\n$4\r\n${CHANNEL}\r\n:1\r\n`.length;
/** The maximum number of deliveries in flight across all subscribers. At least one message is always in flight. */
const MAX_UNDER_WAY = 64;
/** Connections that are opened at a time. */
const AT_A_TIME = 100;

const [port, seconds, subscribers] = process.argv.slice(2).map(Number);
const buffer = new Uint8Array(1 << 20);
let receivedBytes = 0;
let onReceived = (): void => undefined;

const publisher = await open(port, { buffer, received: () => undefined });
for (let at = 0; at < subscribers; at += AT_A_TIME) {
  const some = Array.from({ length: Math.min(AT_A_TIME, subscribers - at) }, async () => {
    const received = (_: Uint8Array, length: number): void => {
      receivedBytes += length;
      onReceived();
    };
    const socket = await open(port, { buffer, received });
    socket.write(`SUBSCRIBE ${CHANNEL}\r\n`);
  });
  await Promise.all(some);
}
await new Promise<void>((resolve) => {
  onReceived = () => {
    if (receivedBytes === subscribers * CONFIRMATION_BYTES) resolve();
  };
  onReceived();
});

await awaitStart();

const underWay = Math.max(1, Math.floor(MAX_UNDER_WAY / subscribers));
const sentMs: number[] = [];
let published = 0;
let finished = 0;
receivedBytes = 0;
const time = new MeasuredTime(seconds);

function publish(): void {
  sentMs[published++ % underWay] = performance.now();
  publisher.write(PUBLISH);
}

onReceived = () => {
  while (finished < published && receivedBytes >= (finished + 1) * subscribers * MESSAGE_BYTES) {
    const observed = time.done(sentMs[finished++ % underWay], subscribers);
    if (observed !== null) {
      onReceived = () => undefined;
      report(observed);
      return;
    }
    publish();
  }
};
for (let at = 0; at < underWay; at++) publish();
