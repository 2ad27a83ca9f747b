/**
 * Implements a tunnel: one connection between two members that carries the streams (channels) of all clients that the
 * dialing member proxies. A frame is `[type u8][channel u32 LE][value u32 LE]`, and only a data frame has a payload.
 * The frames of one event-loop iteration share a write.
 *
 * Invariants: the connection is always read; channel IDs are not reused, so frames for unknown ones are ignored; all
 * channels close with the connection.
 */
import { ByteWriter } from '#base/bytes.ts';
import { afterInput } from '#node/io/callback-tasks.ts';
import type { Stream, StreamHandler } from '#node/io/transport.ts';
import { Channel, type ChannelHost, FRAME } from './channel.ts';

const HEADER_BYTES = 9;
/** The size of a write, and the unsent output that stops further data. A stream reports `drained` from this size on. */
const WRITE_BYTES = 64 * 1024;
/** Backlogs send at most this many frames in an event-loop iteration. */
const FRAMES_PER_ITERATION = 64;
const TICKS_PER_TIMEOUT = 4;
/** IDs stay small integers. */
const MAX_ID = 2 ** 30;

export interface TunnelOptions {
  /** The tunnel closes after this long without input. */
  readonly silenceMs: number;
  /** Receives the channels that the peer opens. Null on the dialing member. */
  readonly accepted: ((stream: Stream) => void) | null;
  readonly closed: () => void;
}

export class Tunnel implements ChannelHost, StreamHandler {
  readonly #stream: Stream;
  readonly #options: TunnelOptions;
  readonly #channels = new Map<number, Channel>();
  /** The channels with a backlog, in the order of their turns. */
  readonly #scheduled = new Set<Channel>();
  readonly #output = new ByteWriter();
  /** Sent first, so that a worker's close precedes a job that another client added in the same iteration. */
  readonly #closings = new ByteWriter();
  readonly #header = new DataView(new ArrayBuffer(HEADER_BYTES));
  readonly #timer: NodeJS.Timeout;
  readonly #flushTask = (): void => this.#flush();
  /** The accepting member drops input that it reads together with the request for the tunnel. */
  #state: 'unconfirmed' | 'open' | 'closed';
  #headerBytes = 0;
  /** The rest of the current data frame. */
  #missingBytes = 0;
  #lastId = 0;
  #isFlushDue = false;
  #silentTicks = 0;
  #unusedTicks = 0;

  constructor(stream: Stream, options: TunnelOptions) {
    this.#stream = stream;
    this.#options = options;
    this.#state = options.accepted === null ? 'unconfirmed' : 'open';
    this.#timer = setInterval(() => this.#tick(), options.silenceMs / TICKS_PER_TIMEOUT);
    stream.handler = this;
    this.send(FRAME.ping, 0, 0);
  }

  get canOpen(): boolean {
    return this.#state !== 'closed' && this.#lastId < MAX_ID;
  }

  /** Call it only if {@link canOpen} holds. */
  open(): Stream {
    this.#unusedTicks = 0;
    this.send(FRAME.open, ++this.#lastId, 0);
    return this.#add(this.#lastId);
  }

  close(): void {
    this.#write();
    this.#state = 'closed';
    this.#stream.destroy();
  }

  // ChannelHost implementation.

  get isCongested(): boolean {
    return this.#state !== 'open' || this.#stream.pendingBytes >= WRITE_BYTES;
  }

  send(type: number, id: number, value: number): void {
    const writer = type === FRAME.closing ? this.#closings : this.#output;
    writer.uint8(type);
    writer.uint32(id);
    writer.uint32(value);
    this.#flushSoon();
  }

  sendData(id: number, bytes: Uint8Array, start: number, end: number): void {
    this.send(FRAME.data, id, end - start);
    this.#output.raw(bytes, start, end);
    if (this.#output.length >= WRITE_BYTES) this.#write();
  }

  schedule(channel: Channel): void {
    this.#scheduled.add(channel);
    this.#flushSoon();
  }

  remove(channel: Channel): void {
    this.#channels.delete(channel.id);
    this.#scheduled.delete(channel);
  }

  // StreamHandler implementation.

  data(bytes: Uint8Array, start: number, end: number): void {
    const header = this.#header;
    this.#silentTicks = 0;
    for (let at = start; at < end;) {
      if (this.#missingBytes > 0) {
        const count = Math.min(end - at, this.#missingBytes);
        this.#missingBytes -= count;
        this.#channels.get(header.getInt32(1, true))?.receiveData(bytes, at, at + count);
        at += count;
        continue;
      }
      header.setUint8(this.#headerBytes++, bytes[at++]);
      if (this.#headerBytes < HEADER_BYTES) continue;
      this.#headerBytes = 0;
      this.#receive(header.getUint8(0), header.getInt32(1, true), header.getInt32(5, true));
    }
  }

  drained(): void {
    this.#flushSoon();
  }

  ended(): void {
    this.close();
  }

  closed(error: Error | null): void {
    this.#state = 'closed';
    clearInterval(this.#timer);
    const reason = error ?? new Error('the tunnel has closed');
    for (const channel of this.#channels.values()) channel.close(reason);
    this.#options.closed();
  }

  #receive(type: number, id: number, value: number): void {
    if (this.#state === 'unconfirmed') {
      this.#state = 'open';
      this.#flushSoon();
    }
    if (type === FRAME.data) this.#missingBytes = value;
    else if (type === FRAME.open) this.#options.accepted?.(this.#add(id));
    else if (type === FRAME.ping && value === 1) this.send(FRAME.ping, 0, 0);
    else this.#channels.get(id)?.receive(type, value);
  }

  #add(id: number): Channel {
    const channel = new Channel(id, this, this.#stream);
    this.#channels.set(id, channel);
    return channel;
  }

  #flushSoon(): void {
    if (!this.#isFlushDue) afterInput(this.#flushTask);
    this.#isFlushDue = true;
  }

  #flush(): void {
    if (this.#scheduled.size > 0) this.#sendBacklogs();
    this.#write();
    this.#isFlushDue = false;
    if (this.#scheduled.size > 0 && !this.isCongested) this.#flushSoon();
  }

  #sendBacklogs(): void {
    let left = FRAMES_PER_ITERATION;
    for (const channel of this.#scheduled) {
      if (this.isCongested || left === 0) return;
      this.#scheduled.delete(channel);
      channel.sendNext();
      if (channel.pendingBytes > 0) left--;
    }
  }

  #write(): void {
    if (this.#state === 'unconfirmed') return;
    this.#writeFrom(this.#closings);
    this.#writeFrom(this.#output);
  }

  #writeFrom(writer: ByteWriter): void {
    if (writer.length > 0) this.#stream.write(writer.bytes, 0, writer.length);
    writer.clear();
  }

  /** Counting ticks keeps a pause of this member from closing the tunnel. */
  #tick(): void {
    if (this.#options.accepted === null && this.#channels.size === 0) this.#unusedTicks++;
    if (Math.max(++this.#silentTicks, this.#unusedTicks) > TICKS_PER_TIMEOUT) this.close();
    else this.send(FRAME.ping, 0, 1);
  }
}
