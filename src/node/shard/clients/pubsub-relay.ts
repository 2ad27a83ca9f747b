/**
 * Messages (PUBLISH, SPUBLISH) on their way to members that may have subscribers, and those that come from them. They
 * wait as the pushes to subscribers here do, in the order in which they were published; after a step-down none of
 * before leaves.
 *
 * Best effort, as in Redis: what a link has no room for is dropped and counted.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import type { Publisher } from '#node/session/push/publisher.ts';
import { PushQueue } from '#node/session/push/push-queue.ts';
import type { Pushes } from '#node/session/push/pushes.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { Peers } from '#node/shard/ports.ts';

const TO_ALL = 1;
const TO_SHARD = 2;
/** The scope and the length of the channel. */
const HEADER_BYTES = 5;

/** The limit of messages that wait for a commit, on a member that can afford it. */
const MOST_WAITING_BYTES = 64 * 1024 * 1024;

export class Relays {
  /** Messages that were not sent for want of room here. */
  dropped = 0;
  /** The memory that waiting messages may take on this member. */
  mostBytes = MOST_WAITING_BYTES;
  readonly #pushes: Pushes;
  readonly #peers: Peers;
  readonly #waiting = new PushQueue();

  constructor(pushes: Pushes, peers: Peers) {
    this.#pushes = pushes;
    this.#peers = peers;
  }

  /** By the command that runs: waits for all that its unit reads and changes. */
  relay(channel: Uint8Array, payload: Uint8Array, ofShard: boolean): void {
    if (!this.#peers.relaysToSomebody) return;
    const bytes = channel.length + payload.length;
    if (this.#waiting.ownBytes + bytes > Math.min(MOST_WAITING_BYTES, this.mostBytes)) {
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

  /** Sends what waits for at most `index`. */
  release(index: number): void {
    for (let push = this.#waiting.take(index); push !== null; push = this.#waiting.take(index)) {
      this.#peers.relay(push.bytes, push.bytes[0] === TO_SHARD);
    }
  }

  discard(): void {
    this.#waiting.clear();
  }

  /** Another member relays a message: its commit was awaited there. */
  receive(frame: Uint8Array, publisher: Publisher): void {
    const reader = new ByteReader(frame);
    const ofShard = reader.uint8() === TO_SHARD;
    const channel = reader.block();
    publisher.deliver(channel, frame.subarray(reader.at), ofShard, LEAVES_AT_ONCE);
  }
}
