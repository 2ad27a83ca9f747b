/**
 * Delays writes that could take the data of woken commands. Those usually run inside the unit that woke them, but they
 * stay due if they are too many or client memory is full. Reads and writes to other keys do not wait for them.
 */
import { latin1 } from '#base/bytes.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import type { ClientState } from '#node/session/connection/client-state.ts';
import type { ShardState } from '#node/session/host.ts';
import { withStoredNames } from '#node/session/stored-names.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { mayChange } from './pausing.ts';

export interface WokenHost extends Pick<ShardState, 'gate' | 'keyspace' | 'node'> {
  readonly runner: { readonly waker: { holdsAllWrites: boolean } };
}

/** The commands that can make a write go to another database. */
const CHANGES_DATABASE = new Set(['copy', 'select']);

const keys = new KeyPositions();

/** Returns true if the command must wait until woken commands have run. */
export function awaitsWoken(
  { database, transaction }: ClientState,
  host: WokenHost,
  entry: CommandEntry,
  args: Arguments,
): boolean {
  const { gate, keyspace, node, runner } = host;
  if (keyspace.firstChanged() === undefined) {
    runner.waker.holdsAllWrites = false;
    return false;
  }
  if (!gate.allows('blockedCommands')) return false;
  const entries = entry.isExec ? transaction.entries : [entry];
  const argsAt = (at: number): Arguments => (entry.isExec ? transaction.argsAt(at) : args);
  const isWrite = (one: CommandEntry, at: number): boolean =>
    one.isWrite || (one.callsOthers && mayChange(node, one, argsAt(at)));
  if (!entries.some(isWrite)) return false;
  // Such a command waits until nothing is due. Later writes queue behind it, or they could delay it forever.
  runner.waker.holdsAllWrites ||= entries.some(
    (one, at) =>
      CHANGES_DATABASE.has(one.fullName) ||
      (isWrite(one, at) && (one.mayTouchAnyKey || !one.hasKeys)),
  );
  if (runner.waker.holdsAllWrites) return true;
  const physicalDb = keyspace.databaseMap.physicalDbOf(database);
  return entries.some(
    (one, at) =>
      one.isWrite && namesDueKey(host, one, withStoredNames(one, argsAt(at), physicalDb)),
  );
}

function namesDueKey({ keyspace }: WokenHost, { spec }: CommandEntry, args: Arguments): boolean {
  if (!extractKeys(spec, args, keys)) return false;
  for (let k = 0; k < keys.count; k++) {
    const at = keys.positions[k];
    if (keyspace.hasAwaitedChanged(latin1(args.bytes, args.start(at), args.end(at)))) return true;
  }
  return false;
}
