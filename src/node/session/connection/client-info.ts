/** Selects connections for CLIENT LIST and CLIENT KILL, and formats a line of CLIENT LIST as Redis 7.2 does. */
import type { ClientFilter } from '#engine/commands/node-port.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { ShardState } from '#node/session/host.ts';
import type { ClientState } from './client-state.ts';
import type { Input } from './input.ts';

type Described = ClientState & { readonly input: Input };

/** The memory of an idle connection: its session and its socket. */
const IDLE_BYTES = 4096;

function flagsOf(session: Described, keyspace: Keyspace): string {
  const { tracking, transaction } = session;
  let flags = '';
  if (session.monitoring) flags += 'O';
  if (!session.subscribed.empty) flags += 'P';
  if (transaction.open) flags += 'x';
  if (session.blocked || session.held) flags += 'b';
  if (tracking !== null) flags += 't';
  if (tracking?.redirectBroken === true) flags += 'R';
  if (tracking !== null && tracking.mode.prefixes !== null) flags += 'B';
  if (transaction.isOutdated(keyspace)) flags += 'd';
  if (session.closing) flags += 'c';
  if (session.readOnly) flags += 'r';
  if (session.noEvict) flags += 'e';
  if (session.noTouch) flags += 'T';
  return flags === '' ? 'N' : flags;
}

/** Returns true if the connection meets every condition of the filter at the monotonic time `nowMs`. */
export function matchesFilter(session: Described, filter: ClientFilter, nowMs: number): boolean {
  const { address, localAddress, userName, type } = filter;
  return (
    (filter.ids?.has(session.id) ?? true) &&
    filter.skipId !== session.id &&
    (address === undefined || address === session.remoteAddress) &&
    (localAddress === undefined || localAddress === session.localAddress) &&
    (userName === undefined || userName === session.userName) &&
    (type === undefined || type === (session.subscribed.empty ? 'normal' : 'pubsub')) &&
    (filter.minAgeMs === undefined || nowMs - session.createdMs >= filter.minAgeMs)
  );
}

/** Returns the memory of a connection, in bytes. */
export function memoryOfSession(session: Described): number {
  const { connection, input, output, pushes, transaction } = session;
  const { bufferedBytes, freeBytes, argumentBytes } = input.decoder;
  const received = bufferedBytes + freeBytes + argumentBytes;
  const replies = Math.max(output.capacity, output.bytes) + connection.bufferedBytes;
  return IDLE_BYTES + received + transaction.bytes + replies + (pushes?.bytes ?? 0);
}

/**
 * Pending replies are reported as Redis' reply buffer (`rbs`, `obl`). Pushes and output that the kernel has not
 * accepted yet are reported as its reply list (`oll`, `omem`).
 *
 * @param argumentBytes the size of the running or partially received request.
 */
export function describeSession(
  session: Described,
  { clock, keyspace }: Pick<ShardState, 'clock' | 'keyspace'>,
  argumentBytes: number,
): string {
  const { transaction, connection, input, output, subscribed } = session;
  const { decoder } = input;
  const nowMs = clock.monotonicMs();
  const seconds = (sinceMs: number): number => Math.max(0, Math.floor((nowMs - sinceMs) / 1000));
  const { bufferedBytes: received, freeBytes } = decoder;
  const unsent = connection.bufferedBytes + (session.pushes?.bytes ?? 0);
  return [
    `id=${session.id}`,
    `addr=${session.remoteAddress}`,
    `laddr=${session.localAddress}`,
    `fd=${connection.fd ?? -1}`,
    `name=${session.clientName}`,
    `age=${seconds(session.createdMs)}`,
    `idle=${seconds(session.lastInputMs)}`,
    `flags=${flagsOf(session, keyspace)}`,
    `db=${session.database}`,
    `sub=${subscribed.names('channel').size}`,
    `psub=${subscribed.names('pattern').size}`,
    `ssub=${subscribed.names('shard-channel').size}`,
    `multi=${transaction.open ? transaction.entries.length : -1}`,
    `qbuf=${received}`,
    `qbuf-free=${freeBytes}`,
    `argv-mem=${argumentBytes}`,
    `multi-mem=${transaction.bytes}`,
    `rbs=${output.capacity}`,
    `rbp=${output.capacity}`,
    `obl=${output.bytes}`,
    `oll=${unsent > 0 ? 1 : 0}`,
    `omem=${unsent}`,
    `tot-mem=${memoryOfSession(session)}`,
    `events=${input.paused ? '' : 'r'}${unsent > 0 ? 'w' : ''}`,
    `cmd=${session.lastCommand}`,
    `user=${session.user.name}`,
    `redir=${session.tracking?.mode.redirect ?? -1}`,
    `resp=${session.protocol}`,
    `lib-name=${session.libraryName}`,
    `lib-ver=${session.libraryVersion}`,
  ].join(' ');
}
