/** What the command thread and a porter tell each other: through the pipes, and by messages of the thread. */
import type { Certificates } from '#node/net/tls-files.ts';

// Both ways: bytes of a client, or for him.
export const BYTES = 0;

// From the porter.
/** A client is there: {@link Opened} as JSON. */
export const OPENED = 1;
/** He will send no more. */
export const ENDED = 2;
/** The kernel has taken what was sent before {@link ASK}. */
export const TAKEN = 3;
/** The last of a connection. */
export const CLOSED = 4;
/** A socket is closed, whether or not a client has come by it; says nothing of a connection. */
export const GONE = 5;

// From the command thread. What they do comes after what was sent before.
export const ASK = 6;
export const PAUSE = 7;
export const RESUME = 8;
export const FINISH = 9;
export const CLOSE = 10;
export const DESTROY = 11;

export interface Opened {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly fd: number;
}

/** What the thread is started with. */
export interface PorterData {
  readonly toCommand: SharedArrayBuffer;
  readonly fromCommand: SharedArrayBuffer;
  /** null: plaintext. */
  readonly tls: Certificates | null;
  readonly clientAuth: 'none' | 'optional' | 'required';
  readonly handshakeTimeoutMs: number;
  readonly closeTimeoutMs: number;
}

/** Has the other thread look at its pipe. */
export const WAKE = 0;

/** Besides {@link WAKE} to a porter. */
export type ToPorter = { readonly socket: unknown } | { readonly use: Certificates };
