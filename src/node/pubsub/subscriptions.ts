/**
 * Who is subscribed to which channels and patterns. Names are strings of one character a byte.
 *
 * Invariant: a connection has a name in its {@link Subscribed} exactly when it is among that name's subscribers here,
 * and a name without subscribers is gone.
 */
import { fromLatin1 } from '#base/bytes.ts';
import { tryGlob } from '#base/glob.ts';

/** Channels of the whole cluster, patterns of their names, and channels of the shard that owns their slot. */
export type SubscriptionKind = 'channel' | 'pattern' | 'shard-channel';

/** What a channel or pattern in use takes, about, and each of its subscribers. */
const TOPIC_BYTES = 400;
const SUBSCRIBER_BYTES = 100;

const NO_NAMES: ReadonlySet<string> = new Set();

/** What one connection is subscribed to. */
export class Subscribed {
  readonly #names: Record<SubscriptionKind, Set<string> | null> = {
    channel: null,
    pattern: null,
    'shard-channel': null,
  };

  names(kind: SubscriptionKind): ReadonlySet<string> {
    return this.#names[kind] ?? NO_NAMES;
  }

  /** What confirmations count: channels and patterns together, shard channels by themselves. */
  countFor(kind: SubscriptionKind): number {
    if (kind === 'shard-channel') return this.names(kind).size;
    return this.names('channel').size + this.names('pattern').size;
  }

  get empty(): boolean {
    return this.countFor('channel') + this.countFor('shard-channel') === 0;
  }

  /** For {@link Subscriptions} alone. */
  add(kind: SubscriptionKind, name: string): void {
    (this.#names[kind] ??= new Set()).add(name);
  }

  /** For {@link Subscriptions} alone. */
  delete(kind: SubscriptionKind, name: string): void {
    this.#names[kind]?.delete(name);
  }
}

export interface Subscriber {
  readonly subscribed: Subscribed;
}

/** A channel or pattern that somebody is subscribed to. */
export interface Topic<S> {
  readonly name: Uint8Array;
  readonly subscribers: Set<S>;
}

export class Subscriptions<S extends Subscriber> {
  /** What they take, about. */
  bytes = 0;
  readonly #topics: Readonly<Record<SubscriptionKind, Map<string, Topic<S>>>> = {
    channel: new Map(),
    pattern: new Map(),
    'shard-channel': new Map(),
  };

  /** False when it was subscribed already. */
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

  /** False when it was not subscribed. */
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

  /** The connection is subscribed to nothing any more. */
  forget(subscriber: S): void {
    const { subscribed } = subscriber;
    for (const kind of ['channel', 'pattern', 'shard-channel'] as const) {
      for (const name of subscribed.names(kind)) this.unsubscribe(subscriber, kind, name);
    }
  }

  /** What so many new subscriptions with names of so many bytes take, if nobody has them. */
  static bytesOf(count: number, nameBytes: number): number {
    return count * (TOPIC_BYTES + SUBSCRIBER_BYTES) + 2 * nameBytes;
  }

  /** Channels or patterns that somebody is subscribed to. */
  count(kind: SubscriptionKind): number {
    return this.#topics[kind].size;
  }

  topic(kind: SubscriptionKind, name: string): Topic<S> | undefined {
    return this.#topics[kind].get(name);
  }

  topics(kind: SubscriptionKind): Iterable<Topic<S>> {
    return this.#topics[kind].values();
  }

  /** The patterns that fit a channel; without garbage where nobody uses any. */
  matching(channel: Uint8Array): readonly Topic<S>[] {
    if (this.#topics.pattern.size === 0) return NO_TOPICS;
    const out: Topic<S>[] = [];
    for (const topic of this.#topics.pattern.values()) {
      const { name } = topic;
      if (tryGlob(name, 0, name.length, channel, 0, channel.length)) out.push(topic);
    }
    return out;
  }
}

/** The name is there as text and as bytes. */
function bytesOfTopic(name: string): number {
  return TOPIC_BYTES + 2 * name.length;
}

const NO_TOPICS: readonly never[] = [];
