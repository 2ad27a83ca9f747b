/**
 * Delivers Pub/Sub messages to this member's subscribers and relays them to other members. A message is encoded once
 * per protocol version, regardless of the number of subscribers.
 */
import { latin1 } from '#base/bytes.ts';
import { messageOf, patternMessageOf } from '#engine/pubsub/message.ts';
import { Subscriptions, type Topic } from '#engine/pubsub/subscriptions.ts';
import type { Subscriber } from '#engine/pubsub/subscriptions.ts';
import { type Scope, TO_ALL, TO_REPLICAS, TO_SHARD } from '#node/cluster/relayed-message.ts';
import type { Push } from './push-queue.ts';
import type { Pushes } from './pushes.ts';

/** A subscribed connection. */
export interface Listener extends Subscriber {
  readonly protocol: 2 | 3;
  acceptsPush(): boolean;
  push(push: Push): void;
  dropShardChannel(name: Uint8Array): void;
  abort(): void;
  kill(): void;
}

/**
 * Sends a message to all other members, or only to those of this shard. It waits for the same batch as the local
 * pushes.
 */
export type Relay = (
  channel: Uint8Array,
  payload: Uint8Array,
  scope: Scope,
  awaited?: number,
) => void;

/** The channel of client-side caching. Its messages come only from this member. */
const INVALIDATIONS = '__redis__:invalidate';

function kill(listener: Listener): void {
  listener.kill();
}

export class Publisher {
  readonly subscriptions = new Subscriptions<Listener>();
  readonly #pushes: Pushes;
  readonly #relay: Relay;
  readonly #maxBytes: number;

  /** @param maxBytes the memory limit for all subscriptions. */
  constructor(pushes: Pushes, relay: Relay, maxBytes: number) {
    this.#pushes = pushes;
    this.#relay = relay;
    this.#maxBytes = maxBytes;
  }

  hasCapacity(count: number, nameBytes: number): boolean {
    return this.subscriptions.bytes + Subscriptions.bytesOf(count, nameBytes) <= this.#maxBytes;
  }

  /**
   * Implements PUBLISH and SPUBLISH. The message waits for everything that the running unit reads and changes, and for
   * the earlier writes of its connection. Returns the number of matching subscriptions on this member.
   */
  publish(channel: Uint8Array, payload: Uint8Array, ofShard: boolean): number {
    this.#relay(channel, payload, ofShard ? TO_SHARD : TO_ALL);
    return this.deliver(channel, payload, ofShard);
  }

  /**
   * Delivers a message to this member's subscribers only.
   *
   * @param awaited the batch that the message waits for (see {@link Push}). If omitted, it waits as in {@link publish}.
   */
  deliver(channel: Uint8Array, payload: Uint8Array, ofShard: boolean, awaited?: number): number {
    const { subscriptions } = this;
    const topic = subscriptions.topic(ofShard ? 'shard-channel' : 'channel', latin1(channel));
    let receivers = 0;
    if (topic !== undefined) {
      const encode = (protocol: 2 | 3): Uint8Array =>
        messageOf(protocol, ofShard, channel, payload);
      receivers += this.#give(topic, encode, awaited);
    }
    if (ofShard) return receivers;
    for (const pattern of subscriptions.matching(channel, kill)) {
      const encode = (protocol: 2 | 3): Uint8Array =>
        patternMessageOf(protocol, pattern.name, channel, payload);
      receivers += this.#give(pattern, encode, awaited);
    }
    return receivers;
  }

  /** Sends a keyspace notification to the shard's other data members. `awaited` is as in {@link deliver}. */
  relayEvent(channel: Uint8Array, payload: Uint8Array, awaited?: number): void {
    this.#relay(channel, payload, TO_REPLICAS, awaited);
  }

  /**
   * Disconnects the subscribers that have missed a message, and returns their number.
   * @param channel null if it is unknown.
   */
  disconnect(channel: Uint8Array | null, ofShard: boolean): number {
    const { subscriptions } = this;
    const kind = ofShard ? 'shard-channel' : 'channel';
    const topics =
      channel === null
        ? [...subscriptions.topics(kind)].filter(({ name }) => latin1(name) !== INVALIDATIONS)
        : [subscriptions.topic(kind, latin1(channel)) ?? []].flat();
    const patterns = () =>
      channel === null ? subscriptions.topics('pattern') : subscriptions.matching(channel, kill);
    const affected = new Set(
      [...topics, ...(ofShard ? [] : patterns())].flatMap(({ subscribers }) => [...subscribers]),
    );
    for (const subscriber of affected) subscriber.abort();
    return affected.size;
  }

  /** Unsubscribes and notifies the subscribers of shard channels whose slots have migrated to another shard. */
  slotsLeft(isGone: (channel: Uint8Array) => boolean): void {
    const { subscriptions } = this;
    for (const { name, subscribers } of subscriptions.topics('shard-channel')) {
      if (isGone(name)) for (const subscriber of subscribers) subscriber.dropShardChannel(name);
    }
  }

  #give(
    { subscribers }: Topic<Listener>,
    encode: (protocol: 2 | 3) => Uint8Array,
    awaited: number | undefined,
  ): number {
    let inResp2: Push | null = null;
    let inResp3: Push | null = null;
    for (const subscriber of subscribers) {
      if (!subscriber.acceptsPush()) continue;
      if (subscriber.protocol === 2) {
        subscriber.push((inResp2 ??= this.#pushes.make(encode(2), awaited)));
      } else {
        subscriber.push((inResp3 ??= this.#pushes.make(encode(3), awaited)));
      }
    }
    return subscribers.size;
  }
}
