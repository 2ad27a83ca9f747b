/**
 * Emulates Redis Sentinel: reports the primary's address and notifies subscribers when it changes. Any client may
 * connect, with any password or none, because only member addresses are exposed.
 *
 * While there is no primary, requests wait for the next one for up to `primaryWaitMs`. A client that asks during a
 * failover therefore gets the new primary's address in its first reply.
 */
import { fromLatin1, latin1, utf8 } from '#base/bytes.ts';
import type { Clock } from '#base/clock.ts';
import type { ShardDescriptor } from '#protocol/slots/descriptor.ts';
import { type LinksDown, NO_LINKS_DOWN } from '#node/cluster/links-down.ts';
import { messageOf, patternMessageOf } from '#engine/pubsub/message.ts';
import { type SubscriptionKind, Subscriptions } from '#engine/pubsub/subscriptions.ts';
import type { ClientMemory } from '#node/session/connection/client-memory.ts';
import type { ClientConnection, Clients } from '#node/shard/ports.ts';
import type { ServerInfo } from './answers.ts';
import { SentinelClient } from './sentinel-client.ts';
import { eventsBetween, type ShardView, viewOf } from './shard-view.ts';

export interface SentinelOptions {
  /** The master name that clients use, which is the cluster's name. */
  readonly name: string;
  readonly server: ServerInfo;
  readonly clock: Clock;
  readonly linksDown?: () => LinksDown;
  /** Called when a client waits for the next tick. */
  readonly needsTick?: () => void;
  readonly primaryWaitMs: number;
  /** The memory limit for the subscriptions of all clients together. */
  readonly maxSubscriptionBytes: number;
  /** The member's account of client memory. */
  readonly clientMemory: ClientMemory;
  readonly descriptor: () => ShardDescriptor;
  /** Returns the memberId of the primary, or '' if this member knows of none. */
  readonly primary: () => string;
}

/**
 * The delay before subscribers are notified. It lets disconnected clients reconnect first, because ioredis gives up
 * permanently if a notification arrives during its lookup. A client that subscribes in the meantime already knows the
 * new primary and is not notified.
 */
const NOTIFY_DELAY_MS = 500;
/** Deferred clients that continue at each tick. */
const RESUMED_IN_A_TICK = 4;

interface Notification {
  readonly dueMs: number;
  readonly client: SentinelClient;
  readonly kind: SubscriptionKind;
  readonly name: string;
  readonly message: Uint8Array;
}

export class Sentinel implements Clients {
  readonly options: SentinelOptions;
  readonly subscriptions = new Subscriptions<SentinelClient>();
  /** Clients whose request waits for a primary. */
  readonly waiting = new Set<SentinelClient>();
  /** Clients with more requests than are answered in one go, in the order in which they continue. */
  readonly deferred = new Set<SentinelClient>();
  view: ShardView;
  /** The last view for which notifications were queued. */
  #notifiedView: ShardView;
  readonly #notifications: Notification[] = [];
  #descriptor: ShardDescriptor;
  #primary: string;
  #linksDown = NO_LINKS_DOWN;

  constructor(options: SentinelOptions) {
    this.options = options;
    this.#descriptor = options.descriptor();
    this.#primary = options.primary();
    this.view = this.#currentView();
    this.#notifiedView = this.view;
  }

  open(connection: ClientConnection): SentinelClient {
    return new SentinelClient(this, connection);
  }

  /** Detects changes of the primary, resumes waiting clients and sends due notifications. Call it frequently. */
  tick(): void {
    const { options } = this;
    const descriptor = options.descriptor();
    const primary = options.primary();
    const linksDown = options.linksDown?.() ?? NO_LINKS_DOWN;
    if (
      descriptor !== this.#descriptor ||
      primary !== this.#primary ||
      linksDown !== this.#linksDown
    ) {
      this.#linksDown = linksDown;
      this.#descriptor = descriptor;
      this.#primary = primary;
      this.view = this.#currentView();
      if (this.hasPrimary) this.#queueNotifications();
    }
    for (const client of this.waiting) client.retryWaitingRequest();
    if (this.deferred.size > 0) this.#resumeDeferred();
    if (this.#notifications.length > 0) this.#sendNotifications();
  }

  #resumeDeferred(): void {
    this.options.needsTick?.();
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

  #currentView(): ShardView {
    const { name, server } = this.options;
    return viewOf(name, this.#descriptor, server.self, this.#primary, this.#linksDown);
  }

  /** Queues notifications of the changes for the current subscribers. */
  #queueNotifications(): void {
    const events = eventsBetween(this.#notifiedView, this.view);
    this.#notifiedView = this.view;
    const dueMs = this.options.clock.monotonicMs() + NOTIFY_DELAY_MS;
    for (const [event, text] of events) {
      const channel = fromLatin1(event);
      const payload = utf8(text);
      const topic = this.subscriptions.topic('channel', event);
      for (const client of topic?.subscribers ?? []) {
        const message = messageOf(client.protocol, false, channel, payload);
        this.#notifications.push({ dueMs, client, kind: 'channel', name: event, message });
      }
      const patterns = this.subscriptions.matching(channel, (client) => client.evict());
      for (const { name, subscribers } of patterns) {
        for (const client of subscribers) {
          const message = patternMessageOf(client.protocol, name, channel, payload);
          this.#notifications.push({ dueMs, client, kind: 'pattern', name: latin1(name), message });
        }
      }
    }
  }

  #sendNotifications(): void {
    const nowMs = this.options.clock.monotonicMs();
    while (this.#notifications.length > 0 && this.#notifications[0].dueMs <= nowMs) {
      const { client, kind, name, message } = this.#notifications[0];
      this.#notifications.shift();
      if (client.subscribed.names(kind).has(name)) client.push(message);
    }
  }
}
