/**
 * One porter as the command thread has it: starts the thread, gives it sockets, and passes on what it tells of them.
 *
 * Invariants: a connection hears of everything in the order in which it happened; when the thread dies, all its
 * connections are closed, and it is told nothing more.
 */
import { Worker } from 'node:worker_threads';
import type { Socket } from 'node:net';
import { ByteWriter, text } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { TakenClient } from '#node/net/clients.ts';
import type { Certificates } from '#node/net/tls-files.ts';
import {
  BYTES,
  CLOSED,
  ENDED,
  GONE,
  OPENED,
  type Opened,
  type PorterData,
  TAKEN,
  type ToPorter,
  WAKE,
} from './messages.ts';
import { PIPE_BYTES, type PipeEvents, PipeReader, PipeWriter } from './pipe.ts';
import { PorterConnection, type PorterConnectionOptions } from './connection.ts';

/** One for all porters: they are read one after the other. */
const SCRATCH = new Uint8Array(64 * 1024);

export interface PorterOptions extends Omit<PorterData, 'toCommand' | 'fromCommand'> {
  readonly opened: (client: TakenClient) => void;
  /** The thread has ended, though nobody has closed it; its connections are closed. */
  readonly died: (reason: string) => void;
}

export class Porter implements PipeEvents {
  /** That it has, also those whose handshake is under way. */
  sockets = 0;
  readonly #options: PorterOptions;
  readonly #worker: Worker;
  readonly #requests: PipeReader;
  readonly #replies: PipeWriter;
  readonly #connections = new Map<number, PorterConnection>();
  /** What has come of an {@link Opened}. */
  readonly #facts = new ByteWriter();
  #readScheduled = false;
  #flushScheduled = false;
  #closed = false;

  constructor(options: PorterOptions) {
    const { opened: _, died: __, ...rest } = options;
    this.#options = options;
    const workerData: PorterData = {
      ...rest,
      toCommand: new SharedArrayBuffer(PIPE_BYTES),
      fromCommand: new SharedArrayBuffer(PIPE_BYTES),
    };
    const url = new URL(import.meta.resolve('#node/io-threads/io-worker.ts'));
    const worker = new Worker(url, { workerData, execArgv: [] });
    const wake = (): void => worker.postMessage(WAKE);
    this.#worker = worker;
    this.#requests = new PipeReader(workerData.toCommand, wake, SCRATCH);
    this.#replies = new PipeWriter(workerData.fromCommand, wake);
    let reason = 'it has ended';
    worker.on('message', () => this.#read());
    worker.on('error', (error) => {
      reason = (error as Error).message;
    });
    worker.on('exit', () => this.#ended(reason));
    this.#scheduleRead();
  }

  /** False: this socket cannot be given to a thread, and is as it was. */
  take(socket: Socket): boolean {
    try {
      // types know of no transfer of sockets yet
      this.#worker.postMessage({ socket } satisfies ToPorter, [socket as unknown as ArrayBuffer]);
      this.sockets++;
      return true;
    } catch {
      return false;
    }
  }

  use(certificates: Certificates): void {
    this.#worker.postMessage({ use: certificates } satisfies ToPorter);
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
      this.#facts.raw(bytes, start, end);
      if (left === 0) this.#open(key);
      return;
    }
    if (kind === GONE) {
      this.sockets--;
      return;
    }
    const connection = this.#connections.get(key);
    invariant(connection !== undefined, 'a porter tells of those who are there');
    if (kind === BYTES) connection.received(bytes, start, end);
    else if (kind === TAKEN) connection.taken();
    else if (kind === ENDED) connection.ended();
    else {
      invariant(kind === CLOSED, 'what a porter tells');
      this.#connections.delete(key);
      connection.closed();
    }
  }

  #open(key: number): void {
    const facts = JSON.parse(text(this.#facts.written)) as Opened;
    this.#facts.clear();
    const tell: PorterConnectionOptions['tell'] = (kind, bytes, start, end) => {
      if (this.#closed) return;
      this.#replies.write(key, kind, bytes, start, end);
      if (this.#flushScheduled) return;
      // once for all that the present turn sends
      this.#flushScheduled = true;
      process.nextTick(flushPorter, this);
    };
    this.#options.opened((identity) => {
      const connection = new PorterConnection({ ...facts, ...identity, tell });
      this.#connections.set(key, connection);
      return connection;
    });
  }

  /** @internal called by {@link flushPorter}. */
  flush(): void {
    this.#flushScheduled = false;
    this.#replies.flush();
  }

  /** @internal called by {@link readPorter}. */
  read(): void {
    this.#readScheduled = false;
    this.#read();
  }

  /** A part of what is there, so that others get their turn; the rest comes in the next turn of the event loop. */
  #read(): void {
    this.#replies.flush();
    if (this.#requests.read(this) || !this.#requests.sleep()) this.#scheduleRead();
  }

  #scheduleRead(): void {
    if (this.#readScheduled || this.#closed) return;
    this.#readScheduled = true;
    setImmediate(readPorter, this);
  }

  #ended(reason: string): void {
    const wasClosed = this.#closed;
    this.#closed = true;
    const connections = [...this.#connections.values()];
    this.#connections.clear();
    for (const connection of connections) connection.closed();
    if (!wasClosed) this.#options.died(reason);
  }
}

function flushPorter(porter: Porter): void {
  porter.flush();
}

function readPorter(porter: Porter): void {
  porter.read();
}
