/**
 * What the member that serves a client from now on must know of him: all that his commands have set at the member
 * that he came by. He has no transaction, subscription or cache there: such a connection never changes its member.
 */
import type { ReplyMode } from '#node/commands/session-port.ts';
import type { Session } from '#node/session/session.ts';

export interface ClientProfile {
  /** Whom he has authenticated as; null: nobody, so that he has the rights of the default user. */
  readonly user: string | null;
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
  const { clientName, libraryName, libraryVersion, readOnly, noEvict, noTouch } = session;
  return {
    user: session.authenticated ? session.user.name : null,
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
 * Makes a new session go on as the one of this profile; false when his user is no more. What a newer or older member
 * leaves out stays as it is.
 */
export function continueAs(session: Session, profile: unknown): boolean {
  const known = (profile ?? {}) as Partial<ClientProfile>;
  session.setProtocol(known.protocol === 3 ? 3 : 2);
  session.clientName = textOf(known.name);
  session.libraryName = textOf(known.libraryName);
  session.libraryVersion = textOf(known.libraryVersion);
  session.readOnly = known.readOnly === true;
  session.noEvict = known.noEvict === true;
  session.noTouch = known.noTouch === true;
  const { database, reply, ageMs } = known;
  if (typeof database === 'number') session.select(database);
  if (reply === 'off' || reply === 'skip') session.output.continueIn(reply);
  if (typeof ageMs === 'number') session.createdMs -= ageMs;
  return typeof known.user === 'string' ? session.continueAs(known.user) : true;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
