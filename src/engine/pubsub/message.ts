/** Encodes Pub/Sub messages and subscription confirmations as RESP2 or RESP3. */
import { copyBytes, viewOf } from '#base/copy.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import type { SubscriptionKind } from './subscriptions.ts';

/** The command name prefix of each subscription kind. */
const PREFIX: Readonly<Record<SubscriptionKind, string>> = {
  channel: '',
  pattern: 'p',
  'shard-channel': 's',
};
const writer = new ReplyWriter();

/**
 * V8 is slow to allocate a typed array with its own buffer of more than 64 bytes. Messages up to this length are
 * therefore views of a shared buffer. That buffer is small, because one message for a slow subscriber keeps all of it
 * alive.
 */
const MAX_SHARED_BYTES = 256;
const SHARED_BYTES = 1024;
/** A larger message keeps the buffer that it was written into. */
const UNCOPIED_BYTES = 1024 * 1024;
let shared = new Uint8Array(SHARED_BYTES);
let sharedEnd = 0;

/** `message channel payload`, or `smessage …` of a shard channel. */
export function messageOf(
  protocol: 2 | 3,
  ofShard: boolean,
  channel: Uint8Array,
  payload: Uint8Array,
): Uint8Array {
  writer.protocol = protocol;
  writer.push(3);
  writer.bulkLatin1(ofShard ? 'smessage' : 'message');
  return finished(channel, payload);
}

/** `pmessage pattern channel payload`. */
export function patternMessageOf(
  protocol: 2 | 3,
  pattern: Uint8Array,
  channel: Uint8Array,
  payload: Uint8Array,
): Uint8Array {
  writer.protocol = protocol;
  writer.push(4);
  writer.bulkLatin1('pmessage');
  writer.bulk(pattern);
  return finished(channel, payload);
}

function finished(channel: Uint8Array, payload: Uint8Array): Uint8Array {
  writer.bulk(channel);
  writer.bulk(payload);
  const { length } = writer;
  if (length > UNCOPIED_BYTES) return writer.takeTail(0);
  const bytes = length > MAX_SHARED_BYTES ? writer.copy() : copyToShared(length);
  writer.clear();
  return bytes;
}

function copyToShared(length: number): Uint8Array {
  if (sharedEnd + length > SHARED_BYTES) {
    shared = new Uint8Array(SHARED_BYTES);
    sharedEnd = 0;
  }
  const start = sharedEnd;
  sharedEnd += length;
  copyBytes(viewOf(shared), start, viewOf(writer.bytes), 0, length);
  return shared.subarray(start, sharedEnd);
}

/**
 * Writes the confirmation of a subscribe or unsubscribe: `subscribe channel count`. `name` is null if there was no
 * subscription to end.
 */
export function writeConfirmation(
  reply: ReplyWriter,
  kind: SubscriptionKind,
  subscribed: boolean,
  name: Uint8Array | null,
  count: number,
): void {
  reply.push(3);
  reply.bulkLatin1(PREFIX[kind] + (subscribed ? 'subscribe' : 'unsubscribe'));
  if (name === null) reply.null();
  else reply.bulk(name);
  reply.integer(count);
}

/**
 * Encodes the unsolicited `sunsubscribe` that a subscriber receives when the slot of its shard channel has migrated.
 */
export function lostChannelOf(protocol: 2 | 3, channel: Uint8Array, count: number): Uint8Array {
  writer.protocol = protocol;
  writeConfirmation(writer, 'shard-channel', false, channel, count);
  const bytes = writer.copy();
  writer.clear();
  return bytes;
}
