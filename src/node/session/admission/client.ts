/**
 * Checks a client's command, in the order of Redis' processCommand. The command is then run, queued by MULTI,
 * refused, or parked (held until the shard can decide whether it may run on this member).
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import {
  CROSS_SLOT,
  growsMemory,
  NO_SLOT,
  NO_KEYSPACE,
  slotOf,
  slotOfQueue,
  unknownSubcommand,
} from '#node/session/checks.ts';
import type { ClientState } from '#node/session/connection/client-state.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { Refusal, Router, ShardState } from '#node/session/host.ts';
import { PARKED } from './cold-keys.ts';
import { isThrottled } from './index-throttle.ts';
import { isForThisMember } from './member-commands.ts';
import { isHeldByPause, mayChange } from './pausing.ts';
import {
  denialOf,
  endByError,
  redirect,
  refuse,
  refuseTooEarly,
  refuseUnknown,
  type RejectionHost,
} from './rejections.ts';
import { checkCommand, checkForm, errorOfFault, findCommand } from './rules.ts';
import type { Waiter } from '#node/session/connection/waits.ts';
import { MIN_BUFFER_BYTES } from '#node/session/connection/client-memory.ts';

/** The interpreter makes one more copy of a script's arguments. */
const SCRIPT_FACTOR = 4 / 3;
/** A smaller request always gets the memory to run. */
const LARGE_INPUT_BYTES = MIN_BUFFER_BYTES / SCRIPT_FACTOR;

/** A session whose command can be parked until the host lets it run. */
interface Client extends ClientState, Waiter {
  readonly memory: { readonly inputBytes: number };
  readonly input: {
    readonly decoder: { readonly requestBytes: number; limitError(tooBig: string): string };
    stop(): void;
  };
  park(entry: CommandEntry, args: Arguments): unknown;
  hold(entry: CommandEntry, args: Arguments): void;
  hasAbandoned(entry: CommandEntry, args: Arguments): boolean;
}

export interface AdmissionHost<S>
  extends RejectionHost,
    Pick<Router<S>, 'routeToPrimary' | 'route'>,
    Pick<
      ShardState,
      | 'clientMemory'
      | 'clusterMode'
      | 'formatLevel'
      | 'gate'
      | 'keyspace'
      | 'limits'
      | 'loaded'
      | 'logins'
      | 'node'
      | 'search'
      | 'turnMs'
      | 'waits'
    > {
  readonly runner: {
    readonly scripts: {
      readonly isLong: boolean;
      readonly busyError: string;
    };
    /** Null without data tiering. */
    readonly coldKeys: {
      admit(session: S, entry: CommandEntry, args: Arguments): string | null;
    } | null;
    run(session: S, entry: CommandEntry, args: Arguments): void;
  };
}

/** Looks up a newly received command, checks its arity and admits it. */
export function admit<S extends Client>(session: S, host: AdmissionHost<S>, args: Arguments): void {
  const entry = findCommand(host.node.commands, args);
  if (entry === undefined) {
    refuseUnknown(session, host, args);
    return;
  }
  // A member that replays its log has the users of an earlier time, whose passwords may have been replaced since.
  if (host.users.revision === 0 || (!host.loaded && isLogin(entry, args))) {
    refuseTooEarly(session, host, entry);
    return;
  }
  const fault = checkForm(entry, args);
  if (fault === 'subcommand') {
    refuse(session, host, entry, unknownSubcommand(args, entry.name));
    return;
  }
  session.lastCommand = entry.fullName;
  if (fault === 'arity') {
    refuse(session, host, entry, ERRORS.wrongArity(entry.fullName));
    return;
  }
  admitKnown(session, host, entry, args);
}

function isLogin({ fullName }: CommandEntry, args: Arguments): boolean {
  if (fullName !== 'hello') return fullName === 'auth';
  for (let at = 2; at < args.count; at++) if (args.equalsIgnoreCase(at, 'AUTH')) return true;
  return false;
}

/** Admits a well-formed command, for the first time or after it was parked. */
export function admitKnown<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): void {
  const { transaction } = session;
  const inMulti = transaction.open;
  if (session.authRequired && !entry.withoutAuth) {
    refuse(session, host, entry, ERRORS.noAuth);
    return;
  }
  if (!host.clusterMode && !entry.runsAnywhere && isDeferredToPrimary(session, host, entry, args))
    return;
  if (inMulti && !entry.inMulti) {
    refuse(session, host, entry, ERRORS.notAllowedInMulti);
    return;
  }
  if (!session.user.unrestricted && !isAllowed(session, host, entry, args)) return;
  const slot = slotOfAll(session, host, entry, args);
  if (slot >= SLOT_COUNT) {
    refuse(session, host, entry, ERRORS.reservedKeyPrefix);
    return;
  }
  if (slot !== NO_KEYSPACE && !isRouted(session, host, entry, args, slot)) return;
  const error = errorOfCommand(host, entry, args) ?? errorOfState(session, host, entry, args);
  if (error !== null) refuse(session, host, entry, error);
  else if (isHeld(session, host, entry, args)) return;
  else if (inMulti && !entry.runsInMulti) queue(session, host, entry, args);
  else if (!awaitsTurn(session, host, entry, args)) start(session, host, entry, args);
}

/** Returns the error for a command that breaks a rule that all origins share, or else null. */
function errorOfCommand<S>(
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): string | null {
  const fault = checkCommand('client', host, entry, args);
  return fault === null ? null : errorOfFault(fault, host.limits);
}

/** Returns the error if the state of the member or of the connection forbids the command, or else null. */
function errorOfState<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): string | null {
  const shortage = growsMemory(entry, session.transaction) ? host.gate.findShortage() : null;
  if (shortage !== null) return shortage;
  if (session.inSubscribedMode && !entry.inSubscribedMode)
    return ERRORS.onlySubscribing(entry.fullName);
  if (session.monitoring && (entry.isReadOnly || mayChange(host.node, entry, args)))
    return ERRORS.monitorReadsNothing;
  if (!host.loaded && !entry.whileLoading) return ERRORS.loading;
  const isBusy = host.gate.isLocked && !entry.whileBusy && host.runner.scripts.isLong;
  return isBusy ? host.runner.scripts.busyError : null;
}

/** Parks the command, also in a transaction, if CLIENT PAUSE or the backlog of search indexes holds it. */
function isHeld<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): boolean {
  if (host.gate.pauseMode !== null && isHeldByPause(session, host, entry, args)) {
    session.hold(entry, args);
    return true;
  }
  if (!host.search.isBacklogged || !isThrottled(host.search, entry, args)) return false;
  host.waits.add(session, 'indexing');
  session.park(entry, args);
  return true;
}

/** Parks the command if woken commands or earlier token logins must run first. */
function awaitsTurn<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): boolean {
  // The host serves woken commands at the end of each iteration.
  if (host.keyspace.awaitedHaveChanged && awaitsWoken(session, host, entry, args))
    host.waits.add(session, 'turn');
  else if (!entry.withoutAuth || !host.logins.defers(session, args, host.users)) return false;
  session.park(entry, args);
  return true;
}

/**
 * While woken commands are due, no other command changes the keyspace, so none can take their data. They usually run
 * inside the unit that woke them, but stay due if they are too many or client memory is full.
 */
function awaitsWoken<S extends Client>(
  { transaction }: S,
  { gate, keyspace, node }: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): boolean {
  if (keyspace.firstChanged() === undefined || !gate.allows('blockedCommands')) return false;
  const writes = (one: CommandEntry, given: Arguments): boolean =>
    one.isWrite || (one.callsOthers && mayChange(node, one, given));
  if (!entry.isExec) return writes(entry, args);
  return transaction.entries.some((one, at) => writes(one, transaction.argsAt(at)));
}

/** Runs the command, unless it lacks memory, its client has left, or its cold keys must be loaded first. */
function start<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): void {
  const { runner } = host;
  if (session.memory.inputBytes > LARGE_INPUT_BYTES && lacksMemory(session, host, entry, args)) {
    refuse(session, host, entry, ERRORS.noMemoryForRequest);
  } else if (entry.isBlockingWrite && session.hasAbandoned(entry, args)) {
    refuse(session, host, entry, ERRORS.unblockedByClose);
  } else {
    const outcome = runner.coldKeys === null ? null : runner.coldKeys.admit(session, entry, args);
    if (outcome === null) runner.run(session, entry, args);
    else if (outcome !== PARKED) refuse(session, host, entry, outcome);
  }
}

/** A request that has waited can find less free memory than when it arrived. */
function lacksMemory<S extends Client>(
  { transaction }: S,
  { clientMemory }: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): boolean {
  const bytes = entry.isExec ? transaction.bytes : args.totalBytes;
  if (bytes <= LARGE_INPUT_BYTES) return false;
  clientMemory.measure();
  const runsScript = entry.isExec ? transaction.mayReplicate : entry.callsOthers;
  return !clientMemory.affordsRequest(bytes * (runsScript ? SCRIPT_FACTOR : 1));
}

/**
 * Returns true if the command needs the primary and this member is not the primary. The command is then parked, or
 * refused if there is no primary.
 */
function isDeferredToPrimary<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): boolean {
  if (!entry.hasKeys && isForThisMember(entry, args, host.gate.isLocked)) return false;
  const refusal = host.routeToPrimary(session, entry);
  if (refusal === null) return false;
  if (refusal.kind === 'park') session.park(entry, args);
  else answerRefusal(session, host, entry, NO_SLOT, refusal);
  return true;
}

/** Checks the user's permissions. If they are insufficient, replies with an error and returns false. */
function isAllowed<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): boolean {
  const error = denialOf(session, entry, args);
  if (error === null) return true;
  refuse(session, host, entry, error);
  return false;
}

/** The slot of the keys of the command, or of all that EXEC would run; {@link NO_KEYSPACE} when it needs no slot. */
function slotOfAll<S extends Client>(
  { transaction }: S,
  { keyspace, clusterMode, gate }: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): number {
  if (!entry.isExec) {
    if (!entry.touchesKeyspace && !entry.hasKeys) return NO_KEYSPACE;
    return clusterMode ? slotOf(entry, args, keyspace) : NO_SLOT;
  }
  // Every EXEC is a unit, so it is routed, and waits, while a script has its unit open.
  const keyless = gate.isLocked ? NO_SLOT : NO_KEYSPACE;
  if (!transaction.open) return keyless;
  const slot = clusterMode ? slotOfQueue(transaction, keyspace) : NO_SLOT;
  return slot === NO_SLOT && !transaction.touchesKeyspace ? keyless : slot;
}

/** Checks that this member serves the slot. If not, replies or parks the command and returns false. */
function isRouted<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
  slot: number,
): boolean {
  if (slot === CROSS_SLOT) {
    redirect(session, host, entry, ERRORS.crossSlot);
    return false;
  }
  const isWrite = entry.isExec ? session.transaction.writes : entry.isWrite;
  const refusal = host.route(slot, isWrite, session, entry);
  if (refusal === null) return true;
  if (refusal.kind !== 'park') {
    answerRefusal(session, host, entry, slot, refusal);
    return false;
  }
  // A command that is only queued need not wait: EXEC waits for the whole transaction. Its checks need the shard's
  // format level, though, which is too low while the member rebuilds its keyspace.
  const isQueued = session.transaction.open && !entry.runsInMulti;
  if (isQueued && host.formatLevel >= entry.formatLevel) {
    host.waits.delete(session);
    return true;
  }
  session.park(entry, args);
  return false;
}

function answerRefusal<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  slot: number,
  refusal: Exclude<Refusal, { kind: 'park' }>,
): void {
  if (refusal.kind === 'denied') refuse(session, host, entry, refusal.line);
  else if (refusal.kind === 'error') redirect(session, host, entry, refusal.line);
  else if (refusal.kind === 'close') session.closeAfterReply();
  else redirect(session, host, entry, ERRORS.moved(slot, refusal.endpoint));
}

function queue<S extends Client>(
  session: S,
  host: AdmissionHost<S>,
  entry: CommandEntry,
  args: Arguments,
): void {
  const { transaction, output } = session;
  // A transaction that will be aborted does not store its commands.
  if (!transaction.broken) transaction.add(entry, args);
  const { decoder } = session.input;
  if (transaction.bytes > decoder.requestBytes) {
    transaction.abort();
    const error = decoder.limitError(ERRORS.transactionTooBig);
    if (host.limits.skipsLargeRequests === true) refuse(session, host, entry, error);
    else endByError(session, host, error);
    return;
  }
  const from = output.writer.length;
  output.writer.simple('QUEUED');
  output.finish(from, LEAVES_AT_ONCE);
  // The queue has a copy, and the session frees the original before it continues.
  if (args.totalBytes > LARGE_INPUT_BYTES) session.input.stop();
}
