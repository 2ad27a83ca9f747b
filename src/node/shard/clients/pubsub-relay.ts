/**
 * Relays Pub/Sub messages (PUBLISH, SPUBLISH) to and from other members that may have subscribers. As for local
 * subscribers, an outgoing message is sent only when everything that its command, transaction or script read or changed
 * is committed. Messages keep their order. A step-down discards the unsent ones.
 *
 * Delivery is best effort, as in Redis: a message is dropped and counted if too many messages are waiting for a commit,
 * or if the send queue to a member is full.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { Publisher } from '#node/session/push/publisher.ts';
import { PushQueue } from '#node/session/push/push-queue.ts';
import type { Pushes } from '#node/session/push/pushes.ts';
import type { Peers } from '#node/shard/ports.ts';

const TO_ALL = 1;
const TO_SHARD = 2;
/** The header holds the scope and the length of the channel name. */
const HEADER_BYTES = 5;

/** The memory limit for messages that wait for a commit, on a member with enough memory. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;

export class PubSubRelay {
  /** The number of messages dropped because this queue was full. */
  dropped = 0;
  /** The memory that waiting messages may take on this member. */
  maxBytes = MAX_WAITING_BYTES;
  readonly #pushes: Pushes;
  readonly #peers: Peers;
  readonly #waiting = new PushQueue();

  constructor(pushes: Pushes, peers: Peers) {
    this.#pushes = pushes;
    this.#peers = peers;
  }

  /** Queues a message of the running command. It waits for everything that the unit reads and changes. */
  relay(channel: Uint8Array, payload: Uint8Array, ofShard: boolean): void {
    if (!this.#peers.hasRelayTargets) return;
    const bytes = channel.length + payload.length;
    if (this.#waiting.ownBytes + bytes > Math.min(MAX_WAITING_BYTES, this.maxBytes)) {
      this.dropped++;
      return;
    }
    const writer = new ByteWriter(HEADER_BYTES + bytes);
    writer.uint8(ofShard ? TO_SHARD : TO_ALL);
    writer.block(channel);
    writer.raw(payload);
    this.#waiting.add(this.#pushes.ofUnit(writer.bytes));
  }

  get waiting(): boolean {
    return !this.#waiting.empty;
  }

  /** Sends the messages that wait for at most batch `batch`. */
  release(batch: number): void {
    for (let push = this.#waiting.take(batch); push !== null; push = this.#waiting.take(batch)) {
      this.#peers.relay(push.bytes, push.bytes[0] === TO_SHARD);
    }
  }

  discard(): void {
    this.#waiting.clear();
  }

  /** Delivers a message from another member, which has already waited for its commit. */
  receive(frame: Uint8Array, publisher: Publisher): void {
    const reader = new ByteReader(frame);
    const ofShard = reader.uint8() === TO_SHARD;
    const channel = reader.block();
    publisher.deliver(channel, frame.subarray(reader.at), ofShard, LEAVES_AT_ONCE);
  }
}
