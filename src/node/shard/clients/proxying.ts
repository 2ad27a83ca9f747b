/**
 * Proxies clients to the primary in standalone mode. When a client of a replica sends a command that needs the primary,
 * the replica first sends the client its outstanding replies. It then forwards that command and the remaining input to
 * the primary, and relays the connection from then on.
 *
 * The primary treats a proxied client like any other, with two exceptions: it never proxies the client onward, and it
 * closes the connection when it steps down.
 */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { SESSION_BYTES } from '#node/session/connection/client-memory.ts';
import { unsentMemory } from '#node/session/connection/connection.ts';
import { continueAs, profileOf } from '#node/session/connection/profile.ts';
import type { Refusal } from '#node/session/host.ts';
import { Session, type SessionHost } from '#node/session/session.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { MemberPorts } from '#node/shard/options.ts';
import type {
  ClientConnection,
  ClientHandler,
  ForwardedClients,
  UpstreamConnection,
} from '#node/shard/ports.ts';
import { PARK } from '#node/shard/slots/routes.ts';
import type { ServingView } from './serving-view.ts';
import type { MemoryShare, Holdup } from '#node/session/connection/memory-share.ts';

type ProxyMember = Pick<MemberState, 'raft' | 'state'>;
type ProxyHost = SessionHost & Pick<ServingView, 'clock' | 'electing' | 'freshReplica' | 'serve'>;

/** The delay before the next attempt to reach the primary. */
const RETRY_MS = 20;
/** After a change of primary, the old primary has this long to close its proxied connections itself. */
const GRACE_MS = 200;

/**
 * Without a primary the connection is closed, as when a Redis behind Sentinel is down. Clients keep reconnecting,
 * whereas many treat an error reply as fatal (Celery workers exit).
 */
const NO_PRIMARY: Refusal = { kind: 'close' };

const NO_MEMORY: Refusal = { kind: 'error', line: ERRORS.noMemoryToProxy };

/** An attempt to proxy one client. */
interface Attempt {
  readonly sinceMs: number;
  /** The connection to the primary; null between attempts. */
  upstream: UpstreamConnection | null;
  /** The memberId of the target member. */
  to: string;
  isOpen: boolean;
  retryAtMs: number;
}

export class Proxying implements ForwardedClients {
  readonly #member: ProxyMember;
  readonly #host: ProxyHost;
  readonly #ports: MemberPorts;
  /** How long a command waits for a primary. */
  readonly #maxParkedMs: number;
  readonly #attempts = new Map<Session, Attempt>();
  /** The connections that this member is proxying, with the memberId of the member that serves each. */
  readonly #outbound = new Map<UpstreamConnection, string>();
  /** The client memory shares of proxied connections, including those that are still being opened. */
  readonly #shares = new Map<UpstreamConnection, MemoryShare>();
  /** Sessions that other members proxy to this one. */
  readonly #inbound = new Set<Session>();
  /** The leader to which connections are proxied, and since when. */
  #leaderId = '';
  #leaderSinceMs = 0;

  constructor(member: ProxyMember, host: ProxyHost, ports: MemberPorts, maxParkedMs: number) {
    this.#member = member;
    this.#host = host;
    this.#ports = ports;
    this.#maxParkedMs = maxParkedMs;
  }

  /** The number of connections that this member is proxying. */
  get count(): number {
    return this.#outbound.size;
  }

  /** Decides whether a command runs on this member or must be proxied to the primary. See `Router.routeToPrimary`. */
  route(session: Session, entry: CommandEntry): Refusal | null {
    const { state, raft } = this.#member;
    if (state === 'primary') {
      if (this.#attempts.size > 0) this.#cancelAttempt(session);
      return null;
    }
    if (entry.checksRole && !this.#checksPrimary(session, entry)) return null;
    if (state === 'pending') return PARK;
    if (session.readOnly && entry.isReadOnly && this.#host.freshReplica) return null;
    if (raft.leaderId !== '' && raft.leaderId !== raft.id) {
      const hasCapacity =
        this.isProxied(session) || this.#host.clientMemory.hasCapacityFor(SESSION_BYTES);
      if (!hasCapacity) return NO_MEMORY;
      return this.#startProxying(session) ? PARK : NO_PRIMARY;
    }
    return this.#host.electing || raft.leaderId !== '' ? PARK : NO_PRIMARY;
  }

  /** A shard that is without a primary after an election reports each member's own role, which helps to diagnose it. */
  #checksPrimary(session: Session, { fullName }: CommandEntry): boolean {
    const hasPrimary = this.#member.raft.leaderId !== '' || this.#host.electing;
    return hasPrimary && this.#host.node.reportsPrimary?.(fullName, session) === true;
  }

  /** The session is being proxied, so this class is responsible for resuming or closing it. */
  isProxied(session: Session): boolean {
    return this.#attempts.has(session) || this.#inbound.has(session);
  }

  /** Starts or retries proxying a client to the primary. Returns false if attempts have failed for too long. */
  #startProxying(session: Session): boolean {
    if (this.#inbound.has(session)) return true; // It is about to be closed.
    const nowMs = this.#host.clock.monotonicMs();
    let attempt = this.#attempts.get(session);
    if (attempt === undefined) {
      attempt = { sinceMs: nowMs, upstream: null, to: '', isOpen: false, retryAtMs: 0 };
      this.#attempts.set(session, attempt);
    }
    if (attempt.upstream !== null || nowMs < attempt.retryAtMs) return true;
    if (nowMs - attempt.sinceMs > this.#maxParkedMs) {
      this.#attempts.delete(session);
      return false;
    }
    this.#open(session, attempt, nowMs);
    return true;
  }

  /** Called when a session has ended, because the client disconnected or is now proxied. */
  forget(session: Session): void {
    this.#inbound.delete(session);
    this.#cancelAttempt(session);
  }

  #cancelAttempt(session: Session): void {
    const attempt = this.#attempts.get(session);
    if (attempt === undefined) return;
    this.#attempts.delete(session);
    attempt.upstream?.close();
  }

  /**
   * Switches the clients that are ready over to their proxied connections. Call it at the end of an event-loop
   * iteration, after replies have been released.
   */
  turnEnded(): void {
    for (const [session, attempt] of this.#attempts) {
      if (!attempt.isOpen || attempt.upstream === null) continue;
      if (!session.parked || this.#member.state !== 'replica') {
        // The command ran, or will run, on this member after all.
        this.#attempts.delete(session);
        attempt.upstream.close();
        if (session.parked) this.#host.resumeLater(session);
      } else if (session.output.empty && (session.pushes?.empty ?? true)) {
        this.#attempts.delete(session);
        this.#outbound.set(attempt.upstream, attempt.to);
        attempt.upstream.take(session.leave());
        this.#account(attempt.upstream, session.connection);
      }
    }
  }

  tick(nowMs: number): void {
    for (const [session, attempt] of this.#attempts) {
      if (attempt.upstream !== null || nowMs < attempt.retryAtMs || this.#host.electing) continue;
      this.#host.resumeLater(session);
    }
    if (this.#outbound.size > 0) this.#closeOutdated(nowMs);
    for (const share of this.#shares.values()) share.update();
  }

  /** After a step-down, closes the connections proxied to this member once their replies have been sent. */
  closeInbound(): void {
    for (const session of this.#inbound) session.closeAfterPendingReplies();
    this.#inbound.clear();
    this.#ports.wake();
  }

  // ForwardedClients

  get isAccepting(): boolean {
    return !this.#host.clusterMode && this.#member.state === 'primary';
  }

  open(connection: ClientConnection, profile: unknown): ClientHandler {
    const session = new Session(connection, this.#host);
    const handler = this.#host.serve(session);
    this.#inbound.add(session);
    if (!continueAs(session, profile)) {
      session.closeAfterPendingReplies();
      this.#ports.wake();
    }
    return handler;
  }

  #open(session: Session, attempt: Attempt, nowMs: number): void {
    const { leaderId } = this.#member.raft;
    attempt.to = leaderId;

    const upstream =
      this.#ports.forwarder?.open(session.connection, leaderId, profileOf(session, nowMs), {
        opened: () => {
          attempt.isOpen = true;
          this.#ports.wake();
        },
        closed: () => {
          if (upstream !== null) this.#remove(upstream);
          attempt.upstream = null;
          attempt.isOpen = false;
          attempt.retryAtMs = this.#host.clock.monotonicMs() + RETRY_MS;
        },
      }) ?? null;
    attempt.upstream = upstream;
    if (upstream === null) attempt.retryAtMs = nowMs + RETRY_MS;
    else this.#account(upstream, null);
  }

  /** @param client null while the client's session counts its connection. */
  #account(upstream: UpstreamConnection, client: ClientConnection | null): void {
    const share = this.#host.clientMemory.open(
      {
        get bufferBytes(): number {
          return client === null ? 0 : unsentMemory(client) + upstream.memoryBytes;
        },
        get holdup(): Holdup {
          return client !== null && client.bufferedBytes > 0 ? 'client' : 'member';
        },
        // This member does not parse the replies, so any of them may be that of a write.
        awaitsWrite: true,
        noEvict: false,
        waitQueue: null,
        evict: () => upstream.close(),
        resume: () => undefined,
      },
      upstream.fixedBytes + (client?.fixedBytes ?? 0),
    );
    this.#shares.get(upstream)?.close();
    this.#shares.set(upstream, share);
    share.measure();
  }

  #remove(upstream: UpstreamConnection): void {
    this.#outbound.delete(upstream);
    this.#shares.get(upstream)?.close();
    this.#shares.delete(upstream);
  }

  /**
   * Closes connections that are still proxied to a former primary, which may be unreachable and unable to close them.
   */
  #closeOutdated(nowMs: number): void {
    const { leaderId } = this.#member.raft;
    if (leaderId !== this.#leaderId) {
      this.#leaderId = leaderId;
      this.#leaderSinceMs = nowMs;
    }
    if (leaderId === '' || nowMs - this.#leaderSinceMs < GRACE_MS) return;
    for (const [upstream, memberId] of this.#outbound) if (memberId !== leaderId) upstream.close();
  }
}
