/**
 * Keeps connections pinned to each data member during faults. Every few milliseconds, several connections each read a
 * counter and one increments a counter. A client library would follow the advertised primary. These connections also
 * query a frozen or partitioned member, and their requests wait in its socket until it resumes. Any reply that it then
 * sends must be correct.
 *
 * Each reader reads one key, which only the cluster clients increment. The reason is that a read of a key with an
 * uncommitted write waits, and delays all later commands on its connection.
 */
import { connect, type Socket } from 'node:net';
import { Prng } from '#base/prng.ts';
import { parseReply, ReplyParser } from '../conformance/reply-parser.ts';
import type { Ledger } from './ledger.ts';
import { COUNTERS, type Endpoint, WATCHED } from './load.ts';

const READ_EVERY_MS = 20;
const WRITE_EVERY_MS = 4;
const AGAIN_AFTER_MS = 50;
/** No more requests are sent while this many are waiting for a reply. */
const MAX_WAITING = 2000;

interface Request {
  readonly key: string;
  readonly sentMs: number;
  /** The lower bound for the counter. */
  readonly floor: number;
}

class Watcher {
  /** The send and reply times of requests that got a non-error reply, in ms of the monotonic clock. */
  readonly answered: { readonly sentMs: number; readonly atMs: number }[] = [];
  readonly #endpoint: Endpoint;
  readonly #ledger: Ledger;
  /** Null for a reader, which reads `watched:${number}`. */
  readonly #random: Prng | null;
  readonly #number: number;
  #socket: Socket | null = null;
  #waiting: Request[] = [];
  #stopped = false;
  #timer: NodeJS.Timeout | null = null;

  constructor(endpoint: Endpoint, ledger: Ledger, number: number, random: Prng | null) {
    this.#endpoint = endpoint;
    this.#ledger = ledger;
    this.#number = number;
    this.#random = random;
    this.#connect();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#socket?.destroy();
  }

  #connect(): void {
    if (this.#stopped) return;
    const { host, port } = this.#endpoint;
    const socket = connect(port, host);
    const parser = new ReplyParser();
    this.#socket = socket;
    this.#waiting = [];
    socket.setNoDelay(true);
    socket.setEncoding('latin1');
    socket.on('connect', () => {
      const everyMs = this.#random === null ? READ_EVERY_MS : WRITE_EVERY_MS;
      this.#timer = setInterval(() => this.#ask(socket), everyMs);
    });
    socket.on('data', (text: unknown) => {
      parser.feed(String(text));
      for (let reply = parser.next(); reply !== null; reply = parser.next()) this.#take(reply);
    });
    socket.on('error', () => {});
    socket.on('close', () => {
      if (this.#timer !== null) clearInterval(this.#timer);
      this.#timer = null;
      setTimeout(() => this.#connect(), AGAIN_AFTER_MS);
    });
  }

  #ask(socket: Socket): void {
    if (this.#waiting.length >= MAX_WAITING) return;
    const random = this.#random;
    const key = random === null ? `watched:${this.#number}` : `counter:${random.below(COUNTERS)}`;
    this.#waiting.push({ key, floor: this.#ledger.floor(key), sentMs: performance.now() });
    socket.write(`${random === null ? 'GET' : 'INCR'} ${key}\r\n`);
  }

  #take(reply: string): void {
    const request = this.#waiting.shift();
    if (request === undefined || reply.startsWith('-')) return;
    const { key, floor, sentMs } = request;
    this.answered.push({ sentMs, atMs: performance.now() });
    const value = parseReply(reply);
    if (typeof value !== 'string') throw new Error(`${key} is ${reply}`);
    if (this.#random !== null) this.#ledger.incremented(key, floor, Number(value.slice(1)));
    else this.#ledger.read(key, floor, value === '$-1\r\n' ? 0 : Number(value.split('\r\n')[1]));
  }
}

export class Watch {
  /** The watchers of each data member. */
  readonly #watchers: readonly (readonly Watcher[])[];

  constructor(endpoints: readonly Endpoint[], ledger: Ledger, seed: number) {
    this.#watchers = endpoints.map((endpoint, at) => {
      const writer = new Watcher(endpoint, ledger, 0, new Prng(seed + 7919 * (at + 1)));
      const readers = Array.from({ length: WATCHED }, (_, number) => {
        return new Watcher(endpoint, ledger, number, null);
      });
      return [writer, ...readers];
    });
  }

  stop(): void {
    for (const watcher of this.#watchers.flat()) watcher.stop();
  }

  /**
   * Counts the non-error replies to requests that were both sent and answered between two monotonic times. Replies to
   * older requests may arrive at any time, and are not counted. `at` selects one data member by its endpoint index; the
   * default is all members.
   */
  answersBetween(fromMs: number, toMs: number, at?: number): number {
    const asked = at === undefined ? this.#watchers : [this.#watchers[at]];
    const answers = asked.flat().flatMap(({ answered }) => answered);
    return answers.filter(({ sentMs, atMs }) => sentMs >= fromMs && atMs < toMs).length;
  }
}
