/**
 * Encodes the Pub/Sub messages that members relay to each other, as `[scope u8][channel as a block][payload]`.
 *
 * A *loss notice* takes the place of messages that cannot be relayed. Its receiver disconnects the subscribers that miss
 * them. It has the same layout, with a flag in the scope and without a payload.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';

/** PUBLISH: a channel on all data members. */
export const TO_ALL = 1;
/** SPUBLISH: a shard channel on the data members of this shard. */
export const TO_SHARD = 2;
/** A keyspace notification: a channel on the data members of this shard. */
export const TO_REPLICAS = 3;
export type Scope = typeof TO_ALL | typeof TO_SHARD | typeof TO_REPLICAS;

const IS_LOST = 0x80;
/** In a notice: the channel is unknown. */
const ANY_CHANNEL = 0x40;
const HEADER_BYTES = 5;
/** A notice omits a longer channel name. */
const MAX_NOTICE_CHANNEL_BYTES = 1024;
const EMPTY = new Uint8Array(0);

export interface RelayedMessage {
  readonly scope: Scope;
  readonly isLost: boolean;
  /** Null in a notice for all channels of the scope. */
  readonly channel: Uint8Array | null;
  readonly payload: Uint8Array;
}

export function encodeRelayed(scope: number, channel: Uint8Array, payload: Uint8Array): Uint8Array {
  const writer = new ByteWriter(HEADER_BYTES + channel.length + payload.length);
  writer.uint8(scope);
  writer.block(channel);
  writer.raw(payload);
  return writer.written;
}

export function encodeLossNotice(scope: Scope, channel: Uint8Array | null): Uint8Array {
  return channel === null || channel.length > MAX_NOTICE_CHANNEL_BYTES
    ? encodeRelayed(scope | IS_LOST | ANY_CHANNEL, EMPTY, EMPTY)
    : encodeRelayed(scope | IS_LOST, channel, EMPTY);
}

/** Returns the notice that replaces an encoded message. */
export function lossNoticeFor(bytes: Uint8Array): Uint8Array {
  const { scope, channel } = decodeRelayed(bytes);
  return encodeLossNotice(scope, channel);
}

export function isLossNotice(bytes: Uint8Array): boolean {
  return (bytes[0] & IS_LOST) !== 0;
}

export function scopeOf(bytes: Uint8Array): Scope {
  return (bytes[0] & ~(IS_LOST | ANY_CHANNEL)) as Scope;
}

/** The channel and the payload are views of `bytes`. */
export function decodeRelayed(bytes: Uint8Array): RelayedMessage {
  const reader = new ByteReader(bytes);
  const flags = reader.uint8();
  const channel = reader.block();
  return {
    scope: scopeOf(bytes),
    isLost: isLossNotice(bytes),
    channel: (flags & ANY_CHANNEL) === 0 ? channel : null,
    payload: bytes.subarray(reader.at),
  };
}
