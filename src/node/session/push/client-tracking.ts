/**
 * Client-side caches (CLIENT TRACKING): who may have cached what, and how he is told that it has changed.
 *
 * Invariants:
 * - a value that a client has, and that is not told to be outdated, is remembered here: in the table of keys, or by the
 *   prefix that he follows;
 * - that a key has changed is told when the change is committed, after the replies of that commit (W10), so that it
 *   never comes before a value that it outdates;
 * - a connection is sent only the names of keys that its user may read;
 * - what was not told when this member stepped down, or lost its lease, is made up for by {@link Caches.forgetAll}.
 */
import { fromLatin1, latin1, passingBytes } from '#base/bytes.ts';
import { KEY_READ } from '#node/acl/selector.ts';
import type { User } from '#node/acl/users.ts';
import type { CommandEntry } from '#node/commands/command-index.ts';
import type { TrackingMode, TrackingState } from '#node/commands/connection/tracking-mode.ts';
import { extractKeys, KeyPositions } from '#node/commands/keys.ts';
import { HEAP_BYTES_PER_KEY } from '#node/commands/memory-limits.ts';
import { ownNameOf } from '#node/keyspace/databases.ts';
import type { ChangeListener } from '#node/keyspace/watches.ts';
import type { Subscribed } from '#node/pubsub/subscriptions.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import { ReplyWriter } from '#node/resp/reply.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Transaction } from '#node/session/transaction.ts';
import { Push } from './push-queue.ts';
import type { PushTarget } from './pushes.ts';
import { TrackedKeys } from './tracked-keys.ts';
import { LEAVES_AT_ONCE, WAITS_FOR_LEASE } from '#node/session/connection/pending-replies.ts';

interface TrackingHost extends Pick<ShardState, 'keyspace' | 'newestBatch' | 'waitsForCommit'> {
  /** `writer` is the connection whose command is changing keys. */
  readonly runner: { readonly writer: TrackingClient | null };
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
  readonly withholding: boolean;
  tracking: Tracking | null;
  acceptsPush(): boolean;
  push(push: Push): void;
  abort(): void;
}

/** Where connections that speak RESP2 are told. */
const CHANNEL = fromLatin1('__redis__:invalidate');
/** Heap memory of a changed key that waits for the broadcast, besides its name. */
const CHANGED_KEY_BYTES = 80;

/** A connection that is told of changes, as long as it is. */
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

/** Those who are told of all keys that begin alike. */
interface Prefix {
  readonly followers: Set<TrackingClient>;
  /** Keys that have changed in this turn, each with who changed it last, if it was a client. */
  readonly changed: Map<string, TrackingClient | null>;
  /** Too many keys have changed to list them: followers are sent an invalidation of all keys. */
  overflowed: boolean;
}

const keyPositions = new KeyPositions();
const message = new ReplyWriter();

export class Caches implements ChangeListener {
  readonly keys = new TrackedKeys();
  readonly #host: TrackingHost;
  readonly #sessions = new Set<TrackingClient>();
  readonly #prefixes = new Map<string, Prefix>();
  /** Some prefix has keys that have changed. */
  #anyToBroadcast = false;
  /** Memory of the changed keys of all prefixes, in bytes. */
  #changedBytes = 0;
  /** What the newest of them waits for. */
  #broadcastAfter = WAITS_FOR_LEASE;

  constructor(host: TrackingHost) {
    this.#host = host;
  }

  /** Connections that are told of changes. */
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

  /** The connection is told of nothing any more. */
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
    if (!readsAnyKey(session)) this.#tell(session, null, this.#afterReplies(session));
  }

  /** A command of a connection that tracks has run. */
  ran(session: TrackingClient, tracking: Tracking, entry: CommandEntry, args: Arguments): void {
    if (entry.isReadOnly && entry.hasKeys && remembers(tracking)) {
      extractKeys(entry.spec, args, keyPositions);
      for (let k = 0; k < keyPositions.count; k++) {
        const at = keyPositions.positions[k];
        this.keys.add(latin1(args.bytes, args.start(at), args.end(at)), session.id);
        this.keepWithinLimit();
      }
    }
    // CLIENT CACHING is about one command, or one transaction
    if (!session.transaction.open && entry.container?.name !== 'client') tracking.caching = false;
  }

  // ChangeListener: called in the middle of a change, when the keyspace must be left alone.

  changed(storedName: string): void {
    const { runner, sessions } = this.#host;
    // as in Redis, a name means the keys of all databases
    const key = ownNameOf(storedName);
    if (key === null) return;
    const readers = this.keys.take(key);
    if (readers !== null) {
      for (const id of readers) {
        const session = sessions.get(id);
        const mode = session?.tracking?.mode;
        if (session === undefined || mode === undefined || mode.prefixes !== null) continue;
        if (mode.noLoop && session === runner.writer) continue;
        this.#tell(session, [key], this.#changeAwaits);
      }
    }
    for (const [prefix, state] of this.#prefixes) {
      if (!key.startsWith(prefix)) continue;
      if (!state.changed.has(key)) this.#changedBytes += key.length + CHANGED_KEY_BYTES;
      if (this.#changedBytes > this.keys.limitBytes) state.overflowed = true;
      else state.changed.set(key, runner.writer);
      this.#anyToBroadcast = true;
      // a change that is taken back waits for nothing, but there may be others
      this.#broadcastAfter = Math.max(this.#broadcastAfter, this.#changeAwaits);
    }
  }

  allChanged(): void {
    this.keys.clear();
    for (const session of this.#sessions) this.#tell(session, null, this.#changeAwaits);
  }

  /** Tells those who follow prefixes; to be called once a turn, before pushes are released. */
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
        const told = noLoop ? keys.filter((key) => changed.get(key) !== session) : keys;
        if (overflowed) this.#tell(session, null, this.#broadcastAfter);
        else if (told.length > 0) this.#tell(session, told, this.#broadcastAfter);
      }
      changed.clear();
      prefix.overflowed = false;
    }
    this.#broadcastAfter = WAITS_FOR_LEASE;
  }

  /**
   * Whoever caches is to forget everything, at once: changes may go on without this member knowing of them, or being
   * able to tell. What is remembered stays: values that were read may still be on their way.
   * @param committed replies that wait for more have not left
   */
  forgetAll(committed: number): void {
    // at a step-down: keys whose changes nobody may hear of any more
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
        // who had somebody to be told by, and has nobody any more, can only learn it this way
        if (session.tracking?.redirectBroken === true) session.abort();
        continue;
      }
      const after = target.pushes?.after ?? LEAVES_AT_ONCE;
      if (target.withholding && (after === WAITS_FOR_LEASE || after > committed)) {
        // it does not know yet that it will be told anything
        target.abort();
        session.abort();
        continue;
      }
      const bytes = invalidationOf(target, null);
      target.connection.send(bytes, 0, bytes.length);
    }
  }

  /** What a push about a change waits for that happens now. */
  get #changeAwaits(): number {
    const { keyspace, waitsForCommit } = this.#host;
    return keyspace.recording && waitsForCommit ? keyspace.openBatch : WAITS_FOR_LEASE;
  }

  /** Keys that are too many are told as if they had changed. To be called when the limit has changed. */
  keepWithinLimit(): void {
    const { sessions } = this.#host;
    for (let key = this.keys.surplus; key !== null; key = this.keys.surplus) {
      for (const id of this.keys.take(key) ?? []) {
        const session = sessions.get(id);
        if (session === undefined || session.tracking === null) continue;
        this.#tell(session, [key], this.#afterReplies(session));
      }
    }
  }

  /** The batch that a push must wait for to follow every reply that the connection may cache. */
  #afterReplies({ output }: TrackingClient): number {
    const { keyspace, newestBatch, waitsForCommit } = this.#host;
    if (!waitsForCommit) return WAITS_FOR_LEASE;
    return Math.max(WAITS_FOR_LEASE, newestBatch, keyspace.awaitedBatch, output.lastIndex);
  }

  /** Tells a connection, or the one that is told in its place, that these keys have changed; null for all. */
  #tell(session: TrackingClient, keys: readonly string[] | null, awaited: number): void {
    const readable = keys === null ? null : readableKeys(session, keys);
    if (readable?.length === 0) return;
    const target = this.#targetOf(session);
    if (target !== null) {
      if (!target.acceptsPush()) return;
      // a redirect target that may not see a name must still invalidate it
      const hidesAny =
        readable !== null &&
        target !== session &&
        readableKeys(target, readable).length < readable.length;
      target.push(new Push(invalidationOf(target, hidesAny ? null : readable), awaited));
    } else if (session.tracking?.redirectBroken === true && session.protocol === 3) {
      session.push(new Push(brokenRedirect(session.tracking.mode.redirect), awaited));
    }
  }

  /** Who is told what concerns this connection; null when nobody can be. */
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
    const bytes = passingBytes(key);
    return session.user.selectors.some((one) => one.allowsKey(bytes, 0, key.length, KEY_READ));
  });
}

function keyPatternsOf({ authRequired, user }: TrackingClient): string {
  return authRequired ? '' : user.selectors.map((one) => one.describeKeys()).join(' ');
}

/** Are the reads of the command that has run remembered? */
function remembers({ mode, caching }: Tracking): boolean {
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
