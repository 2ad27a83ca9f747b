/**
 * Writes and parses the frames of a peer link, the connection between two members: `[payload length u32 LE][type
 * u8][payload]`.
 *
 * Types 1 to 239 carry the shard's messages, such as Raft and gossip (`#node/shard/ports.ts`). Types 0 and 240 to 255
 * are reserved for the link itself, such as its handshake and pings.
 */
import { ByteWriter } from '#base/bytes.ts';

export const FRAME_HELLO = 0;
/** Sent instead of a hello to make the connection a tunnel (tunnel/tunnel.ts). */
export const FRAME_TUNNEL = 250;
/** Asks the peer to check all its links (liveness.ts). */
export const FRAME_ALARM = 251;
/** Has no content, so the peer only acknowledges it with a ping. */
export const FRAME_PING_REQUEST = 252;
/**
 * Sent instead of a hello to open a proxied client connection (proxy-handshake.ts). An empty frame of this type accepts
 * it.
 */
export const FRAME_CLIENT = 253;
/** Carries the reason for closing the link, in UTF-8. */
export const FRAME_REFUSED = 254;
export const FRAME_PING = 255;

export const FRAME_HEADER_BYTES = 5;

/** Appends a frame to `into`. */
export function writeFrame(into: ByteWriter, type: number, payload: Uint8Array): void {
  into.uint32(payload.length);
  into.uint8(type);
  into.raw(payload);
}

/**
 * Splits a byte stream into frames. A delivered payload is a view of the input or of the reader's own buffer, and is
 * valid only during the call.
 */
export class FrameReader {
  /** The largest accepted payload. The link raises it after the hello. */
  maxBytes: number;
  readonly #onFrame: (type: number, payload: Uint8Array) => void;
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES);
  #headerBytes = 0;
  /** The payload length of the current frame, once its header is complete. */
  #length = 0;
  /** The part of the payload received so far, if it arrives in several reads. */
  readonly #part = new ByteWriter();
  #stopped = false;

  constructor(maxBytes: number, onFrame: (type: number, payload: Uint8Array) => void) {
    this.maxBytes = maxBytes;
    this.#onFrame = onFrame;
  }

  /** Stops delivering frames, including those remaining in the current `push`. */
  stop(): void {
    this.#stopped = true;
    this.#part.clear();
  }

  /** Parses bytes[start, end). Returns false if a frame exceeds the limit; the link must then be closed. */
  push(bytes: Uint8Array, start: number, end: number): boolean {
    let at = start;
    while (at < end && !this.#stopped) {
      while (this.#headerBytes < FRAME_HEADER_BYTES) {
        if (at === end) return true;
        this.#header[this.#headerBytes++] = bytes[at++];
        if (this.#headerBytes < FRAME_HEADER_BYTES) continue;
        this.#length = lengthIn(this.#header);
        if (this.#length > this.maxBytes) return false;
      }
      const stop = Math.min(end, at + this.#length - this.#part.length);
      if (stop - at === this.#length) {
        this.#deliver(bytes.subarray(at, stop));
      } else {
        if (this.#part.length === 0) this.#part.reserve(this.#length);
        this.#part.raw(bytes, at, stop);
        if (this.#part.length < this.#length) return true;
        this.#deliver(this.#part.written);
        this.#part.clear();
      }
      at = stop;
    }
    return true;
  }

  #deliver(payload: Uint8Array): void {
    this.#headerBytes = 0;
    this.#onFrame(this.#header[4], payload);
  }
}

function lengthIn(header: Uint8Array): number {
  return (header[0] | (header[1] << 8) | (header[2] << 16) | (header[3] << 24)) >>> 0;
}
