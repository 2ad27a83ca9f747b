/**
 * Implements one proxied client's stream within a tunnel.
 *
 * A channel buffers no input, so a slow client never blocks the tunnel. A pause stops the sender instead. At most
 * {@link WINDOW_BYTES} arrive after it, and output that the sender may not send stays in the sender's backlog.
 */
import { discardLarge, type SharedBytes } from '#base/bytes.ts';
import { Backlog } from '#node/io/backlog.ts';
import {
  type Endpoint,
  IGNORE_STREAM,
  type Stream,
  type StreamHandler,
} from '#node/io/transport.ts';

/** The frame types. They are part of the peer protocol. */
export const FRAME = {
  /** Belongs to no channel. The value 1 asks for a ping in return. The first one confirms the tunnel. */
  ping: 0,
  open: 1,
  /** The value is the number of bytes that follow. */
  data: 2,
  /** Ends a pause. The value is the number of bytes received since the previous frame of this type. */
  credit: 3,
  pause: 4,
  /** Announces `end`, and overtakes data that is not sent yet. */
  closing: 5,
  end: 6,
  reset: 7,
} as const;

export const WINDOW_BYTES = 256 * 1024;
/** Channels with a backlog take turns with frames of this size. */
const FRAME_BYTES = 32 * 1024;

export interface ChannelHost {
  /** If true, no data may be sent. */
  readonly isCongested: boolean;
  send(type: number, id: number, value: number): void;
  sendData(id: number, bytes: Uint8Array, start: number, end: number): void;
  /** Calls {@link Channel.sendNext} once, never synchronously. */
  schedule(channel: Channel): void;
  remove(channel: Channel): void;
}

export class Channel implements Stream {
  handler: StreamHandler = IGNORE_STREAM;
  readonly id: number;
  readonly fd = -1;
  readonly remote: Endpoint;
  readonly local: Endpoint;
  readonly serverName = '';
  readonly #host: ChannelHost;
  #output: 'open' | 'ending' | 'ended' | 'closed' = 'open';
  #input: 'open' | 'closing' | 'ended' | 'reported' = 'open';
  #backlog: Backlog | null = null;
  #onSent: (() => void)[] | null = null;
  #creditBytes = WINDOW_BYTES;
  #receivedBytes = 0;
  #isPaused = false;
  #isPeerPaused = false;

  constructor(id: number, host: ChannelHost, { remote, local }: Stream) {
    this.remote = remote;
    this.local = local;
    this.id = id;
    this.#host = host;
  }

  hasPeerClosed(): boolean {
    return this.#input !== 'open' || this.#output === 'closed';
  }

  get pendingBytes(): number {
    return this.#backlog === null ? 0 : this.#backlog.pendingBytes;
  }

  get memoryBytes(): number {
    return this.#backlog === null ? 0 : this.#backlog.memoryBytes;
  }

  write(bytes: Uint8Array, start: number, end: number): void {
    const rest = this.#offer(bytes, start, end);
    if (rest < end) this.#backlog?.copy(bytes, rest, end);
  }

  writeOwned(bytes: Uint8Array<ArrayBuffer>): void {
    const rest = this.#offer(bytes, 0, bytes.length);
    if (rest < bytes.length) this.#backlog?.add(bytes, rest, bytes.length, true);
    else discardLarge(bytes);
  }

  writeShared(shared: SharedBytes): void {
    const rest = this.#offer(shared.bytes, 0, shared.bytes.length);
    if (rest < shared.bytes.length) this.#backlog?.share(shared, rest);
  }

  lend(bytes: Uint8Array, length: number): boolean {
    this.write(bytes, 0, length);
    return true;
  }

  peerNames(): undefined {
    // The tunnel's peer was verified when it connected.
  }

  setKeepAlive(): void {
    // The tunnel has its own pings.
  }

  afterSent(onSent: () => void): void {
    if (this.#backlog !== null) (this.#onSent ??= []).push(onSent);
    else if (this.#output !== 'closed') onSent();
  }

  pause(): void {
    if (!this.#isPaused) this.#host.send(FRAME.pause, this.id, 0);
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#giveCredit();
    if (this.#input === 'ended') setImmediate(() => this.#reportEnd());
  }

  end(): void {
    if (this.#output !== 'open') return;
    this.#output = 'ending';
    this.#host.send(FRAME.closing, this.id, 0);
    if (this.#backlog === null) this.#finish();
  }

  destroy(): void {
    if (this.#output !== 'closed') this.#host.send(FRAME.reset, this.id, 0);
    this.close(null);
  }

  // For the tunnel only.

  receiveData(bytes: Uint8Array, start: number, end: number): void {
    this.#receivedBytes += end - start;
    this.handler.data(bytes, start, end);
    if (!this.#isPaused && this.#receivedBytes >= WINDOW_BYTES / 4) this.#giveCredit();
  }

  receive(type: number, value: number): void {
    if (type === FRAME.credit) {
      this.#creditBytes += value;
      this.#isPeerPaused = false;
      if (this.#backlog !== null) this.#host.schedule(this);
    } else if (type === FRAME.pause) {
      this.#isPeerPaused = true;
    } else if (type === FRAME.closing) {
      this.#input = 'closing';
    } else if (type === FRAME.end) {
      this.#input = 'ended';
      this.#reportEnd();
    } else if (type === FRAME.reset) {
      this.close(null);
    }
  }

  /** Sends one frame of the backlog. */
  sendNext(): void {
    const backlog = this.#backlog;
    const chunk = backlog?.first ?? null;
    if (backlog === null || chunk === null || !this.#maySend) return;
    backlog.advance(chunk, this.#sendFrame(chunk.bytes, chunk.start, chunk.end));
    if (backlog.first !== null) {
      this.#host.schedule(this);
      return;
    }
    this.#backlog = null;
    for (const onSent of this.#onSent?.splice(0) ?? []) onSent();
    if (this.#output === 'ending') this.#finish();
    else if (this.#output === 'open') this.handler.drained();
  }

  /** Closes this side only. */
  close(error: Error | null): void {
    if (this.#output === 'closed') return;
    this.#output = 'closed';
    this.#backlog?.clear();
    this.#backlog = null;
    this.#host.remove(this);
    setImmediate(() => this.handler.closed(error));
  }

  get #maySend(): boolean {
    return !this.#isPeerPaused && this.#creditBytes > 0;
  }

  /** Returns the index of the first byte that must be queued, or else `end`. */
  #offer(bytes: Uint8Array, start: number, end: number): number {
    if (this.#output !== 'open') return end;
    if (this.#backlog !== null) return start;
    let at = start;
    // A second frame saves the copy for a whole read from a client's socket.
    while (at < end && at - start <= FRAME_BYTES && this.#maySend && !this.#host.isCongested)
      at = this.#sendFrame(bytes, at, end);
    if (at < end) {
      this.#backlog = new Backlog();
      this.#host.schedule(this);
    }
    return at;
  }

  #sendFrame(bytes: Uint8Array, start: number, end: number): number {
    const count = Math.min(end - start, this.#creditBytes, FRAME_BYTES);
    this.#creditBytes -= count;
    this.#host.sendData(this.id, bytes, start, start + count);
    return start + count;
  }

  #giveCredit(): void {
    this.#host.send(FRAME.credit, this.id, this.#receivedBytes);
    this.#receivedBytes = 0;
  }

  #finish(): void {
    this.#host.send(FRAME.end, this.id, 0);
    this.#output = 'ended';
    if (this.#input === 'reported') this.close(null);
  }

  #reportEnd(): void {
    if (this.#input !== 'ended' || this.#isPaused || this.#output === 'closed') return;
    this.#input = 'reported';
    this.handler.ended();
    if (this.#output === 'ended') this.close(null);
  }
}
