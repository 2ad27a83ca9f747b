/**
 * The answers to commands that do not run: what they say, what they do to an open transaction, and how they are
 * counted. Such an answer was found before the keyspace was read, so it leaves at once (rule W1).
 */
import type { CommandEntry } from '#node/commands/command-index.ts';
import { checkRights, type DeniedAt, describeDenial } from '#node/commands/permissions.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import { ERRORS, PROTOCOL_ERRORS } from '#node/resp/errors.ts';
import { errorCode, unknownCommand } from './checks.ts';
import type { ClientState } from './connection/client-state.ts';
import { LEAVES_AT_ONCE } from './connection/pending-replies.ts';
import type { ShardState } from './host.ts';

export type RejectionHost = Pick<ShardState, 'statistics' | 'users' | 'webRequestRefused'>;

const deniedAt: DeniedAt = { argument: 0 };

/** They change what later commands do. Redis takes them while it loads, so clients do not wait for their replies. */
const RELIED_ON: ReadonlySet<string> = new Set(['multi', 'watch', 'select']);

/** The error for a command that the session's user may not run with these arguments, noted for ACL LOG; else null. */
export function denialOf(
  session: ClientState,
  entry: CommandEntry,
  args: Arguments,
): string | null {
  const why = whyDenied(session, entry, args);
  return why === null ? null : ERRORS.noPermission(why);
}

/** As {@link denialOf}, without the code of the error. */
export function whyDenied(
  session: ClientState,
  entry: CommandEntry,
  args: Arguments,
): string | null {
  const { user } = session;
  const denial = checkRights(user, entry, args, deniedAt);
  if (denial === null) return null;
  const { argument } = deniedAt;
  session.logDenied(denial, denial === 'command' ? entry.fullName : args.text(argument), args);
  return describeDenial(denial, user.name, entry, args, argument, false);
}

/**
 * Refuses a command (null: one that is in no table) before it ran. Breaks an open transaction; a refused EXEC ends
 * it.
 */
export function refuse(
  session: ClientState,
  host: RejectionHost,
  entry: CommandEntry | null,
  error: string,
): void {
  if (entry !== null && entry.isExec) {
    session.discardTransaction();
    answer(session, host, entry, ERRORS.execAbortedBecause(error));
  } else {
    if (session.transaction.open) session.transaction.broken = true;
    answer(session, host, entry, error);
  }
}

/**
 * Refuses a command that comes before the member knows its users. Those may be known when the next one runs, which
 * was sent with it: so where that one would do something else without it, the connection ends.
 */
export function refuseTooEarly(
  session: ClientState,
  host: RejectionHost,
  { name }: CommandEntry,
): void {
  refuse(session, host, null, ERRORS.loading);
  if (RELIED_ON.has(name)) session.closing = true;
}

/**
 * Refuses what is in no table. A browser that a web page makes talk to us sends `POST` or `Host:` before what the page
 * wants to have run: as in Redis that ends the connection, with all that came with it.
 */
export function refuseUnknown(session: ClientState, host: RejectionHost, args: Arguments): void {
  if (args.equalsIgnoreCase(0, 'POST') || args.equalsIgnoreCase(0, 'HOST:')) {
    host.webRequestRefused(session.remoteAddress);
    session.abort();
  } else {
    refuse(session, host, null, host.users.revision === 0 ? ERRORS.loading : unknownCommand(args));
  }
}

/** Refuses a command that belongs elsewhere: as {@link refuse}, but EXEC gets the error as it is. */
export function redirect(
  session: ClientState,
  host: RejectionHost,
  entry: CommandEntry,
  error: string,
): void {
  if (entry.isExec) session.discardTransaction();
  else if (session.transaction.open) session.transaction.broken = true;
  answer(session, host, entry, error);
}

/** Answers an error that ends the connection: what comes after it cannot be understood, or is too much. */
export function endByError(
  session: ClientState,
  { statistics }: RejectionHost,
  error: string,
): void {
  const { output } = session;
  const from = output.writer.length;
  output.writer.error(error);
  statistics.countError('ERR');
  if (error === PROTOCOL_ERRORS.requestTooBig) statistics.queryCuts++;
  output.finish(from, LEAVES_AT_ONCE);
  session.closing = true;
}

function answer(
  session: ClientState,
  { statistics }: RejectionHost,
  entry: CommandEntry | null,
  error: string,
): void {
  const { output } = session;
  const reply = output.writer;
  const from = reply.length;
  if (entry !== null) statistics.rejected[entry.id]++;
  reply.error(error);
  statistics.countError(errorCode(reply.bytes, from));
  output.finish(from, LEAVES_AT_ONCE);
}
