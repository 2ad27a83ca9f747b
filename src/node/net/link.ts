/**
 * Implements a link, which is one connection to another member. Both sides send a hello (their identity and addresses),
 * and then exchange messages (frames).
 *
 * The dialing side sends its hello first. The other side replies with its own only if it accepts the link, so a link is
 * either up on both sides or closed. Frames sent during one callback usually share one write. Frames that do not fit in
 * the send queue are dropped, which Raft tolerates. A link whose peer does not respond is closed (`liveness.ts`).
 * A link reuses its write buffers, so replicating a batch creates no garbage here.
 *
 * Invariants for the owner's callbacks: `up` is called at most once and before any `frame`; `closed` is called exactly
 * once and last, unless the owner takes the stream with {@link Link.give}. No callback follows `give`.
 */
import { ByteWriter, text, utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { afterCallback, beginCallback, endCallback } from '#node/io/callback-tasks.ts';
import type { Endpoint, Stream, StreamHandler } from '#node/io/transport.ts';
import {
  FRAME_ALARM,
  FRAME_CLIENT,
  FRAME_HEADER_BYTES,
  FRAME_HELLO,
  FRAME_PING,
  FRAME_PING_REQUEST,
  FRAME_REFUSED,
  FrameReader,
  writeFrame,
  FRAME_TUNNEL,
} from './frames.ts';
import { MAX_HELLO_BYTES, decodeHello, encodeHello } from './hello.ts';
import type { PeerIdentity } from './hello.ts';
import { hostAndPort } from './host-and-port.ts';
import { Liveness } from './liveness.ts';

export interface LinkOptions {
  readonly stream: Stream;
  /** This side opened the connection. */
  readonly dialled: boolean;
  readonly self: PeerIdentity;
  readonly maxFrameBytes: number;
  readonly maxQueuedBytes: number;
  /** The timeout for the peer's hello. */
  readonly greetingTimeoutMs: number;
}

export interface LinkOwner {
  /** Called with the peer's identity. Returns null to accept the link, or a reason to refuse and close it. */
  accept(link: Link, identity: PeerIdentity): string | null;
  /**
   * Called if the connection carries a proxied client instead of a link. The owner must call {@link Link.give} or
   * refuse it.
   */
  client(link: Link, introduction: Uint8Array): void;
  /** The same for a tunnel. */
  tunnel(link: Link): void;
  up(link: Link): void;
  /** `payload` is valid only during the call. */
  frame(link: Link, type: number, payload: Uint8Array): void;
  /** Called when the peer asks for a check of all links. */
  alarmed(): void;
  closed(link: Link, reason: string): void;
}

const EMPTY: Uint8Array = new Uint8Array(0);

export class Link implements StreamHandler {
  readonly dialled: boolean;
  readonly address: string;
  /** When the link came up, by `performance.now()`; 0 if it never did. */
  upSinceMs = 0;
  identity: PeerIdentity | null = null;
  /** The payload of the refusal frame that either side sent; null if there was none. */
  refusal: string | null = null;
  inputBytes = 0;
  outputBytes = 0;
  readonly #stream: Stream;
  readonly #options: LinkOptions;
  readonly #owner: LinkOwner;
  readonly #reader: FrameReader;
  readonly #greetingTimer: NodeJS.Timeout;
  #state: 'greeting' | 'up' | 'closed' = 'greeting';
  /** Frames for the next write. */
  #queued = new ByteWriter();
  /** Frames of the current write, which the kernel has not fully accepted yet. */
  #writing = new ByteWriter();
  readonly #onTaken = (): void => {
    this.#writing.clear();
    this.#flush();
  };
  readonly #flushTask = (): void => this.flush();
  #scheduled = false;
  /** If true, the stream is ended after all output is written. */
  #refusing = false;
  readonly #liveness = new Liveness();
  /** The size of the pings that ended in the current input. */
  #pingBytes = 0;
  #reason = '';

  constructor(options: LinkOptions, owner: LinkOwner) {
    const { stream } = options;
    this.dialled = options.dialled;
    this.address = hostAndPort(stream.remote);
    this.#stream = stream;
    this.#options = options;
    this.#owner = owner;
    this.#reader = new FrameReader(MAX_HELLO_BYTES, (type, payload) => this.#take(type, payload));
    this.#greetingTimer = setTimeout(() => this.close('no hello'), options.greetingTimeoutMs);
    stream.handler = this;
    if (options.dialled) this.#queue(FRAME_HELLO, encodeHello(options.self));
  }

  get isUp(): boolean {
    return this.#state === 'up';
  }

  /** The address on which the peer listens: the dialed port, or the port from its hello. */
  get peerAddress(): Endpoint {
    const { host, port } = this.#stream.remote;
    return { host, port: this.dialled ? port : (this.identity?.peerPort ?? 0) };
  }

  /** Bytes queued and not yet taken by the kernel. */
  get bufferedBytes(): number {
    return this.#queued.length + this.#writing.length;
  }

  /**
   * Sends a frame with a copy of `payload`. False when the link is not up or its queue is full: the frame is
   * dropped.
   */
  send(type: number, payload: Uint8Array): boolean {
    if (this.#state !== 'up') return false;
    if (this.bufferedBytes + payload.length > this.#options.maxQueuedBytes) return false;
    this.#queue(type, payload);
    return true;
  }

  /**
   * Like {@link send}, but limited to a share of the queue, so that best-effort frames do not displace important ones.
   */
  offer(type: number, payload: Uint8Array, share: number): boolean {
    const { maxFrameBytes, maxQueuedBytes } = this.#options;
    if (payload.length > maxFrameBytes) return false;
    if (this.bufferedBytes + payload.length > maxQueuedBytes * share) return false;
    return this.send(type, payload);
  }

  /** Closes at once; `reason` is for the log. */
  close(reason: string): void {
    this.#note(reason);
    this.#reader.stop();
    this.#stream.destroy();
  }

  /** Sends `reason` to the peer and closes the link. */
  refuse(reason: string): void {
    this.refusal = reason;
    this.#note(reason);
    this.#reader.stop();
    this.#queue(FRAME_REFUSED, utf8(reason));
    this.#refusing = true;
    this.#flush();
    setTimeout(() => this.#stream.destroy(), 1000).unref();
  }

  /** Transfers the stream to the caller, which must set its handler immediately. The link emits no further events. */
  give(): Stream {
    clearTimeout(this.#greetingTimer);
    this.#state = 'closed';
    this.#reader.stop();
    return this.#stream;
  }

  /** Called at regular intervals. Pings or closes the link if that is due. Returns true if the link raises an alarm. */
  tick(): boolean {
    if (this.#state !== 'up') return false;
    const action = this.#liveness.tick();
    if (action === 'close') this.close('silent for too long');
    else if (action === 'request') this.#queue(FRAME_PING_REQUEST, EMPTY);
    else if (action === 'ping') this.#queue(FRAME_PING, EMPTY);
    return this.#liveness.raisesAlarm;
  }

  /** Requests a ping if the link is silent. With `spreadsAlarm`, the peer checks its own links too. */
  check(spreadsAlarm: boolean): void {
    if (this.#state !== 'up') return;
    if (this.#liveness.check()) this.#queue(FRAME_PING_REQUEST, EMPTY);
    if (spreadsAlarm) this.#queue(FRAME_ALARM, EMPTY);
  }

  // StreamHandler implementation.

  data(bytes: Uint8Array, start: number, end: number): void {
    this.#pingBytes = 0;
    this.inputBytes += end - start;
    beginCallback();
    if (!this.#reader.push(bytes, start, end)) this.close('a frame is larger than allowed');
    this.#liveness.received(this.#pingBytes >= end - start);
    endCallback();
  }

  drained(): void {
    // Not needed: each write reports its own completion.
  }

  ended(): void {
    this.close('closed by the other side');
  }

  closed(error: Error | null): void {
    this.#note(error?.message ?? 'closed');
    clearTimeout(this.#greetingTimer);
    this.#state = 'closed';
    this.#queued.clear();
    this.#owner.closed(this, this.#reason);
  }

  #take(type: number, payload: Uint8Array): void {
    if (type === FRAME_REFUSED) {
      this.refusal = text(payload);
      this.close(`refused: ${this.refusal}`);
    } else if (this.#state === 'up') {
      if (type < FRAME_ALARM) this.#owner.frame(this, type, payload);
      else if (type === FRAME_PING) this.#pingBytes += FRAME_HEADER_BYTES;
      else if (type === FRAME_ALARM) this.#owner.alarmed();
    } else if (type === FRAME_HELLO) this.#greeted(payload);
    else if (type === FRAME_CLIENT && !this.dialled) this.#owner.client(this, payload);
    else if (type === FRAME_TUNNEL && !this.dialled) this.#owner.tunnel(this);
    else this.close('no hello');
  }

  #greeted(payload: Uint8Array): void {
    invariant(this.#state === 'greeting', 'a link handles only one hello');
    const hello = decodeHello(payload, this.#options.self);
    if ('refusal' in hello) {
      this.refuse(hello.refusal);
      return;
    }
    this.identity = hello.identity;
    const refusal = this.#owner.accept(this, hello.identity);
    if (refusal !== null) {
      this.refuse(refusal);
      return;
    }
    clearTimeout(this.#greetingTimer);
    this.#reader.maxBytes = this.#options.maxFrameBytes;
    this.#state = 'up';
    this.upSinceMs = performance.now();
    const { self } = this.#options;
    this.#liveness.isWatched = hello.identity.shard === self.shard;
    if (!this.dialled) this.#queue(FRAME_HELLO, encodeHello(self));
    this.#owner.up(this);
  }

  #queue(type: number, payload: Uint8Array): void {
    writeFrame(this.#queued, type, payload);
    if (type !== FRAME_PING) this.#liveness.sent();
    if (this.#scheduled) return;
    this.#scheduled = true;
    afterCallback(this.#flushTask);
  }

  /** Writes the queued frames now, unless the previous write is still in progress. */
  flush(): void {
    this.#scheduled = false;
    this.#flush();
  }

  /** Frames that are queued while a write is in progress go into the next one. */
  #flush(): void {
    if (this.#writing.length > 0 || this.#state === 'closed') return;
    if (this.#queued.length === 0) {
      if (this.#refusing) this.#stream.end();
      return;
    }
    const writer = this.#queued;
    this.#queued = this.#writing;
    this.#writing = writer;
    this.outputBytes += writer.length;
    if (this.#stream.lend(writer.bytes, writer.length, this.#onTaken)) this.#onTaken();
  }

  #note(reason: string): void {
    if (this.#reason === '') this.#reason = reason;
  }
}
