/**
 * Clients of a plain cluster whose commands only the primary can run. At any other member such a client is led to the
 * primary, with all that he has sent, when all that he was answered here has left; from then on his connection passes
 * by. At the primary he is a client like others, but for two things: he is never led on, and he is closed when this
 * member is not the primary any more.
 */
import type { CommandEntry } from '#node/commands/command-index.ts';
import { ERRORS } from '#node/resp/errors.ts';
import {
  connectionBytes,
  type MemoryShare,
  PROXIED_CONNECTION_BYTES,
} from '#node/session/connection/client-memory.ts';
import { unsentMemory } from '#node/session/connection/connection.ts';
import type { Refusal } from '#node/session/host.ts';
import { continueAs, profileOf } from '#node/session/connection/profile.ts';
import { Session, type SessionHost } from '#node/session/session.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { MemberPorts } from '#node/shard/options.ts';
import type { ClientConnection, ClientHandler, ForwardedClients, Way } from '#node/shard/ports.ts';
import { PARK } from '#node/shard/slots/routes.ts';
import type { ClientsState } from './clients-state.ts';

type ProxyMember = Pick<MemberState, 'raft' | 'state'>;
type ProxyHost = SessionHost & Pick<ClientsState, 'clock' | 'electing' | 'freshReplica' | 'serve'>;

/** Another attempt is made after so long. */
const RETRY_MS = 20;
/** After a change of primary connections to the former one have so long to be closed by it. */
const GRACE_MS = 200;

/**
 * As where a Redis that Sentinel looks after is down. Programs connect again for as long as it takes; an error in reply
 * is a fault of their own to them, at which workers of Celery end.
 */
const NO_PRIMARY: Refusal = { kind: 'close' };

const NO_MEMORY: Refusal = { kind: 'error', line: ERRORS.noMemoryToProxy };

/** A client on his way. */
interface Attempt {
  readonly sinceMs: number;
  /** Null between two tries. */
  way: Way | null;
  /** memberId of the member that it leads to. */
  to: string;
  isOpen: boolean;
  retryAtMs: number;
}

export class Forwards implements ForwardedClients {
  readonly #member: ProxyMember;
  readonly #host: ProxyHost;
  readonly #ports: MemberPorts;
  /** For how long a command waits for a primary. */
  readonly #mostParkedMs: number;
  readonly #attempts = new Map<Session, Attempt>();
  /** Clients that pass by, with the memberId of who serves them. */
  readonly #passing = new Map<Way, string>();
  /** The account entries of proxied connections, including those that are still being opened. */
  readonly #shares = new Set<MemoryShare>();
  /** Clients here that others pass on. */
  readonly #guests = new Set<Session>();
  /** The leader that those who pass by are led to, and since when. */
  #leaderId = '';
  #leaderSinceMs = 0;

  constructor(member: ProxyMember, host: ProxyHost, ports: MemberPorts, mostParkedMs: number) {
    this.#member = member;
    this.#host = host;
    this.#ports = ports;
    this.#mostParkedMs = mostParkedMs;
  }

  /** Connections that pass by. */
  get count(): number {
    return this.#passing.size;
  }

  /** Whether the primary, which is another member, is to run this command; see `Router.leadOn`. */
  judge(session: Session, { isReadOnly }: CommandEntry): Refusal | null {
    const { state, raft } = this.#member;
    if (state === 'primary') {
      if (this.#attempts.size > 0) this.#stay(session);
      return null;
    }
    if (state === 'pending') return PARK;
    if (session.readOnly && isReadOnly && this.#host.freshReplica) return null;
    if (raft.leaderId !== '' && raft.leaderId !== raft.id) {
      const hasRoom =
        this.isLed(session) || this.#host.clientMemory.hasRoomFor(PROXIED_CONNECTION_BYTES);
      if (!hasRoom) return NO_MEMORY;
      return this.#lead(session) ? PARK : NO_PRIMARY;
    }
    return this.#host.electing || raft.leaderId !== '' ? PARK : NO_PRIMARY;
  }

  /** He is on his way, and goes on by what is done here. */
  isLed(session: Session): boolean {
    return this.#attempts.has(session) || this.#guests.has(session);
  }

  /** Leads the client to the primary, or tries it again later; false when that has been tried for too long. */
  #lead(session: Session): boolean {
    if (this.#guests.has(session)) return true; // he is about to be closed
    const nowMs = this.#host.clock.monotonicMs();
    let attempt = this.#attempts.get(session);
    if (attempt === undefined) {
      attempt = { sinceMs: nowMs, way: null, to: '', isOpen: false, retryAtMs: 0 };
      this.#attempts.set(session, attempt);
    }
    if (attempt.way !== null || nowMs < attempt.retryAtMs) return true;
    if (nowMs - attempt.sinceMs > this.#mostParkedMs) {
      this.#attempts.delete(session);
      return false;
    }
    this.#open(session, attempt, nowMs);
    return true;
  }

  /** The session is over: he has gone, or was led on. */
  forget(session: Session): void {
    this.#guests.delete(session);
    this.#stay(session);
  }

  #stay(session: Session): void {
    const attempt = this.#attempts.get(session);
    if (attempt === undefined) return;
    this.#attempts.delete(session);
    attempt.way?.close();
  }

  /** Call at the end of a turn, when replies have been released: who may be led on is. */
  turnEnded(): void {
    for (const [session, attempt] of this.#attempts) {
      if (!attempt.isOpen || attempt.way === null) continue;
      if (!session.parked || this.#member.state !== 'replica') {
        // it was run here after all, or will be
        this.#attempts.delete(session);
        attempt.way.close();
        if (session.parked) this.#host.resumeLater(session);
      } else if (session.output.empty && (session.pushes?.empty ?? true)) {
        this.#attempts.delete(session);
        this.#passing.set(attempt.way, attempt.to);
        attempt.way.take(session.leave());
      }
    }
  }

  tick(nowMs: number): void {
    for (const [session, attempt] of this.#attempts) {
      if (attempt.way !== null || nowMs < attempt.retryAtMs || this.#host.electing) continue;
      this.#host.resumeLater(session);
    }
    if (this.#passing.size > 0) this.#closeOutdated(nowMs);
    for (const share of this.#shares) share.update();
  }

  /** This member is not the primary any more. What was answered still leaves. */
  closeGuests(): void {
    for (const session of this.#guests) {
      session.closeAfterReply();
      this.#host.awaitTurn(session);
    }
    this.#guests.clear();
    this.#ports.wake();
  }

  // ForwardedClients

  get areTaken(): boolean {
    return !this.#host.clusterMode && this.#member.state === 'primary';
  }

  open(connection: ClientConnection, profile: unknown): ClientHandler {
    const session = new Session(connection, this.#host, PROXIED_CONNECTION_BYTES);
    const handler = this.#host.serve(session);
    this.#guests.add(session);
    if (!continueAs(session, profile)) {
      session.closeAfterReply();
      this.#host.awaitTurn(session);
      this.#ports.wake();
    }
    return handler;
  }

  #open(session: Session, attempt: Attempt, nowMs: number): void {
    const { leaderId } = this.#member.raft;
    attempt.to = leaderId;
    let share: MemoryShare | null = null;
    const way =
      this.#ports.forwarder?.open(session.connection, leaderId, profileOf(session, nowMs), {
        opened: () => {
          attempt.isOpen = true;
          this.#ports.wake();
        },
        closed: () => {
          if (way !== null) this.#passing.delete(way);
          if (share !== null) this.#shares.delete(share);
          share?.close();
          attempt.way = null;
          attempt.isOpen = false;
          attempt.retryAtMs = this.#host.clock.monotonicMs() + RETRY_MS;
        },
      }) ?? null;
    attempt.way = way;
    if (way === null) attempt.retryAtMs = nowMs + RETRY_MS;
    else share = this.#account(session.connection, way);
  }

  #account(connection: ClientConnection, way: Way): MemoryShare {
    const passing = this.#passing;
    const share = this.#host.clientMemory.open(
      {
        get bufferBytes(): number {
          return passing.has(way) ? unsentMemory(connection) : 0;
        },
        noEvict: false,
        evict: () => way.close(),
        resume: () => undefined,
      },
      PROXIED_CONNECTION_BYTES + connectionBytes(connection),
    );
    this.#shares.add(share);
    return share;
  }

  /** Who is led to a former primary that has not closed him itself, for it may be out of reach, is closed. */
  #closeOutdated(nowMs: number): void {
    const { leaderId } = this.#member.raft;
    if (leaderId !== this.#leaderId) {
      this.#leaderId = leaderId;
      this.#leaderSinceMs = nowMs;
    }
    if (leaderId === '' || nowMs - this.#leaderSinceMs < GRACE_MS) return;
    for (const [way, memberId] of this.#passing) if (memberId !== leaderId) way.close();
  }
}
