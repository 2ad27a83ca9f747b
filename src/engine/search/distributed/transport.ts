/**
 * Implements calls between members over peer links, which may lose frames. The caller polls while it waits and fetches
 * a large response chunk by chunk, so that responses never fill a link's queue. The callee cancels a call that is no
 * longer polled. A failed call may or may not have run.
 *
 * A frame is a type (u8), the call's ID (u53), an offset (u32), the size of the response (u32) and a body.
 */
import { withCause } from '#protocol/resp/memory-causes.ts';
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { SearchError } from '#engine/search/errors.ts';
import type { SearchHost } from './host.ts';
import type { Job } from './job.ts';
import { encodeResponse } from './messages.ts';

const FRAME = { request: 1, poll: 2, cancel: 3, working: 4, chunk: 5, unknown: 6 } as const;
const HEADER_BYTES = 17;
const CHUNK_BYTES = 256 * 1024;
const POLL_MS = 100;
const MAX_UNANSWERED_POLLS = 10;
const ABANDONED_MS = 3000;
/** The responses in transit may together be this many times as large as the largest result. */
const BUFFERED_RESULTS = 3;
const NO_BYTES: Uint8Array = new Uint8Array(0);
const NO_MEMORY = withCause(
  'search_results',
  'OOM search results exceed the memory limit of the member; request fewer results or fields, or a lower offset',
);

export interface Call {
  readonly id: number;
  readonly memberId: string;
  state: 'pending' | 'complete' | 'failed';
  response: Uint8Array;
  receivedBytes: number;
  polledMs: number;
  unansweredPolls: number;
}

interface IncomingCall {
  readonly job: Job<Uint8Array>;
  response: Uint8Array;
  polledMs: number;
}

type TransportHost = Pick<SearchHost, 'clock' | 'memberId' | 'resultBytes' | 'send' | 'wake'>;

export class Transport {
  readonly #host: TransportHost;
  readonly #serve: (request: Uint8Array) => Job<Uint8Array>;
  readonly #outgoing = new Map<number, Call>();
  /** By the caller's memberId and the call's ID. */
  readonly #incoming = new Map<string, IncomingCall>();
  /** The frames that this member has sent to itself. */
  readonly #loopback: Uint8Array[] = [];
  #bufferedBytes = 0;
  #nextId: number;

  /** @param serve starts the job for a request, whose bytes are valid only during the call. */
  constructor(host: TransportHost, serve: (request: Uint8Array) => Job<Uint8Array>) {
    this.#host = host;
    this.#serve = serve;
    // A response to an earlier process of this member must not match a new call.
    this.#nextId = Math.floor(host.clock.wallMs()) * 1000;
  }

  /** Starts a call. The caller must {@link close} it. */
  call(memberId: string, request: Uint8Array): Call {
    const id = this.#nextId++;
    const polledMs = this.#host.clock.monotonicMs();
    const call: Call = {
      id,
      memberId,
      state: 'pending',
      response: NO_BYTES,
      receivedBytes: 0,
      polledMs,
      unansweredPolls: 0,
    };
    this.#outgoing.set(id, call);
    this.#send(memberId, FRAME.request, id, 0, 0, request);
    return call;
  }

  close({ id, memberId, state, response }: Call): void {
    if (!this.#outgoing.delete(id)) return;
    this.#bufferedBytes -= response.length;
    if (state !== 'complete') this.#send(memberId, FRAME.cancel, id);
  }

  /** Delivers this member's frames to itself, and handles timeouts. */
  run(): void {
    if (this.#outgoing.size + this.#incoming.size + this.#loopback.length === 0) return;
    for (const frame of this.#loopback.splice(0)) this.receive(this.#host.memberId, frame);
    const nowMs = this.#host.clock.monotonicMs();
    for (const call of this.#outgoing.values()) {
      if (call.state !== 'pending' || nowMs - call.polledMs < POLL_MS) continue;
      if (call.unansweredPolls++ === MAX_UNANSWERED_POLLS) call.state = 'failed';
      else this.#poll(call);
    }
    for (const [key, { polledMs }] of this.#incoming) {
      if (nowMs - polledMs > ABANDONED_MS) this.#forget(key);
    }
  }

  receive(from: string, frame: Uint8Array): void {
    const reader = new ByteReader(frame);
    const [type, id, offset, size] = [
      reader.uint8(),
      reader.uint53(),
      reader.uint32(),
      reader.uint32(),
    ];
    const body = frame.subarray(HEADER_BYTES);
    if (type === FRAME.request) this.#accept(from, id, body);
    else if (type === FRAME.poll) this.#answer(from, id, offset);
    else if (type === FRAME.cancel) this.#forget(`${from}/${id}`);
    else {
      const call = this.#outgoing.get(id);
      if (call?.state !== 'pending') return;
      call.unansweredPolls = 0;
      if (type === FRAME.unknown) call.state = 'failed';
      if (type === FRAME.chunk && offset === call.receivedBytes) this.#addChunk(call, size, body);
      this.#host.wake();
    }
  }

  #addChunk(call: Call, size: number, chunk: Uint8Array): void {
    if (call.receivedBytes === 0 && !this.#fits(size)) {
      this.#send(call.memberId, FRAME.cancel, call.id);
      call.response = this.#retain(errorResponse(NO_MEMORY));
      call.state = 'complete';
      return;
    }
    if (call.receivedBytes === 0) call.response = this.#retain(new Uint8Array(size));
    if (size !== call.response.length) return;
    call.response.set(chunk, call.receivedBytes);
    call.receivedBytes += chunk.length;
    if (call.receivedBytes === size) call.state = 'complete';
    else this.#poll(call);
  }

  #poll(call: Call): void {
    call.polledMs = this.#host.clock.monotonicMs();
    this.#send(call.memberId, FRAME.poll, call.id, call.receivedBytes);
  }

  #accept(from: string, id: number, request: Uint8Array): void {
    const key = `${from}/${id}`;
    if (this.#incoming.has(key)) return;
    const job = this.#serve(request);
    const call: IncomingCall = { job, response: NO_BYTES, polledMs: job.startedMs };
    this.#incoming.set(key, call);
    job.onDone = () => {
      const { outcome } = job;
      if (outcome === null || this.#incoming.get(key) !== call) return;
      const response = outcome instanceof SearchError ? errorResponse(outcome.message) : outcome;
      call.response = this.#retain(
        this.#fits(response.length) ? response : errorResponse(NO_MEMORY),
      );
      this.#answer(from, id, 0);
    };
  }

  #answer(to: string, id: number, offset: number): void {
    const key = `${to}/${id}`;
    const call = this.#incoming.get(key);
    if (call === undefined) {
      this.#send(to, FRAME.unknown, id);
      return;
    }
    call.polledMs = this.#host.clock.monotonicMs();
    const { response } = call;
    if (response === NO_BYTES) {
      this.#send(to, FRAME.working, id);
      return;
    }
    const end = offset + CHUNK_BYTES;
    this.#send(to, FRAME.chunk, id, offset, response.length, response.subarray(offset, end));
    if (end >= response.length) this.#forget(key);
  }

  #forget(key: string): void {
    const call = this.#incoming.get(key);
    if (call === undefined) return;
    this.#incoming.delete(key);
    this.#bufferedBytes -= call.response.length;
    call.job.cancel();
  }

  #fits(bytes: number): boolean {
    return this.#bufferedBytes + bytes <= BUFFERED_RESULTS * this.#host.resultBytes;
  }

  #retain(response: Uint8Array): Uint8Array {
    this.#bufferedBytes += response.length;
    return response;
  }

  #send(to: string, type: number, id: number, offset = 0, size = 0, body = NO_BYTES): void {
    const writer = new ByteWriter(HEADER_BYTES + body.length);
    writer.uint8(type);
    writer.uint53(id);
    writer.uint32(offset);
    writer.uint32(size);
    writer.raw(body);
    if (to === this.#host.memberId) {
      this.#loopback.push(writer.written);
      this.#host.wake();
    } else {
      this.#host.send(to, writer.written);
    }
  }
}

function errorResponse(error: string): Uint8Array {
  return encodeResponse({ slots: [], error });
}
