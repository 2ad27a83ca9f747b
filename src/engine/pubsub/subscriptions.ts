/**
 * Tracks which connections are subscribed to which channels and patterns. Names are Latin-1 strings (one character per
 * byte).
 *
 * Invariant: a connection has a name in its {@link Subscribed} exactly when it is among that name's subscribers here. A
 * name without subscribers is removed.
 */
import { fromLatin1 } from '#base/bytes.ts';
import { tryGlob } from '#base/glob.ts';

/** A cluster-wide channel, a pattern of such channels, or a channel local to the shard that owns its slot. */
export type SubscriptionKind = 'channel' | 'pattern' | 'shard-channel';

/** The estimated memory of a channel or pattern in use, and of each of its subscribers. */
const TOPIC_BYTES = 400;
const SUBSCRIBER_BYTES = 100;

const NO_NAMES: ReadonlySet<string> = new Set();

/** The subscriptions of one connection. */
export class Subscribed {
  readonly #names: Record<SubscriptionKind, Set<string> | null> = {
    channel: null,
    pattern: null,
    'shard-channel': null,
  };

  names(kind: SubscriptionKind): ReadonlySet<string> {
    return this.#names[kind] ?? NO_NAMES;
  }

  /** The count that confirmations report: channels and patterns together, shard channels separately. */
  countFor(kind: SubscriptionKind): number {
    if (kind === 'shard-channel') return this.names(kind).size;
    return this.names('channel').size + this.names('pattern').size;
  }

  get empty(): boolean {
    return this.countFor('channel') + this.countFor('shard-channel') === 0;
  }

  /** Only {@link Subscriptions} may call this. */
  add(kind: SubscriptionKind, name: string): void {
    (this.#names[kind] ??= new Set()).add(name);
  }

  /** Only {@link Subscriptions} may call this. */
  delete(kind: SubscriptionKind, name: string): void {
    this.#names[kind]?.delete(name);
  }
}

export interface Subscriber {
  readonly subscribed: Subscribed;
}

/** A channel or pattern with at least one subscriber. */
export interface Topic<S> {
  readonly name: Uint8Array;
  readonly subscribers: Set<S>;
}

export class Subscriptions<S extends Subscriber> {
  /** The estimated memory of all subscriptions. */
  bytes = 0;
  readonly #topics: Readonly<Record<SubscriptionKind, Map<string, Topic<S>>>> = {
    channel: new Map(),
    pattern: new Map(),
    'shard-channel': new Map(),
  };

  /** Returns false if the subscription already existed. */
  subscribe(subscriber: S, kind: SubscriptionKind, name: string): boolean {
    const { subscribed } = subscriber;
    if (subscribed.names(kind).has(name)) return false;
    const topics = this.#topics[kind];
    let topic = topics.get(name);
    if (topic === undefined) {
      topic = { name: fromLatin1(name), subscribers: new Set() };
      topics.set(name, topic);
      this.bytes += bytesOfTopic(name);
    }
    this.bytes += SUBSCRIBER_BYTES;
    topic.subscribers.add(subscriber);
    subscribed.add(kind, name);
    return true;
  }

  /** Returns false if the subscription did not exist. */
  unsubscribe(subscriber: S, kind: SubscriptionKind, name: string): boolean {
    const topics = this.#topics[kind];
    const topic = topics.get(name);
    if (topic === undefined || !topic.subscribers.delete(subscriber)) return false;
    this.bytes -= SUBSCRIBER_BYTES;
    if (topic.subscribers.size === 0) {
      topics.delete(name);
      this.bytes -= bytesOfTopic(name);
    }
    subscriber.subscribed.delete(kind, name);
    return true;
  }

  /** Removes all subscriptions of a connection. */
  forget(subscriber: S): void {
    const { subscribed } = subscriber;
    for (const kind of ['channel', 'pattern', 'shard-channel'] as const) {
      for (const name of subscribed.names(kind)) this.unsubscribe(subscriber, kind, name);
    }
  }

  /** Estimates the memory of `count` subscriptions to new topics whose names total `nameBytes`. */
  static bytesOf(count: number, nameBytes: number): number {
    return count * (TOPIC_BYTES + SUBSCRIBER_BYTES) + 2 * nameBytes;
  }

  /** The number of channels or patterns that have subscribers. */
  count(kind: SubscriptionKind): number {
    return this.#topics[kind].size;
  }

  topic(kind: SubscriptionKind, name: string): Topic<S> | undefined {
    return this.#topics[kind].get(name);
  }

  topics(kind: SubscriptionKind): Iterable<Topic<S>> {
    return this.#topics[kind].values();
  }

  /**
   * Returns the patterns that match a channel. Allocates nothing if there are no patterns.
   * @param disconnect called for the subscribers of a pattern that is too costly to match, who may miss a message.
   */
  matching(channel: Uint8Array, disconnect: (subscriber: S) => void): readonly Topic<S>[] {
    if (this.#topics.pattern.size === 0) return NO_TOPICS;
    const out: Topic<S>[] = [];
    for (const topic of this.#topics.pattern.values()) {
      const { name } = topic;
      const matches = tryGlob(name, 0, name.length, channel, 0, channel.length);
      if (matches === null) topic.subscribers.forEach(disconnect);
      else if (matches) out.push(topic);
    }
    return out;
  }
}

/** The name is stored twice, as a string and as bytes. */
function bytesOfTopic(name: string): number {
  return TOPIC_BYTES + 2 * name.length;
}

const NO_TOPICS: readonly never[] = [];
