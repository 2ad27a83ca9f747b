/**
 * Runs the same commands over several connections to a real server and to Holdfast sessions. After each command, every
 * connection must have received the same bytes. This also checks which blocked clients and subscribers were served, and
 * in what order.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { request, TestClient, TestHost } from '#node/session/testing/host.ts';
import { RedisConnection } from './redis-server.ts';
import { parseReply } from './reply-parser.ts';

/** The number of recent commands that an error message includes. */
const SHOWN_LINES = 8;

/** A connection that collects all data that it receives. */
class Listener {
  readonly socket: Socket;
  #received = '';
  #news: () => void = () => undefined;

  constructor(port: number) {
    this.socket = connect(port, '127.0.0.1');
    this.socket.setNoDelay(true);
    this.socket.setEncoding('latin1');
    this.socket.on('data', (text: unknown) => {
      this.#received += String(text);
      this.#news();
    });
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => this.#news());
  }

  /** Returns the data received since the last call, once it has `length` bytes. Returns less on close or after 5 s. */
  async take(length: number): Promise<string> {
    const deadline = AbortSignal.timeout(5000);
    while (this.#received.length < length && !this.socket.closed && !deadline.aborted) {
      await new Promise<void>((resolve) => {
        this.#news = resolve;
        deadline.addEventListener('abort', () => resolve(), { once: true });
      });
    }
    const received = this.#received;
    this.#received = '';
    return received;
  }
}

export class SideBySide {
  readonly host = new TestHost();
  readonly #ours: TestClient[] = [];
  readonly #theirs: Listener[] = [];
  /** An extra connection, used to wait until the real server has processed the earlier commands. */
  readonly #control: RedisConnection;
  readonly #lines: string[] = [];

  private constructor(control: RedisConnection) {
    this.#control = control;
  }

  /** Opens connections for the current test. Both servers start empty, and the client IDs are the same on both. */
  static async open(port: number, connections: number): Promise<SideBySide> {
    const pair = new SideBySide(await RedisConnection.open(port));
    onTestFinished(() => pair.#close());
    await pair.#control.call('FLUSHALL');
    for (let i = 0; i < connections; i++) {
      const listener = new Listener(port);
      await once(listener.socket, 'connect');
      listener.socket.write(request('CLIENT', 'ID'));
      const id = Number(String(parseReply(await listener.take(4))).slice(1));
      pair.#theirs.push(listener);
      pair.#ours.push(new TestClient(pair.host, id));
    }
    return pair;
  }

  /**
   * Runs a step of the form `CONNECTION COMMAND…` and compares the output of all connections. `#1` is replaced with the
   * client ID of connection 1.
   */
  async run(line: string): Promise<void> {
    this.#lines.push(line.trim());
    const [connection, ...words] = line.trim().split(' ');
    const sent = words.map((word) => {
      if (word === "''") return '';
      return /^#\d$/.test(word) ? String(this.#ours[Number(word.slice(1))].session.id) : word;
    });
    const bytes = request(...sent);
    this.#theirs[Number(connection)].socket.write(bytes);
    this.#ours[Number(connection)].raw(bytes);
    this.#resumeLater();
    const ours = this.#ours.map((client) => client.connection.take());
    await this.#settled();
    for (const [at, reply] of ours.entries()) {
      const theirs = await this.#theirs[at].take(reply.length);
      if (reply === theirs) continue;
      const [our, their] = [reply, theirs].map((text) => JSON.stringify(text));
      const lines = this.#lines.slice(-SHOWN_LINES).join(' | ');
      throw new Error(
        `${lines}: connection ${at} got ${our} from Holdfast and ${their} from the real server`,
      );
    }
  }

  /** Resumes the sessions that were deferred to a later event-loop iteration. */
  #resumeLater(): void {
    // Each resumed session may wake another.
    for (let turns = 2 * this.#ours.length; turns > 0; turns--) this.host.turn();
  }

  /** Waits until the real server has run all commands that were sent and has written their replies. */
  async #settled(): Promise<void> {
    // Each event-loop iteration reads the input of every connection and writes all replies before the next one starts.
    for (let turn = 0; turn < 3; turn++) await this.#control.call('PING');
  }

  /** Returns whether the connection is blocked on a key, in which case its further commands are queued. */
  isWaiting(connection: number): boolean {
    return this.#ours[connection].session.blocked;
  }

  /** Runs steps that are separated by `|` or line ends. */
  async runAll(lines: string): Promise<void> {
    for (const line of lines.split(/[|\n]/)) if (line.trim() !== '') await this.run(line);
  }

  /** Closes a connection on both sides. */
  async hangUp(connection: number): Promise<void> {
    const { socket } = this.#theirs[connection];
    socket.destroy();
    if (!socket.closed) await once(socket, 'close');
    this.#ours[connection].session.closed();
  }

  #close(): void {
    for (const { socket } of this.#theirs) socket.destroy();
    this.#control.close();
  }
}
