/**
 * Controls one I/O thread from the command thread: starts it, transfers sockets to it, and dispatches its events to the
 * connections.
 *
 * Invariants: a connection receives its events in the order in which they occurred. If the thread dies, all its
 * connections are closed and no further messages are sent to it.
 */
import { Worker } from 'node:worker_threads';
import { ByteWriter, text } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { afterCallback } from '#node/io/callback-tasks.ts';
import type { AcceptedSocket, Certificates, Transport } from '#node/io/transport.ts';
import type { TakenClient } from '#node/net/clients.ts';
import { IoThreadConnection, type IoThreadConnectionOptions } from './connection.ts';
import {
  BYTES,
  CLOSED,
  ENDED,
  GONE,
  OPENED,
  type Opened,
  type IoThreadData,
  TAKEN,
  type ToIoThread,
  WAKE,
} from './messages.ts';
import { PIPE_BYTES, type PipeEvents, PipeReader, PipeWriter } from './pipe.ts';

/** Shared by all I/O threads, because their pipes are read one at a time. */
const SCRATCH = new Uint8Array(64 * 1024);

export interface IoThreadOptions
  extends Omit<IoThreadData, 'toCommand' | 'fromCommand' | 'claimed' | 'ioPath'> {
  readonly transport: Transport;
  readonly opened: (client: TakenClient, localAddress: string) => void;
  /** Counts the reads and writes of all I/O threads. */
  readonly events: { reads: number; writes: number };
  /** Called if the thread exits unexpectedly, after its connections have been closed. */
  readonly died: (reason: string) => void;
}

export class IoThread implements PipeEvents {
  /** The number of sockets that the thread owns, including those in a TLS handshake. */
  sockets = 0;
  readonly #options: IoThreadOptions;
  readonly #worker: Worker;
  readonly #requests: PipeReader;
  readonly #replies: PipeWriter;
  readonly #connections = new Map<number, IoThreadConnection>();
  /** The parts of an {@link Opened} message received so far. */
  readonly #openedBytes = new ByteWriter();
  readonly #claimed = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  /** The newest posted descriptors. If the thread exits before it has claimed them, nothing else closes them. */
  readonly #posted: number[] = [];
  /** The number of all posted sockets, as a 32-bit integer. */
  #postedCount = 0;
  readonly #flush = (): void => {
    this.#flushScheduled = false;
    this.#replies.flush();
  };
  #readScheduled = false;
  #flushScheduled = false;
  #closed = false;

  constructor(options: IoThreadOptions) {
    const { opened: _, died: __, transport, ...rest } = options;
    this.#options = options;
    const workerData: IoThreadData = {
      ...rest,
      ioPath: transport.path,
      claimed: this.#claimed,
      toCommand: new SharedArrayBuffer(PIPE_BYTES),
      fromCommand: new SharedArrayBuffer(PIPE_BYTES),
    };
    const url = new URL(import.meta.resolve('#node/net/io-threads/io-worker.ts'));
    const worker = new Worker(url, { workerData, execArgv: [] });
    const wake = (): void => worker.postMessage(WAKE);
    this.#worker = worker;
    this.#requests = new PipeReader(workerData.toCommand, wake, SCRATCH);
    this.#replies = new PipeWriter(workerData.fromCommand, wake);
    let reason = 'the thread exited';
    worker.on('message', () => this.#read());
    worker.on('error', (error) => {
      reason = (error as Error).message;
    });
    worker.on('exit', () => this.#ended(reason));
    this.#scheduleRead();
  }

  /** Transfers `socket` to the thread. Returns false, leaving the socket unchanged, if it cannot be transferred. */
  take(socket: AcceptedSocket, keepAliveSeconds: number): boolean {
    const message: ToIoThread = { socket, keepAliveSeconds };
    try {
      // The type declarations do not allow transferring a socket yet.
      const transfer = typeof socket === 'number' ? [] : [socket as unknown as ArrayBuffer];
      this.#worker.postMessage(message, transfer);
    } catch {
      return false;
    }
    this.sockets++;
    this.#postedCount = (this.#postedCount + 1) | 0;
    if (typeof socket === 'number') this.#posted.push(socket);
    this.#forgetClaimed();
    return true;
  }

  #forgetClaimed(): void {
    const unclaimed = (this.#postedCount - Atomics.load(this.#claimed, 0)) | 0;
    this.#posted.splice(0, this.#posted.length - unclaimed);
  }

  use(certificates: Certificates): void {
    this.#worker.postMessage({ use: certificates } satisfies ToIoThread);
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#worker.terminate();
  }

  /** @internal called by the pipe. */
  message(
    key: number,
    kind: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    left: number,
  ): void {
    if (kind === OPENED) {
      this.#openedBytes.raw(bytes, start, end);
      if (left === 0) this.#open(key);
      return;
    }
    if (kind === GONE) {
      this.sockets--;
      return;
    }
    const connection = this.#connections.get(key);
    invariant(connection !== undefined, 'an I/O thread reports only on open connections');
    if (kind === BYTES) connection.received(bytes, start, end);
    else if (kind === TAKEN) connection.taken();
    else if (kind === ENDED) connection.ended();
    else {
      invariant(kind === CLOSED, 'an I/O thread sends only known message kinds');
      this.#connections.delete(key);
      connection.closed();
    }
  }

  #open(key: number): void {
    const socketInfo = JSON.parse(text(this.#openedBytes.written)) as Opened;
    this.#openedBytes.clear();
    const post: IoThreadConnectionOptions['post'] = (kind, bytes, start, end) => {
      if (this.#closed) return;
      this.#replies.write(key, kind, bytes, start, end);
      if (this.#flushScheduled) return;
      // Flush once for all output of the current event-loop iteration.
      this.#flushScheduled = true;
      afterCallback(this.#flush);
    };
    this.#options.opened((identity) => {
      const { events } = this.#options;
      const connection = new IoThreadConnection({ ...socketInfo, ...identity, events, post });
      this.#connections.set(key, connection);
      return connection;
    }, socketInfo.localAddress);
  }

  /** @internal called by {@link readIoThread}. */
  read(): void {
    this.#readScheduled = false;
    this.#read();
  }

  /** Reads a limited amount so that other work can run. The rest is read in the next event-loop iteration. */
  #read(): void {
    this.#replies.flush();
    if (this.#requests.read(this) || !this.#requests.sleep()) this.#scheduleRead();
  }

  #scheduleRead(): void {
    if (this.#readScheduled || this.#closed) return;
    this.#readScheduled = true;
    setImmediate(readIoThread, this);
  }

  #ended(reason: string): void {
    const wasClosed = this.#closed;
    this.#closed = true;
    const connections = [...this.#connections.values()];
    this.#connections.clear();
    this.#forgetClaimed();
    for (const fd of this.#posted.splice(0)) this.#options.transport.reject(fd);
    for (const connection of connections) connection.closed();
    if (!wasClosed) this.#options.died(reason);
  }
}

function readIoThread(ioThread: IoThread): void {
  ioThread.read();
}
