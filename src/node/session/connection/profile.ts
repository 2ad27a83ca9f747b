/**
 * Captures and restores a connection's profile: its user, protocol, database, name and modes. In standalone mode, a
 * replica that proxies a client to the primary sends the profile along, so that the session continues there unchanged.
 * The profile has no transaction, subscription or tracking state, because a connection with such state is never moved
 * to another member.
 */
import type { ReplyMode } from '#engine/commands/session-port.ts';
import type { Session } from '#node/session/session.ts';

export interface ClientProfile {
  /** The authenticated user; null if the client has not authenticated and has the default user's permissions. */
  readonly user: string | null;
  /** The result of a token login. The token itself is not kept, and may have expired since. */
  readonly tokenLogin: { readonly subject: string; readonly remainingMs: number } | null;
  readonly passwordDigest: string;
  readonly protocol: 2 | 3;
  readonly database: number;
  readonly name: string;
  readonly libraryName: string;
  readonly libraryVersion: string;
  readonly readOnly: boolean;
  readonly noEvict: boolean;
  readonly noTouch: boolean;
  readonly reply: ReplyMode;
  readonly ageMs: number;
}

export function profileOf(session: Session, nowMs: number): ClientProfile {
  const { clientName, libraryName, libraryVersion, readOnly, noEvict, noTouch, tokenLogin } =
    session;
  return {
    user: session.authenticated ? session.user.name : null,
    tokenLogin: tokenLogin && {
      subject: tokenLogin.subject,
      remainingMs: tokenLogin.untilMs - nowMs,
    },
    passwordDigest: session.passwordDigest,
    protocol: session.protocol,
    database: session.database,
    name: clientName,
    libraryName,
    libraryVersion,
    readOnly,
    noEvict,
    noTouch,
    reply: session.output.mode,
    ageMs: Math.round(nowMs - session.createdMs),
  };
}

/**
 * Applies a profile to a new session. Returns false if its login is no longer valid. Fields that a member of another
 * version omits keep their defaults.
 */
export function continueAs(session: Session, profile: unknown): boolean {
  const known = (profile ?? {}) as Partial<ClientProfile>;
  session.setProtocol(known.protocol === 3 ? 3 : 2);
  session.clientName = textOf(known.name);
  session.libraryName = textOf(known.libraryName);
  session.libraryVersion = textOf(known.libraryVersion);
  session.passwordDigest = textOf(known.passwordDigest);
  session.readOnly = known.readOnly === true;
  session.noEvict = known.noEvict === true;
  session.noTouch = known.noTouch === true;
  const { database, reply, ageMs, tokenLogin } = known;
  if (typeof database === 'number') session.select(database);
  if (reply === 'off' || reply === 'skip') session.output.continueIn(reply);
  if (typeof ageMs === 'number') session.createdMs -= ageMs;
  if (tokenLogin) session.continueTokenLogin(tokenLogin.subject, tokenLogin.remainingMs);
  return typeof known.user === 'string' ? session.continueAs(known.user) : true;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
