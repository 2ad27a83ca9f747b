/** Handles one client connection on the Sentinel port: its requests, in order, and its subscriptions. */
import { Subscribed } from '#engine/pubsub/subscriptions.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { RequestDecoder } from '#protocol/resp/decoder.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import type { ClientConnection, ClientHandler } from '#node/shard/ports.ts';
import { answer, needsPrimary } from './requests.ts';
import type { Sentinel } from './sentinel.ts';
import type { MemoryShare, MemoryUser } from '#node/session/connection/memory-share.ts';

/** The limits are low, because Sentinel requests and replies are short. */
const LIMITS = { bulkBytes: 16 * 1024, argumentCount: 64, requestBytes: 64 * 1024 };
/** The requests of a client that leaves more than this unread wait until it has read its replies. */
const MAX_UNSENT_BYTES = 64 * 1024;
/** Requests that are answered in one go. Anyone can connect, and must not keep the member from its own clients. */
const REQUESTS_AT_ONCE = 32;
/** A subscriber that leaves more than this unread is closed. */
const MAX_UNREAD_BYTES = 1024 * 1024;

export class SentinelClient implements ClientHandler, MemoryUser {
  waitQueue: MemoryUser['waitQueue'] = null;
  readonly noEvict = false;
  readonly holdup = 'anonymous';
  readonly subscribed = new Subscribed();
  readonly reply = new ReplyWriter();
  readonly connection: ClientConnection;
  readonly sentinel: Sentinel;
  /** The name set by CLIENT SETNAME or HELLO. */
  name = '';
  readonly #decoder = new RequestDecoder(LIMITS);
  /** A request that waits for a primary. `#untilMs` is its deadline. */
  #question: Arguments | null = null;
  #untilMs = 0;
  readonly #memory: MemoryShare;

  constructor(sentinel: Sentinel, connection: ClientConnection) {
    this.sentinel = sentinel;
    this.connection = connection;
    this.#memory = sentinel.options.clientMemory.open(this, connection.fixedBytes);
  }

  get bufferBytes(): number {
    const questionBytes = this.#question?.bytes.length ?? 0;
    const held = this.#decoder.memoryBytes + this.reply.bytes.length + this.name.length;
    return held + questionBytes + (this.connection.memoryBytes ?? this.connection.bufferedBytes);
  }

  evict(): void {
    this.#decoder.close();
    this.connection.destroy();
  }

  get protocol(): 2 | 3 {
    return this.reply.protocol;
  }

  data(bytes: Uint8Array, start: number, end: number): void {
    this.#decoder.feed(bytes, start, end);
    this.#read();
  }

  drained(): void {
    this.#memory.measure();
    this.resume();
  }

  resume(): void {
    if (this.#read()) this.connection.resume();
  }

  closed(): void {
    this.#memory.close();
    this.#decoder.close();
    this.sentinel.deferred.delete(this);
    this.sentinel.waiting.delete(this);
    this.sentinel.subscriptions.forget(this);
  }

  /** Sends a Pub/Sub message. */
  push(message: Uint8Array): void {
    if (this.connection.bufferedBytes > MAX_UNREAD_BYTES) this.connection.destroy();
    else this.connection.send(message, 0, message.length);
  }

  /** Answers the waiting request if there is a primary now or its deadline has passed. */
  retryWaitingRequest(): void {
    const question = this.#question;
    const { sentinel } = this;
    if (question === null) return;
    if (!sentinel.hasPrimary && sentinel.options.clock.monotonicMs() < this.#untilMs) return;
    this.#question = null;
    sentinel.waiting.delete(this);
    answer(this, question);
    this.resume();
  }

  /** Answers as many requests as it may. True if it needs more input; otherwise the socket is paused or closing. */
  #read(): boolean {
    const needsInput = this.#answerRequests();
    this.#send();
    this.#decoder.hold();
    if (!needsInput) this.connection.pause();
    this.#memory.update();
    return needsInput;
  }

  #answerRequests(): boolean {
    const { reply, connection, sentinel } = this;
    for (let count = 0; this.#question === null && this.#decoder.error === ''; count++) {
      if (connection.bufferedBytes > MAX_UNSENT_BYTES || this.#memory.waitIfOver()) break;
      if (count === REQUESTS_AT_ONCE) {
        sentinel.deferred.add(this);
        sentinel.options.needsTick?.();
        break;
      }
      const read = this.#decoder.next();
      if (read === 'more') return true;
      const { args } = this.#decoder;
      if (read === 'error') {
        reply.error(this.#decoder.error);
        this.leave();
      } else if (needsPrimary(args) && !sentinel.hasPrimary) {
        this.#question = args.copy();
        this.#untilMs = sentinel.options.clock.monotonicMs() + sentinel.options.primaryWaitMs;
        sentinel.waiting.add(this);
      } else answer(this, args);
    }
    return false;
  }

  #send(): void {
    const { reply, connection } = this;
    connection.send(reply.bytes, 0, reply.length);
    reply.clear();
  }

  /** Sends the buffered replies and closes the connection. */
  leave(): void {
    this.#send();
    this.#decoder.close();
    this.connection.close();
  }
}
