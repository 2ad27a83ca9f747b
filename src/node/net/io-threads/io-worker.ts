/**
 * The entry point of an I/O thread (see `pool.ts`). It reads and writes client sockets and performs their TLS
 * handshakes, without interpreting the bytes.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { text, utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { afterInput } from '#node/io/callback-tasks.ts';
import { transportOf } from '#node/io/paths.ts';
import type { Stream } from '#node/io/transport.ts';
import { clientStreamSettings } from '#node/net/client-streams.ts';
import { Connection } from '#node/net/connection.ts';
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
  LIMIT,
  PAUSE,
  type IoThreadData,
  RESUME,
  TAKEN,
  type ToIoThread,
  WAKE,
} from './messages.ts';
import { PipeReader, PipeWriter } from './pipe.ts';

invariant(parentPort !== null, 'io-worker.ts runs as a thread');
const parent = parentPort;
const data = workerData as IoThreadData;

/**
 * Socket reads stop while more than this many bytes wait for space in the pipe, because the command thread is
 * saturated.
 */
const MAX_STAGED_BYTES = 256 * 1024;
/** The longest interval between checks for replies while socket reads are stopped. */
const FREE_SPACE_TIMEOUT_MS = 5;
/**
 * The number of idle event-loop iterations before this thread sleeps. Most replies arrive within a few iterations, and
 * waking a thread costs the waker more than running a command.
 */
const QUIET_TURNS = 10;
const SCRATCH_BYTES = 64 * 1024;
const NOTHING = new Uint8Array(0);

const wake = (): void => parent.postMessage(WAKE);
const requests = new PipeWriter(data.toCommand, wake);
const replies = new PipeReader(data.fromCommand, wake, new Uint8Array(SCRATCH_BYTES));
const connections = new Map<number, Connection>();
const stats = { inputBytes: 0, outputBytes: 0 };
const acceptor = transportOf(data.ioPath).acceptor(
  clientStreamSettings(data.tls, data.clientAuth, data.handshakeTimeoutMs),
  { ready: open, failed: () => post(0, GONE) },
);
/** The newest value of `tcp-keepalive`. */
let keepAliveSeconds = 0;
let lastKey = 0;
let isScheduled = false;
let quietTurns = 0;

parent.on('message', (message: typeof WAKE | ToIoThread) => {
  if (message === WAKE) turn();
  else if ('use' in message) acceptor.use(message.use);
  else {
    ({ keepAliveSeconds } = message);
    Atomics.add(data.claimed, 0, 1);
    acceptor.begin(message.socket);
  }
});

/** Forwards the events of a client connection to the command thread. */
class EventForwarder implements ClientHandler {
  readonly #key: number;

  constructor(key: number) {
    this.#key = key;
  }

  data(bytes: Uint8Array, start: number, end: number): void {
    requests.write(this.#key, BYTES, bytes, start, end);
    while (requests.stagedBytes > MAX_STAGED_BYTES && !requests.flush()) {
      requests.awaitFreeSpace(FREE_SPACE_TIMEOUT_MS);
      replies.read(command);
    }
    schedule();
  }

  drained(): void {
    // Not needed: the command thread requests confirmation with ASK.
  }

  ended(): void {
    post(this.#key, ENDED);
  }

  closed(): void {
    connections.delete(this.#key);
    post(this.#key, CLOSED);
    post(0, GONE);
  }
}

/** Handles messages from the command thread. The connection may already be closed. */
const command = {
  message(key: number, kind: number, bytes: Uint8Array, start: number, end: number): void {
    quietTurns = 0;
    const connection = connections.get(key);
    if (connection === undefined) return;
    if (kind === BYTES) connection.send(bytes, start, end);
    else if (kind === ASK) connection.afterSent(() => post(key, TAKEN));
    else if (kind === PAUSE) connection.pause();
    else if (kind === RESUME) connection.resume();
    else if (kind === LIMIT) connection.limitBuffers(Number(text(bytes, start, end)));
    else if (kind === FINISH) connection.finish();
    else if (kind === CLOSE) connection.close();
    else {
      invariant(kind === DESTROY, 'an I/O thread receives only known message kinds');
      connection.destroy();
    }
  },
};

function open(stream: Stream): void {
  stream.setKeepAlive(keepAliveSeconds);
  const key = ++lastKey | 0;
  const connection = new Connection({
    id: key,
    stream,
    tls: data.tls !== null,
    listener: '',
    closeTimeoutMs: data.closeTimeoutMs,
    stats,
  });
  connections.set(key, connection);
  const { remoteAddress, localAddress, serverName, fd } = connection;
  const opened = utf8(
    JSON.stringify({ remoteAddress, localAddress, serverName, fd } satisfies Opened),
  );
  requests.write(key, OPENED, opened, 0, opened.length);
  schedule();
  connection.begin(new EventForwarder(key), () => undefined);
}

function post(key: number, kind: number): void {
  requests.write(key, kind, NOTHING, 0, 0);
  schedule();
}

function schedule(): void {
  quietTurns = 0;
  if (isScheduled) return;
  isScheduled = true;
  afterInput(turn);
}

/** Flushes all input received since the last call, and processes messages from the command thread. */
function turn(): void {
  isScheduled = false;
  requests.flush();
  while (replies.read(command));
  if (quietTurns++ < QUIET_TURNS || !replies.sleep()) {
    isScheduled = true;
    setImmediate(turn);
  }
}
