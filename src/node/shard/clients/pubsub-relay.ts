/**
 * Relays Pub/Sub messages (PUBLISH, SPUBLISH and keyspace notifications) to and from other members that may have
 * subscribers. As for local subscribers, an outgoing message is sent only when everything that its command, transaction
 * or script read or changed is committed. Messages keep their order.
 *
 * Invariant: a subscriber that stays connected gets every message. If too many messages wait for a commit, or a step-down
 * discards them, the other members get a loss notice and disconnect the subscribers of that channel.
 */
import { latin1 } from '#base/bytes.ts';
import {
  decodeRelayed,
  encodeLossNotice,
  encodeRelayed,
  lossNoticeFor,
  type Scope,
  TO_SHARD,
} from '#node/cluster/relayed-message.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { Publisher } from '#node/session/push/publisher.ts';
import { Push, PushQueue } from '#node/session/push/push-queue.ts';
import type { Pushes } from '#node/session/push/pushes.ts';
import type { Peers } from '#node/shard/ports.ts';

/** The memory limit for messages that wait for a commit, on a member with enough memory. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;
/** Beyond this number of waiting notices, one notice covers all channels. */
const MAX_NOTICES = 1000;

/**
 * Takes the place of consecutive dropped messages. Its notices are sent in order, because a subscriber that reconnects
 * earlier would get the preceding messages and then miss these.
 */
class Hole extends Push {
  readonly notices = new Map<string, Uint8Array>();
}

export class PubSubRelay {
  /** The number of messages dropped because this queue was full. */
  dropped = 0;
  /** The number of subscribers that were disconnected because they missed a message of another member. */
  disconnected = 0;
  /** The memory that waiting messages may take on this member. */
  maxBytes = MAX_WAITING_BYTES;
  readonly #pushes: Pushes;
  readonly #peers: Peers;
  readonly #clusterMode: boolean;
  readonly #waiting = new PushQueue();
  /** The last element of the queue, if that is a hole. */
  #hole: Hole | null = null;
  #noticeCount = 0;

  constructor(pushes: Pushes, peers: Peers, clusterMode: boolean) {
    this.#pushes = pushes;
    this.#peers = peers;
    this.#clusterMode = clusterMode;
  }

  /**
   * Queues a message of the running command.
   * @param awaited the batch that it waits for. By default, it waits for everything that the unit reads and changes.
   */
  relay(channel: Uint8Array, payload: Uint8Array, scope: Scope, awaited?: number): void {
    const bytes = this.#waiting.ownBytes + channel.length + payload.length;
    if (!this.#peers.hasRelayTargets) {
      // The notice is only counted, so that a member that connects later learns of the loss.
      this.#peers.relay(encodeLossNotice(scope, null));
    } else if (bytes > Math.min(MAX_WAITING_BYTES, this.maxBytes)) {
      this.#drop(channel, scope);
    } else {
      this.#waiting.add(this.#pushes.make(encodeRelayed(scope, channel, payload), awaited));
      this.#hole = null;
    }
  }

  get waiting(): boolean {
    return !this.#waiting.empty;
  }

  /** Sends the messages that wait for at most batch `batch`. */
  release(batch: number): void {
    for (let push = this.#waiting.take(batch); push !== null; push = this.#waiting.take(batch)) {
      if (push instanceof Hole) this.#sendNotices(push);
      else this.#peers.relay(push.bytes);
    }
  }

  /** Discards the unsent messages at a step-down. Their writes may still be committed. */
  discard(): void {
    const waiting = this.#waiting;
    for (let push = waiting.take(Infinity); push !== null; push = waiting.take(Infinity)) {
      if (push instanceof Hole) this.#sendNotices(push);
      else this.#peers.relay(lossNoticeFor(push.bytes));
    }
  }

  /** Handles a loss notice, or a message from another member, which has already waited for its commit. */
  receive(frame: Uint8Array, publisher: Publisher): void {
    const { scope, isLost, channel, payload } = decodeRelayed(frame);
    const ofShard = scope === TO_SHARD;
    if (!isLost && channel !== null) publisher.deliver(channel, payload, ofShard, LEAVES_AT_ONCE);
    // In standalone mode, all publishers and subscribers use the primary, so the loss of a link concerns none of them.
    else if (channel !== null || this.#clusterMode)
      this.disconnected += publisher.disconnect(channel, ofShard);
  }

  #drop(channel: Uint8Array, scope: Scope): void {
    this.dropped++;
    if (this.#hole === null) {
      this.#hole = new Hole(new Uint8Array(0), LEAVES_AT_ONCE);
      this.#waiting.add(this.#hole);
    }
    const { notices } = this.#hole;
    const notice = encodeLossNotice(scope, this.#noticeCount < MAX_NOTICES ? channel : null);
    const key = latin1(notice);
    if (!notices.has(key)) this.#noticeCount++;
    notices.set(key, notice);
  }

  #sendNotices(hole: Hole): void {
    if (hole === this.#hole) this.#hole = null;
    this.#noticeCount -= hole.notices.size;
    for (const notice of hole.notices.values()) this.#peers.relay(notice);
  }
}
