/**
 * Encodes the heartbeats and acknowledgments that heartbeat threads exchange. Both are two 8-byte integers of at most
 * 53 bits: the leader's term, and the leader's send time in microseconds. An acknowledgment is an exact copy of the
 * heartbeat, so it carries the leader's time and flag, not the follower's.
 *
 * Bit 52 of the time is the busy flag. It means that the leader's command thread is, or recently was, in a long
 * event-loop iteration and cannot send Raft messages, so followers tolerate a longer gap in those messages.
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
