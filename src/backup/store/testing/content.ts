/**
 * Generates test content for stores from a random seed, so that tests can compare large objects without keeping them.
 */
import { createHash } from 'node:crypto';

const STAMP_EVERY = 512;

/** Yields `sizeBytes` in which every 512-byte block is unique, in odd-sized chunks from one reused buffer. */
export async function* noise(seed: number, sizeBytes: number): AsyncIterable<Uint8Array> {
  const buffer = Buffer.alloc(Math.min(sizeBytes, 1_000_003));
  let state = seed;
  for (let i = 0; i < buffer.length; i += 1) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
    buffer[i] = state >>> 24;
  }
  for (let at = 0; at < sizeBytes;) {
    const chunk = buffer.subarray(0, sizeBytes - at);
    for (let i = 0; i + 4 <= chunk.length; i += STAMP_EVERY) chunk.writeUInt32LE(at + i, i);
    yield chunk;
    at += chunk.length;
    // Yield asynchronously, as a real source does.
    await Promise.resolve();
  }
}

// oxlint-disable-next-line require-await -- a source as stores take them
export async function* pieces(...texts: string[]): AsyncIterable<Uint8Array> {
  for (const text of texts) yield Buffer.from(text);
}

export async function textOf(content: AsyncIterable<Uint8Array>): Promise<string> {
  let text = '';
  for await (const piece of content) text += Buffer.from(piece).toString();
  return text;
}

/** Returns the SHA-256 of the content after the first `from` bytes. */
export async function digestOf(content: AsyncIterable<Uint8Array>, from = 0): Promise<string> {
  const hash = createHash('sha256');
  let skip = from;
  for await (const piece of content) {
    hash.update(piece.subarray(skip));
    skip = Math.max(0, skip - piece.length);
  }
  return hash.digest('hex');
}
