/**
 * Replies to commands that are rejected before they run: writes the error, marks an open MULTI as failed and counts the
 * rejection. Such a reply does not depend on the keyspace, so it waits for no commit of its own (rule W1 in
 * docs/internals/write-path.md).
 */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { checkPermissions, type DeniedAt, describeDenial } from '#engine/commands/permissions.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { unknownCommand } from '#node/session/checks.ts';
import type { ClientState } from '#node/session/connection/client-state.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { ShardState } from '#node/session/host.ts';

export type RejectionHost = Pick<ShardState, 'statistics' | 'users' | 'webRequestRefused'>;

const deniedAt: DeniedAt = { argument: 0 };

/**
 * Commands that change what later commands do. Redis accepts them while loading, so clients do not wait for their
 * replies.
 */
const RELIED_ON: ReadonlySet<string> = new Set(['multi', 'watch', 'select']);

/**
 * Returns the error if the session's user may not run this command, and records the denial in ACL LOG. Otherwise
 * returns null.
 */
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
  const denial = checkPermissions(user, entry, args, deniedAt);
  if (denial === null) return null;
  const { argument } = deniedAt;
  session.logDenied(denial, entry, args, argument);
  return describeDenial(denial, user.name, entry, args, argument, false);
}

/**
 * Rejects a command; `entry` is null for an unknown command. An open transaction is marked as failed, and a rejected
 * EXEC discards it.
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
 * Rejects a command that arrives before the member has loaded its users. They may be loaded by the time the next
 * pipelined command runs. If that command would behave differently without this one, the connection is closed.
 */
export function refuseTooEarly(
  session: ClientState,
  host: RejectionHost,
  { fullName }: CommandEntry,
): void {
  refuse(session, host, null, ERRORS.loading);
  if (RELIED_ON.has(fullName)) session.closing = true;
}

/**
 * Rejects an unknown command. A web page can make a browser send commands in an HTTP request, after `POST` or `Host:`.
 * As in Redis, these names close the connection and discard its remaining input.
 */
export function refuseUnknown(session: ClientState, host: RejectionHost, args: Arguments): void {
  if (args.equalsIgnoreCase(0, 'POST') || args.equalsIgnoreCase(0, 'HOST:')) {
    host.webRequestRefused(session.remoteAddress);
    session.abort();
  } else {
    refuse(session, host, null, host.users.revision === 0 ? ERRORS.loading : unknownCommand(args));
  }
}

/** Rejects a command with a routing error. Like {@link refuse}, but EXEC gets the error itself instead of EXECABORT. */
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

/** Replies with an error and closes the connection, because the remaining input is unparsable or too large. */
export function endByError(
  session: ClientState,
  { statistics }: RejectionHost,
  error: string,
): void {
  const { output } = session;
  const from = output.writer.length;
  output.writer.error(error);
  statistics.countError(output.writer.bytes, from);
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
  statistics.countError(reply.bytes, from);
  output.finish(from, LEAVES_AT_ONCE);
}
