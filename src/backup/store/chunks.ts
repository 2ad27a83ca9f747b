/** Cuts what comes into pieces of one size, a few of which are under way at a time. Memory stays flat. */
import { StoreError } from './store.ts';

/**
 * Pieces of `pieceBytes`, the last one maybe smaller; none of nothing. Each is in a buffer that `nextBuffer` gave.
 * Rejects when not `sizeBytes` come.
 */
export async function* cut(
  content: AsyncIterable<Uint8Array>,
  sizeBytes: number,
  pieceBytes: number,
  nextBuffer: () => Promise<Buffer>,
): AsyncIterable<Buffer> {
  let bytes = 0;
  let buffer: Buffer | null = null;
  let filled = 0;
  for await (const chunk of content) {
    bytes += chunk.length;
    if (bytes > sizeBytes) break;
    for (let from = 0; from < chunk.length; ) {
      buffer ??= await nextBuffer();
      const part = chunk.subarray(from, from + pieceBytes - filled);
      buffer.set(part, filled);
      filled += part.length;
      from += part.length;
      if (filled < pieceBytes) continue;
      yield buffer;
      buffer = null;
      filled = 0;
    }
  }
  if (bytes !== sizeBytes) {
    const came = bytes > sizeBytes ? `more than ${sizeBytes}` : String(bytes);
    throw new StoreError('Failed', `${came} bytes came for an object of ${sizeBytes}`);
  }
  if (buffer !== null) yield buffer.subarray(0, filled);
}

/** All of a small object. */
export async function gather(
  content: AsyncIterable<Uint8Array>,
  sizeBytes: number,
): Promise<Buffer> {
  const whole = Buffer.allocUnsafeSlow(sizeBytes);
  const pieces = cut(content, sizeBytes, sizeBytes, () => Promise.resolve(whole));
  await Array.fromAsync(pieces);
  return whole;
}

export interface Sending {
  readonly sizeBytes: number;
  readonly pieceBytes: number;
  /** So many buffers of `pieceBytes` are all the memory that it takes. */
  readonly buffers: number;
  /** Numbers are from 0. The piece is its until the promise has settled. */
  readonly send: (piece: Buffer, number: number, signal: AbortSignal) => Promise<void>;
}

/** Sends `content` in pieces. When it rejects none is under way any more. */
export async function sendInPieces(
  content: AsyncIterable<Uint8Array>,
  { sizeBytes, pieceBytes, buffers, send }: Sending,
): Promise<void> {
  const underWay: Promise<Buffer>[] = [];
  const aborting = new AbortController();
  let made = 0;
  const nextBuffer = async (): Promise<Buffer> => {
    const oldest = made < buffers ? undefined : underWay.shift();
    if (oldest !== undefined) return await oldest;
    made += 1;
    return Buffer.allocUnsafeSlow(pieceBytes);
  };
  let number = 0;
  try {
    for await (const piece of cut(content, sizeBytes, pieceBytes, nextBuffer)) {
      const sent = send(piece, number, aborting.signal).then(() => piece);
      // it is asked for later
      sent.catch(() => undefined);
      underWay.push(sent);
      number += 1;
    }
    await Promise.all(underWay);
  } catch (error) {
    aborting.abort();
    await Promise.allSettled(underWay);
    throw error;
  }
}
