/**
 * Encodes the heartbeats and acknowledgments that heartbeat threads exchange. Both have the fixed layout `[term
 * u53][send time in µs u53]`. The highest bit of the time is the sender's busy flag; members of an older version echo
 * it unchanged.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import type { Beat } from './heartbeat-side.ts';

export const BEAT_BYTES = 16;

/** Frame types on heartbeat links. */
export const FRAME_HEARTBEAT = 1;
export const FRAME_ACK = 2;

/** The busy flag. No process runs for this many microseconds. */
const BUSY = 2 ** 52;

const writer = new ByteWriter(BEAT_BYTES);

/** The returned bytes are valid until the next call. */
export function encodeBeat({ term, sentUs, busy }: Beat): Uint8Array {
  writer.clear();
  writer.uint53(term);
  writer.uint53(busy ? sentUs + BUSY : sentUs);
  return writer.written;
}

/** Returns null if the bytes are not a valid output of {@link encodeBeat}. */
export function decodeBeat(bytes: Uint8Array): Beat | null {
  if (bytes.length !== BEAT_BYTES) return null;
  const reader = new ByteReader(bytes);
  const term = reader.uint53();
  const sent = reader.uint53();
  if (!Number.isSafeInteger(term) || !Number.isSafeInteger(sent)) return null;
  const busy = sent >= BUSY;
  return { term, sentUs: busy ? sent - BUSY : sent, busy };
}
