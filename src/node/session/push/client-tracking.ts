/**
 * Implements client-side caching (CLIENT TRACKING): records which clients may have cached which keys, and sends them
 * invalidations.
 *
 * Invariants:
 * - Every cached value that has not been invalidated is tracked, either in the table of keys that clients have read
 *   (tracked-keys.ts) or by a BCAST prefix.
 * - An invalidation waits for the commit of the change as a reply does, and is sent after the replies of that commit
 *   (rule W10 in docs/internals/write-path.md). It therefore never arrives before the value that it invalidates.
 * - A connection is sent only the names of keys that its user may read.
 * - When this member steps down or loses its lease, it may miss changes or be unable to report them.
 *   {@link ClientTracking.invalidateAll} then invalidates every client's whole cache.
 */
import { fromLatin1, latin1, scratchLatin1 } from '#base/bytes.ts';
import { KEY_READ } from '#protocol/acl/selector.ts';
import type { User } from '#protocol/acl/users.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { TrackingMode, TrackingState } from '#engine/commands/connection/tracking-mode.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import { HEAP_BYTES_PER_KEY } from '#engine/commands/memory-limits.ts';
import { clientNameOf } from '#storage/keyspace/databases.ts';
import type { ChangeListener } from '#storage/keyspace/watches.ts';
import type { Subscribed } from '#engine/pubsub/subscriptions.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import { LEAVES_AT_ONCE, WAITS_FOR_LEASE } from '#node/session/connection/pending-replies.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Transaction } from '#node/session/transaction.ts';
import { Push } from './push-queue.ts';
import type { PushTarget } from './pushes.ts';
import { TrackedKeys } from './tracked-keys.ts';

interface TrackingHost extends Pick<ShardState, 'keyspace' | 'newestBatch' | 'waitsForCommit'> {
  /** `writer` is the connection whose command is changing keys. */
  readonly runner: {
    readonly writer: TrackingClient | null;
    readonly scripts: { readonly running: boolean };
  };
  readonly sessions: ReadonlyMap<number, TrackingClient>;
}

/** A connection that tracks keys or receives invalidations. */
interface TrackingClient extends PushTarget {
  readonly id: number;
  readonly protocol: 2 | 3;
  readonly authRequired: boolean;
  readonly user: User;
  readonly subscribed: Subscribed;
  readonly transaction: Transaction;
  readonly hasPending: boolean;
  tracking: Tracking | null;
  acceptsPush(): boolean;
  push(push: Push): void;
  abort(): void;
}

/** The channel on which RESP2 connections receive invalidations. */
const CHANNEL = fromLatin1('__redis__:invalidate');
/** Heap memory of a changed key that waits for the broadcast, besides its name. */
const CHANGED_KEY_BYTES = 80;

/** The tracking state of one connection, which exists while tracking is on. */
export class Tracking implements TrackingState {
  readonly mode: TrackingMode;
  caching = false;
  redirectBroken = false;
  /** Memory of the prefixes, in bytes. */
  readonly prefixBytes: number;
  /** The key patterns of the connection's user when it was last checked. */
  keyPatterns: string;

  constructor(mode: TrackingMode, keyPatterns: string) {
    this.mode = mode;
    this.keyPatterns = keyPatterns;
    const prefixes = mode.prefixes ?? [];
    this.prefixBytes = prefixes.reduce((sum, { length }) => sum + length + HEAP_BYTES_PER_KEY, 0);
  }
}

/** The BCAST clients of one key prefix, and its pending invalidations. */
interface Prefix {
  readonly followers: Set<TrackingClient>;
  /** Keys changed in this event-loop iteration, each with the client that changed it last, if any. */
  readonly changed: Map<string, TrackingClient | null>;
  /** Too many keys have changed to list them: followers are sent an invalidation of all keys. */
  overflowed: boolean;
}

const keyPositions = new KeyPositions();
const message = new ReplyWriter();

export class ClientTracking implements ChangeListener {
  readonly keys = new TrackedKeys();
  readonly #host: TrackingHost;
  readonly #sessions = new Set<TrackingClient>();
  readonly #prefixes = new Map<string, Prefix>();
  /** Some prefix has keys that have changed. */
  #anyToBroadcast = false;
  /** Memory of the changed keys of all prefixes, in bytes. */
  #changedBytes = 0;
  /** The batch that the newest of those changes waits for. */
  #broadcastAfter = WAITS_FOR_LEASE;

  constructor(host: TrackingHost) {
    this.#host = host;
  }

  /** The number of connections with tracking on. */
  get size(): number {
    return this.#sessions.size;
  }

  get prefixCount(): number {
    return this.#prefixes.size;
  }

  /** CLIENT TRACKING; null for OFF. */
  track(session: TrackingClient, mode: TrackingMode | null): void {
    if (mode === null) {
      this.leave(session);
      return;
    }
    if (this.#sessions.size === 0) this.#host.keyspace.addChangeListener(this);
    this.#sessions.add(session);
    session.tracking = new Tracking(mode, keyPatternsOf(session));
    for (const prefix of mode.prefixes ?? []) {
      let state = this.#prefixes.get(prefix);
      if (state === undefined) {
        state = { followers: new Set(), changed: new Map(), overflowed: false };
        this.#prefixes.set(prefix, state);
      }
      state.followers.add(session);
    }
  }

  /** Turns tracking off for a connection. */
  leave(session: TrackingClient): void {
    const { tracking } = session;
    if (tracking === null) return;
    session.tracking = null;
    this.#sessions.delete(session);
    for (const name of tracking.mode.prefixes ?? []) {
      const prefix = this.#prefixes.get(name);
      prefix?.followers.delete(session);
      if (prefix?.followers.size === 0) this.#prefixes.delete(name);
    }
    if (this.#sessions.size > 0) return;
    this.keys.clear();
    this.#host.keyspace.removeChangeListener(this);
  }

  /**
   * The connection's user was replaced. If its key patterns differ, it may have cached keys whose invalidations it
   * will not get any more, so its whole cache is invalidated.
   */
  userChanged(session: TrackingClient, tracking: Tracking): void {
    const keyPatterns = keyPatternsOf(session);
    if (keyPatterns === tracking.keyPatterns) return;
    tracking.keyPatterns = keyPatterns;
    if (!readsAnyKey(session)) this.#invalidate(session, null, this.#afterReplies(session));
  }

  /** Records the keys that a tracking connection's command has read. */
  ran(session: TrackingClient, tracking: Tracking, entry: CommandEntry, args: Arguments): void {
    // The keys that a script reads are tracked, not those that it declares.
    if (entry.isReadOnly && entry.looksUpKeys && tracksReads(tracking)) {
      extractKeys(entry.spec, args, keyPositions);
      for (let k = 0; k < keyPositions.count; k++) {
        const at = keyPositions.positions[k];
        this.keys.add(latin1(args.bytes, args.start(at), args.end(at)), session.id);
        this.keepWithinLimit();
      }
    }
    // CLIENT CACHING applies to one command, script or transaction.
    const isNested = session.transaction.open || this.#host.runner.scripts.running;
    if (!isNested && entry.container?.name !== 'client') tracking.caching = false;
  }

  // ChangeListener methods. They are called in the middle of a change and must not access the keyspace.

  changed(storedName: string): void {
    const { runner, sessions } = this.#host;
    // As in Redis, a tracked name covers that key in all databases.
    const key = clientNameOf(storedName);
    if (key === null) return;
    const readers = this.keys.take(key);
    if (readers !== null) {
      for (const id of readers) {
        const session = sessions.get(id);
        const mode = session?.tracking?.mode;
        if (session === undefined || mode === undefined || mode.prefixes !== null) continue;
        if (mode.noLoop && session === runner.writer) continue;
        this.#invalidate(session, [key], this.#changeAwaits);
      }
    }
    for (const [prefix, state] of this.#prefixes) {
      if (!key.startsWith(prefix)) continue;
      if (!state.changed.has(key)) this.#changedBytes += key.length + CHANGED_KEY_BYTES;
      if (this.#changedBytes > this.keys.limitBytes) state.overflowed = true;
      // As in Redis, BCAST with NOLOOP still reports the changes of a client's own script.
      else state.changed.set(key, runner.scripts.running ? null : runner.writer);
      this.#anyToBroadcast = true;
      // A change made by an undo waits for no batch, but other changes in this broadcast may.
      this.#broadcastAfter = Math.max(this.#broadcastAfter, this.#changeAwaits);
    }
  }

  allChanged(isLogged: boolean): void {
    this.keys.clear();
    for (const session of this.#sessions) {
      // An unlogged change must not wait for the open batch, which never commits while it is empty.
      this.#invalidate(session, null, isLogged ? this.#changeAwaits : this.#afterReplies(session));
    }
  }

  /** Queues the invalidations for BCAST clients. Call it once per event-loop iteration, before pushes are released. */
  broadcast(): void {
    if (!this.#anyToBroadcast) return;
    this.#anyToBroadcast = false;
    this.#changedBytes = 0;
    for (const prefix of this.#prefixes.values()) {
      const { followers, changed, overflowed } = prefix;
      if (changed.size === 0 && !overflowed) continue;
      const keys = [...changed.keys()].toSorted((one, other) => (one < other ? -1 : 1));
      for (const session of followers) {
        const noLoop = session.tracking?.mode.noLoop ?? false;
        const invalidated = noLoop ? keys.filter((key) => changed.get(key) !== session) : keys;
        if (overflowed) this.#invalidate(session, null, this.#broadcastAfter);
        else if (invalidated.length > 0)
          this.#invalidate(session, invalidated, this.#broadcastAfter);
      }
      changed.clear();
      prefix.overflowed = false;
    }
    this.#broadcastAfter = WAITS_FOR_LEASE;
  }

  /**
   * Immediately invalidates all client-side caches, because this member may miss changes or be unable to report them.
   * Tracked keys are kept, because values that were read may still be in flight.
   *
   * @param committed the newest committed batch. Replies that wait for a later batch have not been sent.
   */
  invalidateAll(committed: number): void {
    // After a step-down, these changes must not be revealed.
    for (const prefix of this.#prefixes.values()) {
      prefix.changed.clear();
      prefix.overflowed = false;
    }
    this.#changedBytes = 0;
    this.#anyToBroadcast = false;
    this.#broadcastAfter = WAITS_FOR_LEASE;
    for (const session of this.#sessions) {
      const target = this.#targetOf(session);
      if (target === null) {
        // A client whose redirect target is gone can only be invalidated by closing its connection.
        if (session.tracking?.redirectBroken === true) session.abort();
        continue;
      }
      const after = target.pushes?.after ?? LEAVES_AT_ONCE;
      if (target.hasPending && (after === WAITS_FOR_LEASE || after > committed)) {
        // The reply that enables pushes is still pending, so the client does not expect an invalidation yet.
        target.abort();
        session.abort();
        continue;
      }
      const bytes = invalidationOf(target, null);
      target.connection.send(bytes, 0, bytes.length);
    }
  }

  /** The batch that the invalidation for a change made now waits for. */
  get #changeAwaits(): number {
    const { keyspace, waitsForCommit } = this.#host;
    return keyspace.recording && waitsForCommit ? keyspace.openBatch : WAITS_FOR_LEASE;
  }

  /** Evicts tracked keys above the limit and sends invalidations for them. Also call it when the limit changes. */
  keepWithinLimit(): void {
    const { sessions } = this.#host;
    for (let key = this.keys.surplus; key !== null; key = this.keys.surplus) {
      for (const id of this.keys.take(key) ?? []) {
        const session = sessions.get(id);
        if (session === undefined || session.tracking === null) continue;
        this.#invalidate(session, [key], this.#afterReplies(session));
      }
    }
  }

  /** The batch that a push must wait for to follow every reply that the connection may cache. */
  #afterReplies({ output }: TrackingClient): number {
    const { keyspace, newestBatch, waitsForCommit } = this.#host;
    if (!waitsForCommit) return WAITS_FOR_LEASE;
    return Math.max(WAITS_FOR_LEASE, newestBatch, keyspace.awaitedBatch, output.lastBatch);
  }

  /** Queues an invalidation of `keys` (null for all keys) for a connection or its redirect target. */
  #invalidate(session: TrackingClient, keys: readonly string[] | null, awaited: number): void {
    const readable = keys === null ? null : readableKeys(session, keys);
    if (readable?.length === 0) return;
    const target = this.#targetOf(session);
    if (target !== null) {
      if (!target.acceptsPush()) return;
      // A redirect target that may not see a key name must still invalidate that key.
      const hidesAny =
        readable !== null &&
        target !== session &&
        readableKeys(target, readable).length < readable.length;
      target.push(new Push(invalidationOf(target, hidesAny ? null : readable), awaited));
    } else if (session.tracking?.redirectBroken === true && session.protocol === 3) {
      session.push(new Push(brokenRedirect(session.tracking.mode.redirect), awaited));
    }
  }

  /** Returns the connection that receives this connection's invalidations; null if there is none. */
  #targetOf(session: TrackingClient): TrackingClient | null {
    const { tracking } = session;
    const redirect = tracking?.mode.redirect ?? 0;
    if (tracking === null || redirect === 0) return session.protocol === 3 ? session : null;
    const target = this.#host.sessions.get(redirect);
    if (target === undefined || target.ended) {
      tracking.redirectBroken = true;
      return null;
    }
    return target.protocol === 3 || !target.subscribed.empty ? target : null;
  }
}

function readsAnyKey({ authRequired, user }: TrackingClient): boolean {
  return !authRequired && (user.unrestricted || user.selectors.some((one) => one.readsAnyKey));
}

/** The keys that the connection's user may read. */
function readableKeys(session: TrackingClient, keys: readonly string[]): readonly string[] {
  if (readsAnyKey(session)) return keys;
  if (session.authRequired) return [];
  return keys.filter((key) => {
    const bytes = scratchLatin1(key);
    return session.user.selectors.some((one) => one.allowsKey(bytes, 0, key.length, KEY_READ));
  });
}

function keyPatternsOf({ authRequired, user }: TrackingClient): string {
  return authRequired ? '' : user.selectors.map((one) => one.describeKeys()).join(' ');
}

/** Whether the keys read by the current command are tracked. */
function tracksReads({ mode, caching }: Tracking): boolean {
  if (mode.prefixes !== null) return false;
  return mode.reads === 'all' || caching === (mode.reads === 'optin');
}

function invalidationOf({ protocol }: TrackingClient, keys: readonly string[] | null): Uint8Array {
  message.clear();
  message.protocol = protocol;
  if (protocol === 3) {
    message.push(2);
    message.bulkLatin1('invalidate');
  } else {
    message.array(3);
    message.bulkLatin1('message');
    message.bulk(CHANNEL);
  }
  if (keys === null) {
    message.null();
  } else {
    message.array(keys.length);
    for (const key of keys) message.bulkLatin1(key);
  }
  return message.bytes.slice(0, message.length);
}

function brokenRedirect(id: number): Uint8Array {
  message.clear();
  message.protocol = 3;
  message.push(2);
  message.bulkLatin1('tracking-redir-broken');
  message.integer(id);
  return message.bytes.slice(0, message.length);
}
