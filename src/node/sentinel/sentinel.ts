/**
 * Answers clients of Redis Sentinel: who the primary is, and that it has changed. Everybody may ask, with any password
 * or none: there is nothing to hear but where members are.
 *
 * While there is no primary, questions wait for the next one, for `patienceMs` at most. So a client that asks during a
 * failover is sent to the right place at once.
 */
import { fromLatin1, latin1, utf8 } from '#base/bytes.ts';
import type { Clock } from '#base/clock.ts';
import type { ShardDescriptor } from '#node/cluster/descriptor.ts';
import { messageOf, patternMessageOf } from '#node/pubsub/message.ts';
import { type SubscriptionKind, Subscriptions } from '#node/pubsub/subscriptions.ts';
import type { ClientMemory } from '#node/session/connection/client-memory.ts';
import type { ClientConnection, Clients } from '#node/shard/ports.ts';
import type { ServerFacts } from './answers.ts';
import { SentinelClient } from './sentinel-client.ts';
import { eventsBetween, type ShardView, viewOf } from './shard-view.ts';

export interface SentinelOptions {
  /** What clients call the primary: the name of the cluster. */
  readonly name: string;
  readonly facts: ServerFacts;
  readonly clock: Clock;
  readonly patienceMs: number;
  /** What subscriptions of all clients together may take. */
  readonly maxSubscriptionBytes: number;
  /** The member's account of client memory. */
  readonly clientMemory: ClientMemory;
  readonly descriptor: () => ShardDescriptor;
  /** memberId of the primary; '' while this member knows of none. */
  readonly primary: () => string;
}

/**
 * Clients that lost their connection have another one by then, and are not disturbed on the way: ioredis gives up for
 * good when it is told while it asks. Who subscribes meanwhile knows the new primary already, and is not told.
 */
const TELL_AFTER_MS = 500;
/** Deferred clients that continue at each tick. */
const RESUMED_IN_A_TICK = 4;

interface News {
  readonly dueMs: number;
  readonly client: SentinelClient;
  readonly kind: SubscriptionKind;
  readonly name: string;
  readonly message: Uint8Array;
}

export class Sentinel implements Clients {
  readonly options: SentinelOptions;
  readonly subscriptions = new Subscriptions<SentinelClient>();
  /** Whose question waits for a primary. */
  readonly waiting = new Set<SentinelClient>();
  /** Clients with more requests than are answered in one go, in the order in which they continue. */
  readonly deferred = new Set<SentinelClient>();
  view: ShardView;
  /** What subscribers have heard of, or will have when they have the news. */
  #told: ShardView;
  readonly #news: News[] = [];
  #descriptor: ShardDescriptor;
  #primary: string;

  constructor(options: SentinelOptions) {
    this.options = options;
    this.#descriptor = options.descriptor();
    this.#primary = options.primary();
    this.view = this.#look();
    this.#told = this.view;
  }

  open(connection: ClientConnection): SentinelClient {
    return new SentinelClient(this, connection);
  }

  /** To be called often: looks who is primary, and tells. */
  tick(): void {
    const { options } = this;
    const descriptor = options.descriptor();
    const primary = options.primary();
    if (descriptor !== this.#descriptor || primary !== this.#primary) {
      this.#descriptor = descriptor;
      this.#primary = primary;
      this.view = this.#look();
      if (this.hasPrimary) this.#tell();
    }
    for (const client of this.waiting) client.goOn();
    if (this.deferred.size > 0) this.#resumeDeferred();
    if (this.#news.length > 0) this.#sendNews();
  }

  #resumeDeferred(): void {
    let left = RESUMED_IN_A_TICK;
    for (const client of this.deferred) {
      if (left-- === 0) return;
      this.deferred.delete(client);
      client.resume();
    }
  }

  get hasPrimary(): boolean {
    return this.view.master?.online === true;
  }

  #look(): ShardView {
    const { name, facts } = this.options;
    return viewOf(name, this.#descriptor, facts.self, this.#primary);
  }

  /** Notes who is to hear of what has changed. */
  #tell(): void {
    const events = eventsBetween(this.#told, this.view);
    this.#told = this.view;
    const dueMs = this.options.clock.monotonicMs() + TELL_AFTER_MS;
    for (const [event, text] of events) {
      const channel = fromLatin1(event);
      const payload = utf8(text);
      const topic = this.subscriptions.topic('channel', event);
      for (const client of topic?.subscribers ?? []) {
        const message = messageOf(client.protocol, false, channel, payload);
        this.#news.push({ dueMs, client, kind: 'channel', name: event, message });
      }
      for (const { name, subscribers } of this.subscriptions.matching(channel)) {
        for (const client of subscribers) {
          const message = patternMessageOf(client.protocol, name, channel, payload);
          this.#news.push({ dueMs, client, kind: 'pattern', name: latin1(name), message });
        }
      }
    }
  }

  #sendNews(): void {
    const nowMs = this.options.clock.monotonicMs();
    while (this.#news.length > 0 && this.#news[0].dueMs <= nowMs) {
      const { client, kind, name, message } = this.#news[0];
      this.#news.shift();
      if (client.subscribed.names(kind).has(name)) client.push(message);
    }
  }
}
