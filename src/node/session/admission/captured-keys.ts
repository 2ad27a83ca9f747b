/**
 * Checks a command against the change captures, directly before it runs, whether it comes from a client, a transaction
 * or a script, or was blocked. It protects the captures' keys, and refuses writes whose events have no room.
 */
import { mayReadCapture } from '#engine/commands/capture/access.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import type { ClientState } from '#node/session/connection/client-state.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { CAPTURE_ERRORS } from '#protocol/resp/capture-errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { Captures } from '#storage/keyspace/capture/captures.ts';
import { type CaptureName, INTERNAL } from '#storage/keyspace/capture/keys.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';

type Client = Pick<ClientState, 'logDenied' | 'user'>;

/** FLUSHDB checks its own database. */
const FLUSHES: ReadonlySet<string> = new Set(['flushall', 'swapdb']);
/** The writes that change no entry. */
const GROUP_COMMANDS: ReadonlySet<string> = new Set([
  'capture|synced',
  'xack',
  'xautoclaim',
  'xclaim',
  'xgroup|create',
  'xgroup|createconsumer',
  'xgroup|delconsumer',
  'xgroup|destroy',
  'xgroup|setid',
  'xnack',
  'xreadgroup',
]);

const positions = new KeyPositions();

/** Writes an error and returns false if the command may not run. */
export function admitCapturedKeys(
  { captures, isReplicating }: Keyspace,
  client: Client,
  entry: CommandEntry,
  args: Arguments,
  reply: ReplyWriter,
): boolean {
  captures.isAdmitted = false;
  if (isReplicating) return true;
  if (entry.isWrite && captures.definitions.length > 0 && FLUSHES.has(entry.fullName)) {
    reply.limitError(CAPTURE_ERRORS.flush, 'capture');
    return false;
  }
  // The state that limits a stream's readers is found only in database 0.
  if (entry.fullName === 'swapdb' && captures.reserved.hasStreams()) {
    reply.error(CAPTURE_ERRORS.swap);
    return false;
  }
  if (!entry.looksUpKeys) return true;
  const { keyAt } = entry;
  const count = keyAt > 0 ? 1 : extractKeys(entry.spec, args, positions) ? positions.count : 0;
  for (let k = 0; k < count; k++) {
    const at = keyAt > 0 ? keyAt : positions.positions[k];
    const name = captures.reserved.find(args.bytes, args.start(at), args.end(at));
    const error = name === null ? null : checkReserved(captures, name, client, entry, args, at);
    if (error !== null) {
      reply.error(error);
      return false;
    }
    // A source key, as in SUNIONSTORE, changes only if it has expired.
    const isSource = entry.spec.keys.length > 1 && positions.specs[k].flags.includes('RO');
    const limit = name === null && entry.isWrite ? checkRoom(captures, args, at, isSource) : null;
    if (limit !== null) {
      reply.limitError(limit, 'capture');
      return false;
    }
  }
  captures.isAdmitted = entry.isWrite;
  return true;
}

function checkRoom(
  captures: Captures,
  args: Arguments,
  at: number,
  isSource: boolean,
): string | null {
  const full = isSource ? null : captures.findFull(args.bytes, args.start(at), args.end(at));
  if (full === null)
    return captures.admit(args.bytes, args.start(at), args.end(at))
      ? null
      : CAPTURE_ERRORS.tooManyKeys;
  full.name.refusedWrites++;
  return CAPTURE_ERRORS.full(full.name.text);
}

function checkReserved(
  captures: Captures,
  name: CaptureName,
  client: Client,
  entry: CommandEntry,
  args: Arguments,
  at: number,
): string | null {
  const { kind } = captures.reserved;
  if (
    !client.user.unrestricted &&
    !mayReadCapture(captures, name, kind, client.user, entry, args)
  ) {
    client.logDenied('key', entry, args, at);
    return CAPTURE_ERRORS.noPermission(name.text);
  }
  const { fullName } = entry;
  if (!entry.isWrite || fullName === 'capture|emit') return null;
  if (kind !== INTERNAL && GROUP_COMMANDS.has(fullName)) {
    const isDeclared =
      fullName === 'xgroup|destroy' &&
      captures.definitions.some(
        (one) => one.name === name.text && one.groups.includes(args.text(3)),
      );
    return isDeclared ? CAPTURE_ERRORS.declaredGroup(name.text) : null;
  }
  const removes =
    fullName === 'del' || fullName === 'unlink' || (fullName === 'rename' && at === 1);
  if (removes && isUnused(captures, name, kind, args.text(at))) return null;
  return CAPTURE_ERRORS.reservedKey(name.text);
}

/** Returns true for the stream of a removed capture, and for a client's key that is in the way of a new one. */
function isUnused(captures: Captures, name: CaptureName, kind: number, key: string): boolean {
  if (captures.all.some(({ collidingKey }) => collidingKey === key)) return true;
  const partitions = captures.definitions.find((one) => one.name === name.text)?.partitions ?? 0;
  return kind !== INTERNAL && kind >= partitions;
}
