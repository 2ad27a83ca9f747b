/**
 * A porter (see `pool.ts`): a thread that has sockets of clients. It reads and writes them, does their handshakes,
 * and knows nothing of what passes.
 */
import type { Socket } from 'node:net';
import { parentPort, workerData } from 'node:worker_threads';
import { utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { Connection } from '#node/net/connection.ts';
import { Handshakes } from '#node/net/handshakes.ts';
import type { ClientHandler } from '#node/shard/ports.ts';
import {
  ASK,
  BYTES,
  CLOSE,
  CLOSED,
  DESTROY,
  ENDED,
  FINISH,
  GONE,
  OPENED,
  type Opened,
  PAUSE,
  type PorterData,
  RESUME,
  TAKEN,
  type ToPorter,
  WAKE,
} from './messages.ts';
import { PipeReader, PipeWriter } from './pipe.ts';

invariant(parentPort !== null, 'io-worker.ts runs as a thread');
const parent = parentPort;
const data = workerData as PorterData;

/** With more that finds no room in the pipe nothing is read: the command thread has enough to do. */
const MOST_STAGED_BYTES = 256 * 1024;
/** Longest pause until replies are looked for, while nothing is read. */
const ROOM_TIMEOUT_MS = 5;
/**
 * Turns without anything to do before this thread sleeps: most answers come within a few, and waking a thread costs the
 * one that wakes it more than a command does.
 */
const QUIET_TURNS = 10;
const SCRATCH_BYTES = 64 * 1024;
const NOTHING = new Uint8Array(0);

const wake = (): void => parent.postMessage(WAKE);
const requests = new PipeWriter(data.toCommand, wake);
const replies = new PipeReader(data.fromCommand, wake, new Uint8Array(SCRATCH_BYTES));
const connections = new Map<number, Connection>();
const stats = { inputBytes: 0, outputBytes: 0 };
const handshakes = new Handshakes(
  { tls: data.tls, clientAuth: data.clientAuth, timeoutMs: data.handshakeTimeoutMs },
  open,
);
let lastKey = 0;
let isScheduled = false;
let quietTurns = 0;

parent.on('message', (message: typeof WAKE | ToPorter) => {
  if (message === WAKE) turn();
  else if ('use' in message) handshakes.use(message.use);
  else {
    const socket = message.socket as Socket;
    // a reset is how clients leave; 'close' follows
    socket.on('error', () => undefined);
    socket.on('close', () => tell(0, GONE));
    handshakes.begin(socket);
  }
});

/** What a client's connection tells, for the command thread. */
class Teller implements ClientHandler {
  readonly #key: number;

  constructor(key: number) {
    this.#key = key;
  }

  data(bytes: Uint8Array, start: number, end: number): void {
    requests.write(this.#key, BYTES, bytes, start, end);
    while (requests.stagedBytes > MOST_STAGED_BYTES && !requests.flush()) {
      requests.awaitRoom(ROOM_TIMEOUT_MS);
      replies.read(command);
    }
    schedule();
  }

  drained(): void {
    // the command thread asks (ASK)
  }

  ended(): void {
    tell(this.#key, ENDED);
  }

  closed(): void {
    connections.delete(this.#key);
    tell(this.#key, CLOSED);
  }
}

/** What the command thread tells of a client's connection, which may be gone by now. */
const command = {
  message(key: number, kind: number, bytes: Uint8Array, start: number, end: number): void {
    quietTurns = 0;
    const connection = connections.get(key);
    if (connection === undefined) return;
    if (kind === BYTES) connection.send(bytes, start, end);
    else if (kind === ASK) connection.afterSent(() => tell(key, TAKEN));
    else if (kind === PAUSE) connection.pause();
    else if (kind === RESUME) connection.resume();
    else if (kind === FINISH) connection.finish();
    else if (kind === CLOSE) connection.close();
    else {
      invariant(kind === DESTROY, 'what a porter is told');
      connection.destroy();
    }
  },
};

function open(socket: Socket): void {
  socket.on('error', () => undefined);
  const key = ++lastKey | 0;
  const connection = new Connection({
    id: key,
    socket,
    tls: data.tls !== null,
    listener: '',
    byStream: false,
    closeTimeoutMs: data.closeTimeoutMs,
    stats,
  });
  connections.set(key, connection);
  const { remoteAddress, localAddress, fd } = connection;
  const opened = utf8(JSON.stringify({ remoteAddress, localAddress, fd } satisfies Opened));
  requests.write(key, OPENED, opened, 0, opened.length);
  schedule();
  connection.begin(new Teller(key), () => undefined);
}

function tell(key: number, kind: number): void {
  requests.write(key, kind, NOTHING, 0, 0);
  schedule();
}

function schedule(): void {
  quietTurns = 0;
  if (isScheduled) return;
  isScheduled = true;
  setImmediate(turn);
}

/** Once for all that the sockets have brought since the last. */
function turn(): void {
  isScheduled = false;
  requests.flush();
  while (replies.read(command));
  if (quietTurns++ < QUIET_TURNS || !replies.sleep()) {
    isScheduled = true;
    setImmediate(turn);
  }
}
