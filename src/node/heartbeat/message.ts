/**
 * A pulse, and the answer to it, on a link: `[term u53][send time in µs u53]`, always of this size. The highest bit of
 * the time says that the sender is busy; members of an older version send it back as it came.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import type { Beat } from './heartbeat-side.ts';

export const BEAT_BYTES = 16;

/** Frame types on pulse links. */
export const FRAME_PULSE = 1;
export const FRAME_ANSWER = 2;

/** No process lives so many microseconds. */
const BUSY = 2 ** 52;

const writer = new ByteWriter(BEAT_BYTES);

/** Valid until the next call. */
export function encodeBeat({ term, sentUs, busy }: Beat): Uint8Array {
  writer.clear();
  writer.uint53(term);
  writer.uint53(busy ? sentUs + BUSY : sentUs);
  return writer.written;
}

/** null for what {@link encodeBeat} has not written. */
export function decodeBeat(bytes: Uint8Array): Beat | null {
  if (bytes.length !== BEAT_BYTES) return null;
  const reader = new ByteReader(bytes);
  const term = reader.uint53();
  const sent = reader.uint53();
  if (!Number.isSafeInteger(term) || !Number.isSafeInteger(sent)) return null;
  const busy = sent >= BUSY;
  return { term, sentUs: busy ? sent - BUSY : sent, busy };
}
