/**
 * Checks the credentials of AUTH and HELLO, and records logins and denials in the audit trail.
 *
 * A token's signature is verified on the command thread, within a time budget for each event-loop iteration. When the
 * budget is spent, further token logins are parked in arrival order while all other commands run. Node's thread pool is
 * not used, because the log's syncs would wait behind the verifications.
 */
import type { Clock } from '#base/clock.ts';
import type { AuditEvent, AuditPort, LoginResult, TokenPort } from '#protocol/acl/login.ts';
import type { User, UserTable } from '#protocol/acl/users.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { Waiter, Waits } from './waits.ts';

const BUDGET_MS = 0.25;
const MAX_CONNECTION_MS = 12 * 3_600_000;
/** Connections end up to this much earlier, so that those that logged in together do not reconnect together. */
const JITTER_SECONDS = 600;
/** Coprime with {@link JITTER_SECONDS}, which spreads consecutive client IDs over the whole range. */
const JITTER_STEP = 371;
const EXPIRY_CHECK_MS = 1000;
/** User names have at most 255 characters. */
const MAX_NAME_BYTES = 4 * 255;

export interface LoginPorts {
  readonly clock: Clock;
  /** If absent, every token is refused. */
  readonly tokens?: TokenPort;
  readonly audit?: AuditPort;
  /** Asks for another event-loop iteration, which calls {@link Logins.turnStarted}. */
  wake(): void;
}

/** The state of a connection that has logged in with a token. */
export interface TokenLogin {
  readonly subject: string;
  /** The monotonic time at which the connection is closed unless it logs in again. */
  readonly untilMs: number;
}

interface Candidate {
  readonly id: number;
  readonly remoteAddress: string;
  readonly inTransaction: boolean;
  mayUse(user: User): boolean;
}

/** What a client sent to log in. `digest` is the SHA-256 digest of `password`, or '' for a token. */
interface Credential {
  readonly password: Uint8Array;
  readonly digest: string;
}

interface Expiring {
  readonly tokenLogin: TokenLogin | null;
  closeAfterPendingReplies(): void;
}

/** Returns how long a connection may stay open after a token login. */
export function connectionLifetimeMs(clientId: number): number {
  return MAX_CONNECTION_MS - 1000 * ((clientId * JITTER_STEP) % JITTER_SECONDS);
}

export class Logins {
  readonly #ports: LoginPorts;
  readonly #waits: Waits;
  #spentMs = 0;
  /** Sessions are scanned only from this time on, so that an idle member does no work for each connection. */
  #nextExpiryMs = Infinity;

  constructor(ports: LoginPorts, waits: Waits) {
    this.#waits = waits;
    this.#ports = ports;
  }

  /** @param user undefined if no user has the name that the client sent. */
  check(client: Candidate, user: User | undefined, credential: Credential): LoginResult {
    const result = this.#resultOf(client, user, credential);
    this.audit({
      audit: result.reason === undefined ? 'login' : 'login-failed',
      ...(user === undefined ? {} : { user: user.name, method: user.loginMethod }),
      ...result,
      address: client.remoteAddress,
      clientId: client.id,
    });
    return result;
  }

  audit(event: AuditEvent): void {
    this.#ports.audit?.record(event);
  }

  /** Returns true if the command may be a token login and the budget is spent. The caller must then park it. */
  defers(session: Waiter, args: Arguments, users: UserTable): boolean {
    if (this.#spentMs < BUDGET_MS || !namesTokenUser(args, users)) return false;
    this.#waits.add(session, 'login');
    this.#ports.wake();
    return true;
  }

  /** Renews the budget and spends it on the parked logins first. */
  turnStarted(): void {
    this.#spentMs = 0;
    if (this.#waits.count('login') === 0) return;
    this.#waits.resume('login', () => this.#spentMs < BUDGET_MS);
    this.#ports.wake();
  }

  /** Creates a token login that {@link closeExpired} ends after `lifetimeMs`. */
  startTokenLogin(subject: string, lifetimeMs: number): TokenLogin {
    const untilMs = this.#ports.clock.monotonicMs() + lifetimeMs;
    this.#nextExpiryMs = Math.min(this.#nextExpiryMs, untilMs);
    return { subject, untilMs };
  }

  /** Closes the connections whose token login has ended. Call it at each tick. */
  closeExpired(nowMs: number, sessions: ReadonlyMap<number, Expiring>): void {
    if (nowMs < this.#nextExpiryMs) return;
    let nextMs = Infinity;
    for (const session of sessions.values()) {
      const untilMs = session.tokenLogin?.untilMs ?? Infinity;
      if (untilMs <= nowMs) session.closeAfterPendingReplies();
      else nextMs = Math.min(nextMs, untilMs);
    }
    this.#nextExpiryMs = Math.max(nextMs, nowMs + EXPIRY_CHECK_MS);
  }

  #resultOf(
    client: Candidate,
    user: User | undefined,
    { password, digest }: Credential,
  ): LoginResult {
    if (user === undefined) return { reason: 'unknown-user' };
    if (!client.mayUse(user)) return { reason: 'disabled-user' };
    if (user.loginMethod !== 'token')
      return user.accepts(digest) ? {} : { reason: 'wrong-password' };
    // EXEC cannot be parked between its commands, so it could exceed the budget without bound.
    if (client.inTransaction) return { reason: 'token-in-transaction' };
    const { clock, tokens } = this.#ports;
    if (tokens === undefined) return { reason: 'unknown-key' };
    const startMs = clock.monotonicMs();
    const result = tokens.verify(password, user.name, clock.wallMs());
    this.#spentMs += clock.monotonicMs() - startMs;
    const isAccepted = result.subject !== undefined && user.acceptsSubject(result.subject);
    return isAccepted ? result : { ...result, reason: result.reason ?? 'wrong-subject' };
  }
}

/** Whether an argument before the last is the name of a token user. `AUTH password` names the default user. */
function namesTokenUser(args: Arguments, users: UserTable): boolean {
  if (args.count === 2) return users.default.loginMethod === 'token';
  for (let at = 1; at < args.count - 1; at++) {
    if (args.length(at) > MAX_NAME_BYTES) continue;
    if (users.find(args.text(at))?.loginMethod === 'token') return true;
  }
  return false;
}
