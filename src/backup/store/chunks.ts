/** Splits a stream into fixed-size chunks and sends a few of them concurrently, using bounded memory. */
import { type ObjectSize, StoreError } from './store.ts';

/**
 * Yields chunks of `pieceBytes`, each in a buffer from `nextBuffer`. The last one may be smaller, and empty content
 * yields none. Rejects if the content does not have an exact `size`.
 */
export async function* cut(
  content: AsyncIterable<Uint8Array>,
  size: ObjectSize,
  pieceBytes: number,
  nextBuffer: () => Promise<Buffer>,
): AsyncIterable<Buffer> {
  let bytes = 0;
  let buffer: Buffer | null = null;
  let filled = 0;
  for await (const chunk of content) {
    bytes += chunk.length;
    if (typeof size === 'number' && bytes > size) break;
    for (let from = 0; from < chunk.length;) {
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
  if (typeof size === 'number' && bytes !== size) {
    const came = bytes > size ? `more than ${size}` : String(bytes);
    throw new StoreError('Failed', `received ${came} bytes for an object of ${size} bytes`);
  }
  if (buffer !== null) yield buffer.subarray(0, filled);
}

/** Reads a small object into one buffer. */
export async function gather(
  content: AsyncIterable<Uint8Array>,
  sizeBytes: number,
): Promise<Buffer> {
  const whole = Buffer.allocUnsafeSlow(sizeBytes);
  const pieces = cut(content, sizeBytes, sizeBytes, () => Promise.resolve(whole));
  await Array.fromAsync(pieces);
  return whole;
}

/**
 * The memory for buffers, which all uploads of the process share. An upload gets its first buffer even if none is left,
 * because waiting for another upload could stall the snapshot that it reads.
 */
let spareBytes = 96 << 20;

export interface Sending {
  readonly size: ObjectSize;
  readonly pieceBytes: number;
  /** The most buffers of `pieceBytes`. Large pieces get fewer. */
  readonly buffers: number;
  /** Sends one chunk, numbered from 0. The buffer is not reused until the promise settles. */
  readonly send: (piece: Buffer, number: number, signal: AbortSignal) => Promise<void>;
}

/** Sends `content` in chunks. If it rejects, no send is still in flight. */
export async function sendInPieces(
  content: AsyncIterable<Uint8Array>,
  { size, pieceBytes, buffers, send }: Sending,
): Promise<void> {
  const inFlight: Promise<Buffer>[] = [];
  const aborting = new AbortController();
  let made = 0;
  const nextBuffer = async (): Promise<Buffer> => {
    const oldest = made < buffers && pieceBytes <= spareBytes ? undefined : inFlight.shift();
    if (oldest !== undefined) return await oldest;
    spareBytes -= pieceBytes;
    made += 1;
    return Buffer.allocUnsafeSlow(pieceBytes);
  };
  let number = 0;
  try {
    for await (const piece of cut(content, size, pieceBytes, nextBuffer)) {
      const sent = send(piece, number, aborting.signal).then(() => piece);
      // The promise is awaited later. Prevent an unhandled rejection until then.
      sent.catch(() => undefined);
      inFlight.push(sent);
      number += 1;
    }
    await Promise.all(inFlight);
  } catch (error) {
    aborting.abort();
    await Promise.allSettled(inFlight);
    throw error;
  } finally {
    spareBytes += made * pieceBytes;
  }
}
